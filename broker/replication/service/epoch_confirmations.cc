#include "broker/replication/service/epoch_confirmations.h"

#include "broker/metadata/applied_metadata.h"
#include "broker/partition/partition_errc.h"

namespace braid::broker {

boost::asio::awaitable<protocol::Result<void>> EpochConfirmations::await(EpochConfirmer::Ticket ticket,
                                                                         protocol::Instant deadline) {
  Waiter waiter(lane_.loop(), ticket);
  waiters_.push_back(waiter);
  lane_.deadlines().add(waiter, deadline);
  co_await waiter.wake.wait();
  switch (waiter.outcome) {
    case EpochConfirmer::Outcome::kConfirmed:
      co_return protocol::ok();
    case EpochConfirmer::Outcome::kNotLeader:
      co_return make_error_code(PartitionErrc::not_leader);
    case EpochConfirmer::Outcome::kPending:
      co_return make_error_code(PartitionErrc::commit_timed_out);
    case EpochConfirmer::Outcome::kTooFewReplicas:
      break;
  }
  co_return co_await confirm_in_etcd(ticket);
}

void EpochConfirmations::release(const EpochConfirmer& confirmer) {
  waiters_.remove_if([](const Waiter& waiter) { return waiter.outcome != EpochConfirmer::Outcome::kPending; });
  for (Waiter& waiter : waiters_) {
    waiter.outcome = confirmer.outcome(waiter.ticket);
    if (waiter.outcome != EpochConfirmer::Outcome::kPending) waiter.wake.now();
  }
}

// The lease only spares the client a wait for an etcd that is unreachable. The proof is the read.
boost::asio::awaitable<protocol::Result<void>> EpochConfirmations::confirm_in_etcd(EpochConfirmer::Ticket ticket) {
  if (metadata_.applied().may_be_fenced(lane_.clock().now()))
    co_return make_error_code(PartitionErrc::not_enough_replicas);
  const protocol::Result<void> read = co_await metadata_.catch_up();
  if (read.has_error())
    co_return make_error_code(PartitionErrc::not_enough_replicas);  // the metadata log has logged it
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(ticket.key.topic);
  const PartitionState* const state = topic != nullptr ? topic->partitions.find(ticket.key.index) : nullptr;
  if (state == nullptr || state->leader_epoch != ticket.leader_epoch)
    co_return make_error_code(PartitionErrc::not_leader);
  co_return protocol::ok();
}

}  // namespace braid::broker
