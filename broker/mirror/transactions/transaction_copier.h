#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/mirror/records/led_partitions.h"
#include "broker/mirror/runtime/round_timer.h"
#include "broker/mirror/transactions/source_transactions.h"

namespace braid::broker {

class TransactionLog;

/// Copies the source's transactional ids that this broker coordinates: docs/internals/decisions/mirroring.md. A refresh
/// describes all of them. Other rounds describe those that look changed and a sample, so that little is lost with the
/// source. Lane only.
class TransactionCopier {
 public:
  /// All arguments must outlive this object.
  TransactionCopier(const MirrorContext& context, const MirrorSettings& settings, const LedPartitions& led);

  boost::asio::awaitable<void> run();

  RoundTimer& timer() { return timer_; }
  SourceLink& link() { return link_; }
  const MirrorError& error() const { return error_; }
  /// Like RoundTimer's, but never if a coordinator has moved since: neither broker may have copied its ids.
  std::int64_t refresh_age_ms() const;
  /// Adds what a promotion of the request's topics would leave behind.
  void report(const MirrorRequest& request, MirrorReport& to) const;

 private:
  /// A notice that matters only to a promotion of one of these topics.
  struct TopicNotice {
    std::vector<std::string> topics;
    MirrorNotice notice;
  };
  struct Round {
    bool is_refresh = false;
    MirrorError error = {};
    std::vector<std::int32_t> coordinators = {};
    MirrorNotices notices = {};
    std::vector<TopicNotice> topic_notices = {};
  };

  /// The leader of each partition of __transaction_state.
  std::vector<std::int32_t> coordinators() const;
  boost::asio::awaitable<void> copy_all(Round& round);
  boost::asio::awaitable<SourceTransactionListing> list(Round& round);
  /// On the link's thread.
  Outcome<SourceTransactionListing> read_listing(std::set<std::int64_t>& unmatched, Round& round);
  boost::asio::awaitable<void> copy_listed(const std::vector<SourceTransactionalId>& ids, Round& round);
  bool looks_copied(const SourceTransactionalId& theirs) const;
  boost::asio::awaitable<void> copy_some(std::int32_t broker, std::span<const std::string_view> ids, Round& round);
  void write(TransactionLog& log, std::span<const SourceTransaction* const> transactions, Round& round) const;

  const MirrorContext& context_;
  const LedPartitions& led_;
  const std::int64_t id_expiration_ms_;
  RoundTimer timer_;
  MirrorError error_;
  Round last_complete_;
  std::optional<protocol::Instant> completed_at_;  // when that round began
  std::optional<protocol::Instant>
      attempted_at_;  // when the last refresh began that succeeded, or failed at the source
  std::vector<std::int32_t> refreshed_coordinators_;
  protocol::Instant rests_until_ = {};
  std::size_t sample_begin_ = 0;
  std::optional<bool> source_hides_ids_;
  SourceLink link_;
};

/// Makes the copies with these producer ids of the source refuse a repeated commit, because a promotion aborts their
/// records. It covers the ids that this broker coordinates, and returns once that is durable. Lane only.
boost::asio::awaitable<protocol::ErrorCode> abort_transaction_copies(const MirrorContext& context,
                                                                     std::vector<std::int64_t> producer_ids);

}  // namespace braid::broker
