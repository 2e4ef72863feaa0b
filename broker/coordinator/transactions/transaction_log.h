#pragma once

#include <array>
#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/coordinator/transactions/transaction_peers.h"
#include "broker/coordinator/transactions/transaction_stores.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

/// Totals since the broker started.
struct TransactionCounters {
  std::uint64_t committed = 0;
  std::uint64_t aborted = 0;
  std::uint64_t timed_out = 0;
  std::uint64_t hanging_aborted = 0;
  std::uint64_t marker_retries = 0;
  std::uint64_t verification_failures = 0;
};

/// What the logs of the transaction coordinator share.
struct TransactionContext {
  MetadataLog& metadata;
  TransactionStores stores;
  MarkerWriter markers;
  TransactionPeers peers;
  const std::string& inter_broker_listener;
  std::chrono::milliseconds timeout_interval;
  std::chrono::milliseconds expiry_interval;
  std::int64_t id_expiration_ms = 0;
  bool has_commit_log = false;
  TransactionCounters counters = {};
  LogRate log_rate = {};

  /// On a single broker with a CommitLog, a crash keeps a prefix of all appends to all partitions. An append can then
  /// rely on an earlier one without waiting for its fsync.
  bool appends_are_ordered() const { return has_commit_log && !metadata.clustered(); }
};

/// The transactional ids of one partition of __transaction_state. It completes prepared transactions, aborts those that
/// time out, and expires unused ids. Lane only.
class TransactionLog final : public CoordinatorLog {
 public:
  struct Entry : LiveRecord {
    std::string_view id;  // its key in entries()
    TransactionMetadata metadata;
    protocol::Instant times_out_at;  // while it is ongoing
  };
  using Entries = std::map<std::string, Entry, std::less<>>;
  using StateCounts = std::array<std::int64_t, kTransactionStateNames.size()>;

  /// Both contexts must outlive this object.
  TransactionLog(CoordinatorContext& context, Partition& stored_in, TransactionContext& shared);

  /// Valid until the next change. Null if the id is unknown.
  const TransactionMetadata* find(std::string_view id) const;
  const Entries& entries() const { return entries_; }
  const StateCounts& state_counts() const { return state_counts_; }

  /// Appends a state change while the log is available. A prepared transaction then completes by itself. Returns false,
  /// and changes nothing, if the record is too large for the log.
  bool write(std::string_view id, TransactionMetadata next);
  /// Like durable_by(), but succeeds only if no other broker has become the coordinator. Call it while the log is
  /// available. It appends the id's state unchanged, which a deposed leader cannot commit.
  boost::asio::awaitable<protocol::ErrorCode> confirm_leadership(std::string_view id, protocol::Instant deadline);
  /// Waits until other partitions and clients may rely on what was appended. Fails like committed_by().
  boost::asio::awaitable<protocol::ErrorCode> durable_by(protocol::Instant deadline, bool needs_fsync);
  /// Waits until the id's prepared transaction is complete, or for `timeout`.
  boost::asio::awaitable<void> completion(std::string_view id, std::chrono::milliseconds timeout);

 private:
  protocol::Result<void> replay(const ReplayedRecord& record) override;
  const LiveRecords& live_records() const override { return live_; }
  std::vector<CoordinatorRecord> oldest(std::int64_t bytes_max) const override;
  std::int64_t slack_bytes() const override;
  /// Every decision either ends an open transaction, or has just passed admits_commit().
  storage::Purpose decision_purpose() const override { return storage::Purpose::kEssential; }
  void loaded() override;
  std::optional<protocol::Instant> next_due() const override;
  void tick() override;

  /// Both return whether they have handled all that is due.
  bool abort_timed_out();
  bool expire_ids();

  // -- transaction_completion.cc

  void complete(std::string_view id, TransactionMetadata prepared);
  static boost::asio::awaitable<void> complete_later(std::shared_ptr<TransactionLog> self, std::string id,
                                                     TransactionMetadata prepared);
  MarkerWrite markers_of(const TransactionMetadata& prepared) const;
  /// One attempt. Returns the targets that need another.
  boost::asio::awaitable<std::vector<TransactionTarget>> deliver(MarkerWrite markers);
  void report_retry(std::string_view id, const TransactionTarget& target);
  void finish(std::string_view id, TransactionMetadata prepared);

  TransactionContext& shared_;
  const std::size_t record_bytes_max_;
  LiveRecords live_;
  Entries entries_;
  std::set<std::string_view> ongoing_;
  StateCounts state_counts_ = {};
  std::multimap<std::string_view, Timer*> completion_waiters_;
  protocol::Instant timeouts_due_;
  protocol::Instant expiry_due_;
  std::uint64_t failed_syncs_ = 0;   // waits for an fsync that were given up
  std::uint64_t covered_syncs_ = 0;  // how many of those a later fsync has made up for
};

}  // namespace braid::broker
