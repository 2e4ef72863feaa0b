#include "broker/schedule/schedule_call.h"

#include <algorithm>
#include <compare>
#include <utility>

#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/producers/scheduler_producer.h"
#include "protocol/base/errc.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

constexpr std::int64_t kNumbersPerProducerEpoch = std::int64_t{1} << 31;

void write_schedule_payload(protocol::ByteView payload, protocol::Writer& out) {
  out.u32(static_cast<std::uint32_t>(payload.size()));
  if (!payload.empty()) out.bytes(payload);
}

protocol::Bytes read_schedule_payload(protocol::Reader& in) {
  const protocol::ByteView payload = in.bytes(in.u32());
  return {payload.begin(), payload.end()};
}

protocol::ByteView result_payload_of(const ScheduleCall& call) {
  return call.operation == ScheduleCall::Operation::kLoad ? protocol::ByteView(call.payload) : protocol::ByteView();
}

}  // namespace

std::optional<StoredProgress> decide_progress_call(const StoredProgress& stored, ScheduleCall& call,
                                                   std::optional<std::int32_t> known_epoch) {
  const bool loads = call.operation == ScheduleCall::Operation::kLoad;
  const auto order = std::pair(call.session, call.serial) <=> std::pair(stored.session, stored.serial);
  const bool is_stale =
      (known_epoch && call.leader_epoch < std::max(*known_epoch, stored.leader_epoch)) || (!loads && std::is_lt(order));
  call.error = is_stale ? protocol::ErrorCode::kFencedLeaderEpoch : protocol::ErrorCode::kNone;
  if (is_stale || (!loads && std::is_eq(order))) return std::nullopt;
  if (loads) {
    call.session = stored.session + 1;
    call.serial = 0;
    call.payload = stored.progress;
  }
  return StoredProgress{call.leader_epoch, call.session, call.serial, call.payload};
}

std::int64_t scheduler_producer_id(const protocol::Uuid& schedule_topic) {
  protocol::Reader in(std::as_bytes(std::span(schedule_topic.bytes)));
  const std::int64_t high = in.i64();
  return kSchedulerProducerFirst + ((high ^ in.i64()) & (kSchedulerProducerCount - 1));
}

protocol::BatchProperties delivery_properties(std::int64_t producer_id, std::int64_t first_number) {
  return {.producer_id = producer_id,
          .producer_epoch = static_cast<std::int16_t>(first_number / kNumbersPerProducerEpoch),
          .base_sequence = static_cast<std::int32_t>(first_number % kNumbersPerProducerEpoch)};
}

std::int64_t first_number_for(std::int64_t number, std::size_t count) {
  const std::int64_t left = kNumbersPerProducerEpoch - number % kNumbersPerProducerEpoch;
  return static_cast<std::int64_t>(count) <= left ? number : number + left;
}

std::int64_t first_number_of(const protocol::RecordBatch& batch) {
  return batch.producer_epoch() * kNumbersPerProducerEpoch + batch.base_sequence();
}

std::int64_t next_number_in(const ProducerTable& producers, std::int64_t producer_id) {
  const ProducerEntry* const entry = producers.find(protocol::ProducerId{producer_id});
  if (entry == nullptr || entry->batch_count == 0) return 0;
  return entry->epoch * kNumbersPerProducerEpoch + entry->newest().last_sequence + 1;
}

protocol::Bytes encode_schedule_calls(std::span<ScheduleCall* const> calls) {
  constexpr std::size_t kCallBytes = 1 + 16 + 4 + 4 + 8 + 8 + 4;
  std::size_t size_bytes = 0;
  for (const ScheduleCall* const call : calls) size_bytes += kCallBytes + call->payload.size();
  protocol::Bytes body(size_bytes);
  protocol::Writer out(body);
  for (const ScheduleCall* const call : calls) {
    out.i8(static_cast<std::int8_t>(call->operation));
    out.uuid(call->key.topic);
    out.i32(call->key.partition);
    out.i32(call->leader_epoch);
    out.i64(call->session);
    out.i64(call->serial);
    write_schedule_payload(call->payload, out);
  }
  return body;
}

protocol::Result<std::vector<ScheduleCall>> decode_schedule_calls(protocol::ByteView body) {
  constexpr std::size_t kCallsMax = 4096;
  std::vector<ScheduleCall> calls;
  protocol::Reader in(body);
  while (in.remaining() > 0) {
    const std::uint8_t operation = in.u8();
    if (operation > static_cast<std::uint8_t>(ScheduleCall::Operation::kDeliver) || calls.size() == kCallsMax)
      in.fail();
    calls.push_back({static_cast<ScheduleCall::Operation>(operation),
                     {in.uuid(), in.i32()},
                     in.i32(),
                     in.i64(),
                     in.i64(),
                     read_schedule_payload(in)});
  }
  if (!in.ok()) return make_error_code(protocol::Errc::malformed);
  return calls;
}

protocol::Bytes encode_schedule_results(std::span<const ScheduleCall> calls) {
  constexpr std::size_t kResultBytes = 2 + 8 + 8 + 4;
  std::size_t size_bytes = 0;
  for (const ScheduleCall& call : calls) size_bytes += kResultBytes + result_payload_of(call).size();
  protocol::Bytes body(size_bytes);
  protocol::Writer out(body);
  for (const ScheduleCall& call : calls) {
    out.i16(static_cast<std::int16_t>(call.error));
    out.i64(call.session);
    out.i64(call.target_number);
    write_schedule_payload(result_payload_of(call), out);
  }
  return body;
}

protocol::Result<void> decode_schedule_results(protocol::ByteView body, std::span<ScheduleCall* const> calls) {
  protocol::Reader in(body);
  for (ScheduleCall* const call : calls) {
    call->error = static_cast<protocol::ErrorCode>(in.i16());
    call->session = in.i64();
    call->target_number = in.i64();
    call->payload = read_schedule_payload(in);
  }
  if (!in.ok() || in.remaining() != 0) return make_error_code(protocol::Errc::malformed);
  return protocol::ok();
}

}  // namespace braid::broker
