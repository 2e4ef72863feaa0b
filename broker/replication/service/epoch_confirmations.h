#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/intrusive/list.hpp>

#include "broker/metadata/service/metadata_log.h"
#include "broker/partition/lane_services.h"
#include "broker/replication/machine/epoch_confirmer.h"
#include "broker/runtime/wake.h"

namespace braid::broker {

/// The requests that wait for an EpochConfirmer. A leader with too few replicas to ask reads etcd instead, so that
/// consumers can still start. Lane only.
class EpochConfirmations {
 public:
  /// The arguments must outlive this object.
  EpochConfirmations(LaneServices& lane, MetadataLog& metadata) : lane_(lane), metadata_(metadata) {}

  /// See ReplicationHooks::confirm_epoch(). The Replicator must be flushed soon after the request.
  boost::asio::awaitable<protocol::Result<void>> await(EpochConfirmer::Ticket ticket, protocol::Instant deadline);
  /// Resumes the requests that have an outcome. Call it after each flush of the Replicator.
  void release(const EpochConfirmer& confirmer);

 private:
  using Hook = boost::intrusive::list_member_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
  struct Waiter final : Deadline {
    Waiter(boost::asio::io_context& loop, const EpochConfirmer::Ticket& awaited) : ticket(awaited), wake(loop) {}
    void passed() override { wake.now(); }

    EpochConfirmer::Ticket ticket;
    EpochConfirmer::Outcome outcome = EpochConfirmer::Outcome::kPending;
    Wake wake;
    EpochConfirmations::Hook hook;
  };

  boost::asio::awaitable<protocol::Result<void>> confirm_in_etcd(EpochConfirmer::Ticket ticket);

  LaneServices& lane_;
  MetadataLog& metadata_;
  boost::intrusive::list<Waiter, boost::intrusive::member_hook<Waiter, Hook, &Waiter::hook>,
                         boost::intrusive::constant_time_size<false>>
      waiters_;  // at most one for each request in progress
};

}  // namespace braid::broker
