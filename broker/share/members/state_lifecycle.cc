#include "broker/share/members/state_lifecycle.h"

#include <algorithm>
#include <utility>

namespace braid::broker {

using protocol::ErrorCode;

ErrorCode StateLifecycle::check_idle() const {
  if (group() == nullptr) return ErrorCode::kGroupIdNotFound;
  if (!group()->is_empty()) return ErrorCode::kNonEmptyGroup;
  return group()->is_busy ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kNone;
}

boost::asio::awaitable<ErrorCode> StateLifecycle::complete_pending(StartOffsets starts) {
  ShareGroup& pinned = *group();  // a busy group is not deleted, and log_ keeps it after a resignation
  if (pinned.is_busy) co_return ErrorCode::kCoordinatorLoadInProgress;
  pinned.is_busy = true;
  std::vector<StateCall> calls = pinned.pending_calls();
  ErrorCode error = co_await log_->committed_by(deadline_);
  if (error == ErrorCode::kNone) {
    co_await submit(calls, starts);
    error = co_await log_->available_by(deadline_);
  }
  pinned.is_busy = false;
  if (error != ErrorCode::kNone) co_return error;

  GroupOutcome outcome;
  pinned.finish_calls(calls, outcome);
  log_->write(std::move(outcome));
  error = co_await log_->committed_by(deadline_);
  for (const StateCall& call : calls)
    if (error == ErrorCode::kNone && call.error != ErrorCode::kUnknownTopicOrPartition) error = call.error;
  co_return error;
}

/// An initialization with a start offset replaces the stored state. Only a reset may do that, so a partition that is
/// pending after an interrupted call keeps its start offset. A call that cannot be checked gets an error.
boost::asio::awaitable<void> StateLifecycle::keep_stored_starts(std::vector<StateCall>& calls,
                                                                const StartOffsets& starts) {
  std::vector<StateCall*> checked;
  std::vector<StateCall> summaries;
  for (StateCall& call : calls) {
    if (call.state.start_offset < 0 || starts.contains({call.key.topic, call.key.partition})) continue;
    checked.push_back(&call);
    summaries.push_back({StateOperation::kSummarize, call.key});
  }
  co_await coordinator_.submit_all(summaries, deadline_);
  for (std::size_t index = 0; index < checked.size(); ++index) {
    checked[index]->error = summaries[index].error;
    if (summaries[index].state.start_offset >= 0) checked[index]->state.start_offset = kNoStartOffset;
  }
}

/// Deletions go first, because the same partition may be initialized again.
boost::asio::awaitable<void> StateLifecycle::submit(std::vector<StateCall>& calls, const StartOffsets& starts) {
  co_await keep_stored_starts(calls, starts);
  std::vector<StateCall> initializations;
  std::vector<StateCall> deletions;
  std::vector<StateCall> failed;
  for (StateCall& call : calls) {
    if (call.error != ErrorCode::kNone) {
      failed.push_back(std::move(call));
      continue;
    }
    const auto start = starts.find({call.key.topic, call.key.partition});
    if (call.operation == StateOperation::kInitialize && start != starts.end()) {
      call.state.start_offset = start->second;
      // Without a start offset, an initialization keeps the existing state.
      if (start->second < 0) deletions.push_back({StateOperation::kDelete, call.key});
    }
    (call.operation == StateOperation::kDelete ? deletions : initializations).push_back(std::move(call));
  }
  co_await coordinator_.submit_all(deletions, deadline_);
  calls = std::move(deletions);
  if (std::ranges::count(calls, ErrorCode::kCoordinatorNotAvailable, &StateCall::error) > 0) co_return;
  co_await coordinator_.submit_all(initializations, deadline_);
  calls.insert(calls.end(), initializations.begin(), initializations.end());
  calls.insert(calls.end(), failed.begin(), failed.end());
}

boost::asio::awaitable<ErrorCode> StateLifecycle::reset(StartOffsets starts, bool is_copy) {
  if (const ErrorCode error = check_idle(); error != ErrorCode::kNone) co_return error;
  ConsumedPartitions partitions;
  for (const auto& start : starts) partitions.insert(start.first);
  GroupOutcome outcome;
  group()->begin_reset(partitions, outcome, is_copy);
  log_->write(std::move(outcome));
  co_return co_await complete_pending(std::move(starts));
}

boost::asio::awaitable<ErrorCode> StateLifecycle::remove(std::set<protocol::Uuid> topics) {
  if (const ErrorCode error = check_idle(); error != ErrorCode::kNone) co_return error;
  GroupOutcome outcome;
  group()->begin_deletion(topics, outcome);
  log_->write(std::move(outcome));
  StartOffsets none;
  co_return co_await complete_pending(std::move(none));
}

boost::asio::awaitable<ErrorCode> StateLifecycle::remove_all() {
  std::set<protocol::Uuid> topics;
  for (const StateTopics* const list : {&group()->stored().initializing, &group()->stored().initialized})
    for (const auto& topic : *list) topics.insert(topic.first);
  return remove(std::move(topics));
}

}  // namespace braid::broker
