#include "broker/coordinator/transactions/transaction_rules.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "broker/coordinator/transactions/limits.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

/// No client gets the greatest epoch, so that the coordinator can always fence one.
constexpr std::int16_t kFencingEpoch = std::numeric_limits<std::int16_t>::max();
constexpr std::int16_t kLastClientEpoch = kFencingEpoch - 1;

TransactionMetadata transition(TransactionMetadata from, TransactionState state, std::int64_t now_ms) {
  from.previous_producer_id = from.producer.id;
  from.state = state;
  from.updated_at_ms = now_ms;
  return from;
}

void bump_epoch(TransactionMetadata& metadata) {
  metadata.last_epoch = metadata.producer.epoch;
  if (metadata.producer.epoch < kFencingEpoch) ++metadata.producer.epoch;
}

TransactionDecision written(TransactionMetadata next) {
  const ProducerIdentity producer =
      next.next_producer_id.value < 0 ? next.producer : ProducerIdentity{next.next_producer_id, 0};
  return {.producer = producer, .next = std::move(next)};
}

/// Whether the producer's id was replaced because it had used its last epoch.
bool was_rotated(const TransactionMetadata& current, ProducerIdentity producer) {
  if (producer.epoch != kLastClientEpoch || producer.id == current.producer.id) return false;
  // The source does not tell the previous id, but only a rotation leaves a version 2 transaction complete in epoch 0.
  return producer.id == current.previous_producer_id || (current.is_copy() && current.producer.epoch == 0);
}

/// Whether a later instance has replaced the producer's id, which was a mirror source's or may have repeated epochs.
bool was_taken_over(const TransactionMetadata& current, ProducerIdentity producer) {
  return producer.id.value >= 0 && producer.id == current.source.id && !current.is_copy();
}

ErrorCode check_producer(const TransactionMetadata* current, ProducerIdentity producer) {
  // On the source only the epoch would have changed. Flink survives being fenced, but not a wrong mapping.
  if (current != nullptr && was_taken_over(*current, producer)) return ErrorCode::kProducerFenced;
  if (current == nullptr || current->producer.id != producer.id) return ErrorCode::kInvalidProducerIdMapping;
  if (current->producer.epoch != producer.epoch || producer.epoch == kFencingEpoch) return ErrorCode::kProducerFenced;
  return ErrorCode::kNone;
}

TransactionDecision prepare_end(const TransactionInput& input, TransactionVersion version, bool commit) {
  TransactionMetadata next = transition(
      *input.current, commit ? TransactionState::kPrepareCommit : TransactionState::kPrepareAbort, input.now_ms);
  next.version = version;
  if (input.current->state != TransactionState::kOngoing) next.started_at_ms = input.now_ms;
  if (version == TransactionVersion::kV2) bump_epoch(next);
  if (next.producer.epoch == kFencingEpoch) {
    if (!input.unused_id) return {.needs_id = true};
    next.next_producer_id = *input.unused_id;
  }
  return written(std::move(next));
}

/// The response to an EndTxn for a transaction that has already been decided.
TransactionDecision repeat_end(const TransactionInput& input, bool commit) {
  const TransactionMetadata& current = *input.current;
  if (current.state == TransactionState::kEmpty || current.commits() != commit)
    return {.error = ErrorCode::kInvalidTxnState};
  if (current.is_prepared()) return {.error = ErrorCode::kConcurrentTransactions};
  if (current.producer.epoch < kFencingEpoch) return {.producer = current.producer};
  if (!input.unused_id) return {.needs_id = true};  // a timeout has used the last epoch
  TransactionMetadata next = transition(current, current.state, input.now_ms);
  next.producer = {*input.unused_id, 0};
  return written(std::move(next));
}

}  // namespace

TransactionDecision decide_init(const TransactionInput& input, std::int32_t timeout_ms,
                                std::optional<ProducerIdentity> expected) {
  if (input.current == nullptr) {
    if (!input.unused_id) return {.needs_id = true};
    return written({.producer = {*input.unused_id, 0},
                    .previous_producer_id = *input.unused_id,
                    .timeout_ms = timeout_ms,
                    .updated_at_ms = input.now_ms});
  }
  const TransactionMetadata& current = *input.current;
  const bool repeats_takeover =
      expected && was_taken_over(current, *expected) && current.previous_producer_id == expected->id;
  if (expected && expected->id != current.producer.id && !was_rotated(current, *expected) && !repeats_takeover)
    return {.error = ErrorCode::kProducerFenced};
  if (current.is_prepared()) return {.error = ErrorCode::kConcurrentTransactions};
  if (current.state == TransactionState::kOngoing)
    return {.error = ErrorCode::kConcurrentTransactions, .next = fence_transaction(current, input.now_ms)};

  TransactionMetadata next = transition(current, TransactionState::kEmpty, input.now_ms);
  next.timeout_ms = timeout_ms;
  next.started_at_ms = -1;
  if (!expected || *expected == current.producer) {
    bump_epoch(next);
    if (!expected) next.last_epoch = -1;  // the previous instance cannot come back
  } else if (expected->epoch == current.last_epoch) {
    next.previous_producer_id = current.previous_producer_id;  // a retry, which may be retried again
  } else {
    return {.error = ErrorCode::kProducerFenced};
  }
  // A producer that knows its epoch proves that the state is current.
  if (next.producer.epoch == kFencingEpoch || next.is_copy() || (input.epoch_may_repeat && !expected)) {
    if (!input.unused_id) return {.needs_id = true};
    // The previous instance must be fenced, as it would be by a new epoch.
    if (input.epoch_may_repeat && !expected && !next.is_copy()) next.source = current.producer;
    // A copy's epochs continue, because Flink takes epoch 0 for an id that was never used.
    next.producer = {*input.unused_id, next.producer.epoch == kFencingEpoch ? std::int16_t{0} : next.producer.epoch};
  }
  return written(std::move(next));
}

TransactionDecision decide_add(const TransactionInput& input, ProducerIdentity producer, TransactionVersion version,
                               std::span<const TransactionTarget> targets) {
  const TransactionMetadata* const current = input.current;
  if (current != nullptr && current->is_prepared()) return {.error = ErrorCode::kConcurrentTransactions};
  if (const ErrorCode error = check_producer(current, producer); error != ErrorCode::kNone) return {.error = error};
  if (current->is_copy()) return {.error = ErrorCode::kInvalidProducerIdMapping};
  const bool begins = current->state != TransactionState::kOngoing;
  if (!begins && std::ranges::all_of(targets, [&](const auto& target) { return current->contains(target); })) return {};

  TransactionMetadata next = transition(*current, TransactionState::kOngoing, input.now_ms);
  next.version = version;
  if (begins) next.started_at_ms = input.now_ms;
  auto& partitions = next.partitions;
  for (const TransactionTarget& target : targets) partitions.push_back({std::string(target.topic), target.index});
  std::ranges::sort(partitions);
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  if (partitions.size() > kTransactionPartitionsMax) return {.error = ErrorCode::kInvalidRequest};
  return written(std::move(next));
}

TransactionDecision decide_verify(const TransactionInput& input, ProducerIdentity producer,
                                  std::span<TransactionTarget> targets) {
  if (const ErrorCode error = check_producer(input.current, producer); error != ErrorCode::kNone)
    return {.error = error};
  if (input.current->is_prepared()) return {.error = ErrorCode::kConcurrentTransactions};
  TransactionDecision decision;
  for (TransactionTarget& target : targets) {
    if (input.current->contains(target)) continue;
    target.error = ErrorCode::kTransactionAbortable;
    decision.rejects_target = true;
  }
  return decision;
}

TransactionDecision decide_end(const TransactionInput& input, ProducerIdentity producer, TransactionVersion version,
                               bool commit) {
  const TransactionMetadata* const current = input.current;
  if (version == TransactionVersion::kV2 && current != nullptr && (current->is_prepared() || current->is_complete())) {
    const bool was_bumped = producer.id == current->producer.id && producer.epoch + 1 == current->producer.epoch;
    if (was_bumped || was_rotated(*current, producer)) {
      // The coordinator has aborted it. INVALID_TXN_STATE would end a Kafka Streams thread (KAFKA-20785).
      if (commit && !current->commits()) return {.error = ErrorCode::kProducerFenced};
      return repeat_end(input, commit);
    }
    if (current->is_prepared()) return {.error = ErrorCode::kConcurrentTransactions};
  }
  if (const ErrorCode error = check_producer(current, producer); error != ErrorCode::kNone) return {.error = error};
  if (current->state == TransactionState::kOngoing) return prepare_end(input, version, commit);
  if (version == TransactionVersion::kV1) return repeat_end(input, commit);
  // A version 2 producer cannot know whether a failed write has begun a transaction, so it may always abort.
  if (commit) return {.error = ErrorCode::kInvalidTxnState};
  return prepare_end(input, version, false);
}

CopyDecision decide_copy(const TransactionInput& input, const TransactionMetadata& theirs,
                         std::int64_t renew_after_ms) {
  TransactionMetadata next{.producer = theirs.producer,
                           .previous_producer_id = theirs.producer.id,
                           .state = theirs.state,
                           .timeout_ms = theirs.timeout_ms,
                           .started_at_ms = theirs.started_at_ms,
                           .updated_at_ms = input.now_ms};
  if (theirs.state == TransactionState::kOngoing && next.producer.epoch < kFencingEpoch) ++next.producer.epoch;
  if (theirs.is_active()) next = complete_transaction(std::move(next), input.now_ms);
  next.source = next.producer;
  const TransactionMetadata* const current = input.current;
  if (current == nullptr) return {std::move(next)};
  if (!current->is_copy() || current->is_active()) return {.is_in_use = current->source != next.source};
  const bool is_same =
      current->source == next.source && current->state == next.state && current->timeout_ms == next.timeout_ms;
  if (is_same && input.now_ms - current->updated_at_ms < renew_after_ms) return {};
  return {std::move(next)};
}

TransactionDecision decide_abort_copy(const TransactionInput& input) {
  if (input.current == nullptr || !input.current->is_copy()) return {};
  if (input.current->is_active()) return {.error = ErrorCode::kConcurrentTransactions};
  if (!input.unused_id) return {.needs_id = true};
  TransactionMetadata next = transition(*input.current, TransactionState::kCompleteAbort, input.now_ms);
  next.producer.id = next.previous_producer_id = *input.unused_id;
  return written(std::move(next));
}

TransactionMetadata fence_transaction(const TransactionMetadata& ongoing, std::int64_t now_ms) {
  TransactionMetadata next = transition(ongoing, TransactionState::kPrepareAbort, now_ms);
  next.version = TransactionVersion::kV2;
  bump_epoch(next);
  return next;
}

TransactionMetadata complete_transaction(TransactionMetadata prepared, std::int64_t now_ms) {
  const auto state = prepared.commits() ? TransactionState::kCompleteCommit : TransactionState::kCompleteAbort;
  TransactionMetadata next = transition(std::move(prepared), state, now_ms);
  next.partitions.clear();
  if (next.next_producer_id.value >= 0)
    next.producer = {std::exchange(next.next_producer_id, protocol::ProducerId{-1}), 0};
  return next;
}

}  // namespace braid::broker
