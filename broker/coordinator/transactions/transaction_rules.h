#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "broker/coordinator/transactions/transaction_metadata.h"

/// The state transitions of a transactional id, as pure functions. docs/internals/decisions/transactions.md has the
/// diagram.
namespace braid::broker {

struct TransactionInput {
  const TransactionMetadata* current = nullptr;  // null: the transactional id is unknown
  std::int64_t now_ms = 0;
  std::optional<protocol::ProducerId> unused_id = {};
  bool epoch_may_repeat = false;  // this state may be from a backup, and a partition may know later epochs
};

struct TransactionDecision {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  ProducerIdentity producer = {};                // what the client continues with
  std::optional<TransactionMetadata> next = {};  // to be written, possibly despite an error
  bool needs_id = false;                         // nothing was decided: ask again with an unused producer id
  bool rejects_target = false;                   // the error is in a target

  /// Whether the client gets an error that it will not retry.
  bool is_rejection() const {
    return rejects_target ||
           (error != protocol::ErrorCode::kNone && error != protocol::ErrorCode::kConcurrentTransactions);
  }
};

/// InitProducerId. `expected` is set by a producer that bumps its own epoch (KIP-360).
TransactionDecision decide_init(const TransactionInput& input, std::int32_t timeout_ms,
                                std::optional<ProducerIdentity> expected);
/// AddPartitionsToTxn and AddOffsetsToTxn.
TransactionDecision decide_add(const TransactionInput& input, ProducerIdentity producer, TransactionVersion version,
                               std::span<const TransactionTarget> targets);
/// Sets TRANSACTION_ABORTABLE on the targets that are not in the producer's ongoing transaction.
TransactionDecision decide_verify(const TransactionInput& input, ProducerIdentity producer,
                                  std::span<TransactionTarget> targets);
/// EndTxn.
TransactionDecision decide_end(const TransactionInput& input, ProducerIdentity producer, TransactionVersion version,
                               bool commit);

struct CopyDecision {
  std::optional<TransactionMetadata> next = {};
  bool is_in_use = false;  // a local producer has the id, and did not take it over in the source's current state
};

/// Follows the state `theirs` of a mirror's source. A prepared transaction is copied as complete, and an open one as if
/// it had timed out. An unchanged copy is written again after `renew_after_ms`, so that it does not expire.
CopyDecision decide_copy(const TransactionInput& input, const TransactionMetadata& theirs, std::int64_t renew_after_ms);
/// Fences the source's producer for good, because a forced promotion has aborted its records.
TransactionDecision decide_abort_copy(const TransactionInput& input);

/// Aborts an ongoing transaction in a new epoch, so that its producer cannot continue.
TransactionMetadata fence_transaction(const TransactionMetadata& ongoing, std::int64_t now_ms);
/// The state after all markers are written.
TransactionMetadata complete_transaction(TransactionMetadata prepared, std::int64_t now_ms);

}  // namespace braid::broker
