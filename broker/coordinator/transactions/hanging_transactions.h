#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime/coordinator_runtime.h"
#include "broker/coordinator/transactions/transaction_check.h"
#include "broker/coordinator/transactions/transaction_log.h"
#include "broker/runtime/trigger.h"

namespace braid::broker {

/// Aborts the open transactions of this broker's partitions that no coordinator will end. They arise when a partition
/// or __transaction_state goes back in time: docs/internals/decisions/transactions.md. Lane only.
///
/// A coordinator lists a partition from before the transaction's first record until its marker is committed. So a
/// transaction hangs if no coordinator lists it, and it is unchanged from before that question until after it.
class HangingTransactions final : private LeadershipListener {
 public:
  /// The references must outlive this object.
  HangingTransactions(PartitionRegistry& registry, TransactionContext& shared,
                      CoordinatorRuntime<TransactionLog>& runtime, Peers& peers);

  /// From now on, checks the transactions with which a partition becomes writable, and those that are idle for long.
  void start();
  /// Answers a check as a coordinator. Fails like CoordinatorRuntime::access().
  boost::asio::awaitable<TransactionCheckResult> answer(TransactionCheck check);

  // These two keep a hanging transaction from becoming part of its producer's next one.

  /// A single broker's coordinator, in this state, is about to add the targets. Returns false if it must not yet.
  bool abort_before_adding(const TransactionMetadata& state, std::span<const TransactionTarget> targets);
  /// The coordinator has confirmed the target for this producer. Returns whether an earlier epoch has left a
  /// transaction open there, in which case the write must be retried.
  bool abort_earlier_epoch(ProducerIdentity producer, const TransactionTarget& target);

 private:
  using Key = std::pair<storage::TopicId, std::int32_t>;
  /// An open transaction, with what changes if it ends or grows.
  struct Suspect {
    OpenTransaction open;
    storage::LeaderEpoch leader_epoch;
    storage::Offset last_offset;
  };

  void leadership_gained(Partition& partition) override;
  void leadership_lost(Partition& /*partition*/) override {}
  boost::asio::awaitable<void> run();
  void watch_if_idle(Partition& partition);
  std::vector<Suspect> next_suspects();
  /// Removes the suspects that a coordinator knows. Returns false if one could not be asked.
  boost::asio::awaitable<bool> drop_known(std::vector<Suspect>& suspects, bool confirms_leadership);
  boost::asio::awaitable<TransactionCheckResult> ask(std::optional<HostPort> coordinator, TransactionCheck check);
  void report_delay(const std::vector<Suspect>& suspects, std::string_view cause);

  /// Null unless it is writable here.
  Partition* find(std::string_view topic, std::int32_t index) const;
  std::optional<Suspect> find_open(protocol::ProducerId producer, const TransactionTarget& target) const;
  /// Returns false if the transaction has changed, or if the marker cannot be appended now.
  bool abort(const Suspect& suspect);

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  TransactionContext& shared_;
  CoordinatorRuntime<TransactionLog>& runtime_;
  Peers& peers_;
  std::map<Key, storage::Offset> watched_;  // the transactions that began below this offset
  Key next_watched_;
  Trigger work_;
  protocol::Instant answered_at_;  // of the last complete check, or the last warning about its absence
};

}  // namespace braid::broker
