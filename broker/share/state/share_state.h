#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/uuid.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

inline constexpr std::string_view kShareStateTopic = "__share_group_state";

/// A share partition: one partition as one share group sees it.
struct ShareKey {
  std::string group = {};
  protocol::Uuid topic = {};
  std::int32_t partition = 0;

  /// GROUP:TOPIC_ID:PARTITION, which selects the partition of __share_group_state.
  std::string coordinator_key() const;
  auto operator<=>(const ShareKey&) const = default;
};

/// Whether the text has the form of ShareKey::coordinator_key().
bool is_share_coordinator_key(std::string_view text);

/// The values are those of Kafka's records. kAcquired is never stored: locks end with their leader.
enum class DeliveryState : std::int8_t {
  kAvailable = 0,
  kAcquired = 1,
  kAcknowledged = 2,
  kArchiving = 3,  // on its way to the dead-letter queue
  kArchived = 4,
};

constexpr bool is_complete(DeliveryState state) {
  return state == DeliveryState::kAcknowledged || state == DeliveryState::kArchived;
}

struct StateBatch {
  std::int64_t first = 0;
  std::int64_t last = 0;
  DeliveryState state = DeliveryState::kAvailable;
  std::int16_t delivery_count = 0;

  bool operator==(const StateBatch&) const = default;
};

/// A start offset that the leader has yet to choose by share.auto.offset.reset.
inline constexpr std::int64_t kNoStartOffset = -1;

/// The durable state of a share partition, or a change to it.
struct ShareState {
  std::int32_t state_epoch = 0;  // changes when the offsets are reset
  std::int32_t leader_epoch = 0;
  std::int64_t start_offset = kNoStartOffset;  // every record below it is complete
  std::int32_t complete_count = -1;            // complete offsets above the start; -1 if unknown
  std::vector<StateBatch> batches = {};        // an offset in none of them was never delivered

  /// Applies a change whose batches are well-formed. No record moves backward, so a repeated or late change is
  /// harmless.
  void merge(const ShareState& change);
  /// The offsets from the start to `end_offset` that are not complete, or -1 if that is unknown.
  std::int64_t lag(std::int64_t end_offset) const;
};

/// Whether the batches are ascending and disjoint, and have known states.
bool are_well_formed(std::span<const StateBatch> batches);

/// Conversions from and to the state batches of Kafka's records and messages.
template <class Wire>
std::vector<StateBatch> from_wire_batches(std::span<const Wire> wire) {
  std::vector<StateBatch> batches;
  batches.reserve(wire.size());
  for (const Wire& each : wire)
    batches.push_back(
        {each.first_offset, each.last_offset, static_cast<DeliveryState>(each.delivery_state), each.delivery_count});
  return batches;
}
template <class Wire>
std::vector<Wire> to_wire_batches(std::span<const StateBatch> batches) {
  std::vector<Wire> wire;
  wire.reserve(batches.size());
  for (const StateBatch& each : batches)
    wire.push_back({each.first, each.last, static_cast<std::int8_t>(each.state), each.delivery_count});
  return wire;
}

/// The requests of a share coordinator, APIs 83 to 87.
enum class StateOperation : std::uint8_t { kInitialize, kRead, kWrite, kDelete, kSummarize };

/// One operation on one share partition. `state` holds its arguments, and after a read or a summary its result.
struct StateCall {
  StateOperation operation = StateOperation::kSummarize;
  ShareKey key = {};
  ShareState state = {};
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  bool is_local = false;  // it comes from this broker and not from a request
};

}  // namespace braid::broker
