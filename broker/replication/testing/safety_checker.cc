#include "broker/replication/testing/safety_checker.h"

#include <algorithm>

namespace braid::broker {
namespace {

std::size_t copies_promised(const PartitionState& state) {
  if (state.mode == ReplicationMode::kMajority) return (state.replicas.size() - state.adding.size()) / 2 + 1;
  return std::max(state.isr.size(), static_cast<std::size_t>(state.min_isr));
}

}  // namespace

void SafetyChecker::require(bool condition, std::string_view otherwise) { insist(condition || excused_, otherwise); }

void SafetyChecker::insist(bool condition, std::string_view otherwise) {
  if (!condition && violation_.empty()) violation_ = otherwise;
}

std::uint32_t SafetyChecker::new_batch_id() {
  copies_.emplace_back();
  return static_cast<std::uint32_t>(copies_.size() - 1);
}

void SafetyChecker::stored(BrokerId broker, const LogOperation& operation, bool synced) {
  storage::Offset& highest = highest_ends_[broker];
  highest = std::max({highest, operation.at.start, operation.batch.end});
  if (operation.kind != LogOperation::Kind::kAppend) return;
  Copies& copies = copies_[operation.batch.content.id];
  (synced ? copies.synced : copies.written).set(static_cast<std::size_t>(broker));
}

void SafetyChecker::acknowledged_by_leader_alone(const SimulatedBatch& batch, storage::LeaderEpoch epoch) {
  require(leaders_.rbegin()->first == epoch || batch.end <= committed_end() ||
              copies_[batch.content.id].written.count() > 1,
          "a replaced leader acknowledged a record alone");
  acknowledged_.push_back({batch, epoch});
}

void SafetyChecker::became_leader(const SimulatedLog& log, storage::LeaderEpoch epoch, BrokerEpoch process) {
  require(leaders_.try_emplace(epoch, process).first->second == process, "two processes led in the same epoch");
  const auto is_kept = [&](const Promise& promise) { return promise.epoch >= epoch || covers(log, promise.batch); };
  require(std::ranges::all_of(committed_, is_kept), "a new leader lacks a committed record");
  require(std::ranges::all_of(acknowledged_, is_kept), "a new leader lacks a record acknowledged in async mode");
  check_view(log);
}

void SafetyChecker::committed(const SimulatedLog& log, const PartitionState& state,
                              const ReplicaWatermarks& watermarks) {
  for (const SimulatedBatch& batch : log.from(committed_end())) {
    if (batch.end > watermarks.high_watermark) break;
    const Copies& copies = copies_[batch.content.id];
    require(batch.base == committed_end(), "committed offsets have a gap or an overlap");
    require((state.fsync ? copies.synced : copies.written).count() >= copies_promised(state),
            "a record was committed with too few copies");
    committed_.push_back({batch, storage::LeaderEpoch{state.leader_epoch}});
    commit_epoch_ = std::max(commit_epoch_, committed_.back().epoch);
  }
  for (const BrokerId replica : state.replicas)
    require(highest_ends_[replica] >= watermarks.fully_replicated, "a tombstone may go before every replica has it");
}

void SafetyChecker::exposed(const SimulatedLog& log, storage::Offset begin, storage::Offset end) {
  require(end <= committed_end(), "a replica serves offsets that are not committed");
  auto promise = std::ranges::upper_bound(committed_, begin, {}, [](const Promise& each) { return each.batch.end; });
  for (; promise != committed_.end() && promise->batch.end <= end; ++promise)
    require(covers(log, promise->batch), "replicas disagree on a committed offset");
}

void SafetyChecker::leader_trimmed(storage::Offset start, storage::Offset high_watermark) {
  storage::Offset& below = rewritten_below_.try_emplace(start, high_watermark).first->second;
  below = std::min(below, high_watermark);
}

void SafetyChecker::follower_trimmed(storage::Offset start, const SimulatedLog& log) {
  const auto below = rewritten_below_.find(start);
  require(below == rewritten_below_.end() || log.end >= below->second,
          "a follower deleted records before it had their rewritten copies");
}

void SafetyChecker::check_view(const SimulatedLog& log) {
  if (excused_ || !is_full_copy(log)) return;
  std::vector<SimulatedBatch> all(committed_.size());
  std::ranges::transform(committed_, all.begin(), &Promise::batch);
  const CommittedView expected = read_committed(all, log.start, committed_end());
  const CommittedView served = read_committed(log.batches, log.start, committed_end());
  require(served.first_open_transaction == expected.first_open_transaction,
          "a replica has an open transaction that has ended");
  require(served.latest_values == expected.latest_values, "a replica serves a deleted, aborted or outdated value");
}

bool SafetyChecker::covers(const SimulatedLog& log, const SimulatedBatch& batch) const {
  if (batch.end <= log.start) return true;
  const auto rest = log.from(batch.base);
  if (rest.empty() || rest.front().base >= batch.end) return is_compacted(batch) && batch.end <= log.end;
  return rest.front() == batch;
}

bool SafetyChecker::is_committed(const SimulatedBatch& batch) const {
  const auto promise =
      std::ranges::lower_bound(committed_, batch.end, {}, [](const Promise& each) { return each.batch.end; });
  return promise != committed_.end() && promise->batch == batch;
}

bool SafetyChecker::has_all_committed(const SimulatedLog& log) const {
  return std::ranges::all_of(committed_, [&](const Promise& promise) { return covers(log, promise.batch); });
}

bool SafetyChecker::is_full_copy(const SimulatedLog& log) const {
  return committed_.empty() || (log.epochs.last() >= commit_epoch_ && covers(log, committed_.back().batch));
}

}  // namespace braid::broker
