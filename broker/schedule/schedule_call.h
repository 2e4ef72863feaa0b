#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "protocol/messages/error_code.h"
#include "protocol/records/record_batch_builder.h"

/// What a scheduler asks of the coordinator of its progress and of its target's leader, and how they decide. No I/O.
namespace braid::broker {

class ProducerTable;

inline constexpr std::string_view kScheduleStateTopic = "__schedule_state";
/// The private, unadvertised API that carries calls to other brokers. It needs FeatureLevel::kScheduling.
inline constexpr std::int16_t kScheduleCallsApiKey = 10'004;

/// A partition of a schedule topic.
struct ScheduleKey {
  protocol::Uuid topic = {};
  std::int32_t partition = 0;

  auto operator<=>(const ScheduleKey&) const = default;
};

/// Every call may be repeated, delayed or overtaken.
struct ScheduleCall {
  enum class Operation : std::int8_t {
    kLoad,     // starts a session, which fences all earlier ones, and returns the progress
    kStore,    // replaces the progress
    kDeliver,  // appends a batch to the target, unless the target has passed its first number
  };

  Operation operation = Operation::kLoad;
  ScheduleKey key = {};
  std::int32_t leader_epoch = 0;  // of the schedule partition
  std::int64_t session = 0;       // also the result of kLoad
  std::int64_t serial = 0;        // orders the stores of a session
  protocol::Bytes payload = {};   // the progress or the batch; also the result of kLoad

  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int64_t target_number = 0;  // the result of kDeliver: the target's next number before the call
};

/// What the coordinator keeps for one schedule partition.
struct StoredProgress {
  std::int32_t leader_epoch = -1;
  std::int64_t session = 0;
  std::int64_t serial = 0;
  protocol::Bytes progress = {};
};

/// Sets the result of a kLoad or kStore, which counts once the returned state, if any, is committed. A stale caller
/// gets FENCED_LEADER_EPOCH. `known_epoch` is the partition's leader epoch in the coordinator's metadata. It is empty
/// on a single broker, which can lose its latest epoch, so only sessions are compared there.
std::optional<StoredProgress> decide_progress_call(const StoredProgress& stored, ScheduleCall& call,
                                                   std::optional<std::int32_t> known_epoch);

// A scheduler numbers its records from 0. The low 31 bits of a number are the sequence, and the rest is the epoch.

std::int64_t scheduler_producer_id(const protocol::Uuid& schedule_topic);
protocol::BatchProperties delivery_properties(std::int64_t producer_id, std::int64_t first_number);
/// The first number from `number` on at which `count` records have one epoch.
std::int64_t first_number_for(std::int64_t number, std::size_t count);
std::int64_t first_number_of(const protocol::RecordBatch& batch);
/// The number after the last record that the target partition has from this producer, or 0.
std::int64_t next_number_in(const ProducerTable& producers, std::int64_t producer_id);

// The bodies of requests and responses.

protocol::Bytes encode_schedule_calls(std::span<ScheduleCall* const> calls);
protocol::Result<std::vector<ScheduleCall>> decode_schedule_calls(protocol::ByteView body);
protocol::Bytes encode_schedule_results(std::span<const ScheduleCall> calls);
/// After a failure, the results are undefined.
protocol::Result<void> decode_schedule_results(protocol::ByteView body, std::span<ScheduleCall* const> calls);

}  // namespace braid::broker
