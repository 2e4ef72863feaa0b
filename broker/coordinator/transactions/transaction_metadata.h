#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/coordinator_record.h"
#include "broker/partition/transaction_guard.h"
#include "protocol/base/arena.h"
#include "protocol/base/result.h"
#include "protocol/messages/entity.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

inline constexpr std::string_view kTransactionStateTopic = "__transaction_state";

/// By Kafka's numbers.
enum class TransactionState : std::uint8_t {
  kEmpty,
  kOngoing,
  kPrepareCommit,
  kPrepareAbort,
  kCompleteCommit,
  kCompleteAbort
};

inline constexpr std::array<std::string_view, 6> kTransactionStateNames = {
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"};

struct ProducerIdentity {
  protocol::ProducerId id{-1};
  std::int16_t epoch = -1;

  bool operator==(const ProducerIdentity&) const = default;
};

struct TransactionPartition {
  std::string topic;
  std::int32_t index = 0;

  auto operator<=>(const TransactionPartition&) const = default;
};

/// A partition that an operation concerns, and the result for it. It borrows the name.
struct TransactionTarget {
  std::string_view topic = {};
  std::int32_t index = 0;
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
};

inline void set_errors(std::span<TransactionTarget> targets, protocol::ErrorCode error) {
  for (TransactionTarget& target : targets) target.error = error;
}

/// The state of one transactional id: docs/internals/formats/transaction_records.md.
struct TransactionMetadata {
  ProducerIdentity producer = {};
  protocol::ProducerId previous_producer_id{-1};
  protocol::ProducerId next_producer_id{-1};  // replaces an id whose epochs are exhausted, once the markers are written
  std::int16_t last_epoch = -1;               // may repeat InitProducerId; not stored
  TransactionState state = TransactionState::kEmpty;
  TransactionVersion version = TransactionVersion::kV1;
  std::int32_t timeout_ms = 0;
  std::int64_t started_at_ms = -1;
  std::int64_t updated_at_ms = 0;
  std::vector<TransactionPartition> partitions = {};  // sorted
  ProducerIdentity source = {};                       // the id's last identity on a mirror's source, or a replaced one

  /// Whether it still has the source's producer id. Braid may have issued that too, so no producer may write with it.
  bool is_copy() const { return source.id.value >= 0 && producer.id == source.id; }
  std::string_view state_name() const { return kTransactionStateNames.at(static_cast<std::size_t>(state)); }
  bool is_prepared() const {
    return state == TransactionState::kPrepareCommit || state == TransactionState::kPrepareAbort;
  }
  bool is_complete() const {
    return state == TransactionState::kCompleteCommit || state == TransactionState::kCompleteAbort;
  }
  bool is_active() const { return state == TransactionState::kOngoing || is_prepared(); }
  bool commits() const {
    return state == TransactionState::kPrepareCommit || state == TransactionState::kCompleteCommit;
  }
  bool contains(const TransactionTarget& target) const;

  bool operator==(const TransactionMetadata&) const = default;
};

/// A tombstone if `metadata` is null.
CoordinatorRecord transaction_record(std::string_view transactional_id, const TransactionMetadata* metadata);
/// The transactional id, which points into `key`.
protocol::Result<std::string_view> decode_transaction_key(protocol::ByteView key);
protocol::Result<TransactionMetadata> decode_transaction_value(protocol::ByteView value);

/// Turns a flat list of partitions into the {topic name, partition indexes} structs of a message, one for each run of a
/// topic. The result lives in the arena, and is empty if that is exhausted.
template <class Topic, class Partitions>
std::span<const Topic> group_by_topic(protocol::Arena& arena, const Partitions& partitions) {
  const auto indexes = arena.array<std::int32_t>(partitions.size());
  const auto topics = arena.array<Topic>(indexes.size());
  std::size_t count = 0;
  for (std::size_t begin = 0, end = 0; begin < topics.size(); begin = end) {
    for (; end < indexes.size() && partitions[end].topic == partitions[begin].topic; ++end)
      indexes[end] = partitions[end].index;
    topics[count++] = Topic{partitions[begin].topic, indexes.subspan(begin, end - begin)};
  }
  return topics.first(count);
}

}  // namespace braid::broker
