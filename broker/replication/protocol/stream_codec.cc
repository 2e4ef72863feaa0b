#include "broker/replication/protocol/stream_codec.h"

#include <algorithm>
#include <tuple>
#include <type_traits>
#include <variant>
#include <vector>

#include "protocol/wire/frame.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/clock/limits.h"

namespace braid::broker {
namespace {

using protocol::ByteView;
using storage::EpochStart;
using storage::LeaderEpoch;
using storage::Offset;
using ClockGap = storage::AgeClock::Jump;

constexpr std::size_t kEpochStartBytes = 12;
constexpr std::size_t kClockGapBytes = 25;
/// Leaves space for arithmetic on any offset that is accepted.
constexpr Offset kStreamOffsetMax{std::int64_t{1} << 62};

template <class Value, class... Candidates>
concept OneOf = (std::is_same_v<std::remove_const_t<Value>, Candidates> || ...);

// The fields of each structure in wire order, for both directions.
auto fields(OneOf<Offset, LeaderEpoch> auto& m) { return std::tie(m.value); }
auto fields(OneOf<EpochStart> auto& m) { return std::tie(m.epoch, m.start); }
auto fields(OneOf<ReplicaSession> auto& m) { return std::tie(m.key.topic, m.key.index, m.leader_epoch, m.number); }
auto fields(OneOf<ReplicaBatch> auto& m) { return std::tie(m.base, m.end, m.epoch, m.bytes); }
auto fields(OneOf<StreamHello> auto& m) {
  return std::tie(m.version, m.cluster_id, m.sender, m.sender_epoch, m.receiver);
}
auto fields(OneOf<StreamHeartbeat> auto&) { return std::tie(); }
auto fields(OneOf<StreamOpen> auto& m) { return std::tie(m.session, m.start, m.end, m.epochs); }
auto fields(OneOf<StreamOpened> auto& m) { return std::tie(m.session, m.end); }
auto fields(OneOf<StreamReopen> auto& m) { return std::tie(m.session); }
auto fields(OneOf<StreamAppend> auto& m) { return std::tie(m.session, m.batch); }
auto fields(OneOf<StreamAdvance, StreamReset> auto& m) { return std::tie(m.session, m.next); }
auto fields(OneOf<StreamProducers> auto& m) { return std::tie(m.session, m.snapshot); }
auto fields(OneOf<StreamCommit> auto& m) { return std::tie(m.session, m.start, m.high_watermark, m.fully_replicated); }
auto fields(OneOf<StreamAck> auto& m) { return std::tie(m.session, m.start, m.end); }
auto fields(OneOf<StreamChunkEnd> auto& m) { return std::tie(m.traffic, m.throttled_bytes); }
auto fields(OneOf<StreamChunkAck> auto& m) { return std::tie(m.traffic); }
auto fields(OneOf<StreamTrim> auto& m) { return std::tie(m.session, m.start); }
auto fields(OneOf<DiskLatencies> auto& m) { return std::tie(m.write_ms, m.fsync_ms, m.write_age_ms, m.fsync_age_ms); }
auto fields(OneOf<StreamStatus> auto& m) {
  return std::tie(m.metadata_version, m.receiver_is_fenced, m.latencies, m.unreachable_leaders, m.cannot_call_receiver,
                  m.reaches_no_broker, m.overdue);
}
auto fields(OneOf<StreamNewEpoch> auto& m) { return std::tie(m.session, m.metadata_version, m.leader); }
auto fields(OneOf<StreamSlow> auto& m) { return std::tie(m.session, m.latency_ms); }
auto fields(OneOf<StreamHandOver> auto& m) {
  return std::tie(m.session, m.partition_epoch, m.is_drained, m.leaves_isr);
}
auto fields(OneOf<StreamConfirm, StreamConfirmed> auto& m) { return std::tie(m.session, m.round); }
auto fields(OneOf<ClockGap> auto& m) { return std::tie(m.offset_ms, m.to_ms, m.waited_ms, m.spans_restart); }
auto fields(OneOf<StreamClock> auto& m) { return std::tie(m.now_ms, m.running_since_ms, m.knows_past, m.gaps); }

bool is_clock_value(std::int64_t ms) { return ms >= -storage::kClockValueMsMax && ms <= storage::kClockValueMsMax; }

// What must hold for a decoded structure, beyond what holds for its fields.
bool is_valid(const auto&) { return true; }
bool is_valid(const Offset& m) { return m >= kNoReplicaOffset && m <= kStreamOffsetMax; }
bool is_valid(const LeaderEpoch& m) { return m.value >= 0; }
bool is_valid(const EpochStart& m) { return m.start.value >= 0; }
bool is_valid(const ReplicaSession& m) { return m.key.index >= 0 && m.leader_epoch >= 0; }
bool is_valid(const ReplicaBatch& m) { return m.base.value >= 0 && m.base < m.end; }
bool is_valid(const StreamCommit& m) { return m.high_watermark.value >= 0 && m.fully_replicated.value >= 0; }
bool is_valid(const DiskLatencies& m) {
  return std::min({m.write_ms, m.fsync_ms, m.write_age_ms, m.fsync_age_ms}) >= -1;
}
bool is_valid(const StreamStatus& m) { return m.unreachable_leaders >= 0; }
bool is_valid(const StreamNewEpoch& m) { return m.leader >= kNoBroker; }
bool is_valid(const StreamSlow& m) { return m.latency_ms >= 0; }
bool is_valid(const ClockGap& m) {
  return m.offset_ms < 0 && m.offset_ms > -storage::kMeasuredGapMsMax && is_clock_value(m.to_ms) && m.waited_ms >= 0 &&
         is_clock_value(m.waited_ms);
}
bool is_valid(const StreamClock& m) {
  return is_clock_value(m.now_ms) && is_clock_value(m.running_since_ms) && m.gaps.size() <= storage::kClockJumpsMax;
}
bool is_valid(const StreamOpen& m) {
  const auto out_of_order = [](const EpochStart& a, const EpochStart& b) {
    return a.epoch >= b.epoch || a.start > b.start;
  };
  return m.start.value >= 0 && m.start <= m.end && !m.epochs.empty() && m.epochs.back().start <= m.end &&
         m.epochs.back().epoch.value == m.session.leader_epoch &&
         std::ranges::adjacent_find(m.epochs, out_of_order) == m.epochs.end();
}

struct FieldSizer {
  std::size_t size_bytes = 0;

  void add(const ByteView& bytes) { size_bytes += sizeof(std::uint32_t) + bytes.size(); }
  void add(const std::vector<EpochStart>& epochs) {
    size_bytes += sizeof(std::uint32_t) + epochs.size() * kEpochStartBytes;
  }
  void add(const BrokerIds& ids) { size_bytes += sizeof(std::uint32_t) + ids.size() * sizeof(BrokerId); }
  void add(const std::vector<ClockGap>& gaps) { size_bytes += sizeof(std::uint32_t) + gaps.size() * kClockGapBytes; }
  void add(const auto& value) {
    if constexpr (requires { fields(value); }) {
      std::apply([&](const auto&... each) { (add(each), ...); }, fields(value));
    } else {
      size_bytes += sizeof value;
    }
  }
};

struct FieldWriter {
  protocol::Writer out;

  void write(bool value) { out.u8(value ? 1 : 0); }
  void write(std::int16_t value) { out.i16(value); }
  void write(std::int32_t value) { out.i32(value); }
  void write(std::uint32_t value) { out.u32(value); }
  void write(std::int64_t value) { out.i64(value); }
  void write(CatchUpClass value) { out.u8(static_cast<std::uint8_t>(value)); }
  void write(const protocol::Uuid& value) { out.uuid(value); }
  void write(ByteView bytes) {
    out.u32(static_cast<std::uint32_t>(bytes.size()));
    out.bytes(bytes);
  }
  template <class Element>
  void write(const std::vector<Element>& list) {
    out.u32(static_cast<std::uint32_t>(list.size()));
    for (const Element& each : list) write(each);
  }
  void write(const auto& value) {
    std::apply([&](const auto&... each) { (write(each), ...); }, fields(value));
  }
};

struct FieldReader {
  protocol::Reader in;

  void read(std::int16_t& value) { value = in.i16(); }
  void read(std::int32_t& value) { value = in.i32(); }
  void read(std::uint32_t& value) { value = in.u32(); }
  void read(std::int64_t& value) { value = in.i64(); }
  void read(protocol::Uuid& value) { value = in.uuid(); }
  void read(ByteView& bytes) { bytes = in.bytes(in.u32()); }
  void read(bool& value) {
    const std::uint8_t byte = in.u8();
    value = byte == 1;
    if (byte > 1) in.fail();
  }
  void read(CatchUpClass& value) {
    value = static_cast<CatchUpClass>(in.u8());
    if (value > CatchUpClass::kThrottled) in.fail();
  }
  void read(std::vector<EpochStart>& epochs) { read_list(epochs, kEpochStartBytes); }
  void read(BrokerIds& ids) { read_list(ids, sizeof(BrokerId)); }
  void read(std::vector<ClockGap>& gaps) { read_list(gaps, kClockGapBytes); }
  void read_list(auto& list, std::size_t element_bytes) {
    const std::size_t count = in.u32();
    if (count > in.remaining() / element_bytes) return in.fail();
    list.resize(count);
    for (auto& each : list) read(each);
  }
  void read(auto& value) {
    std::apply([&](auto&... each) { (read(each), ...); }, fields(value));
    if (!is_valid(value)) in.fail();
  }

  template <std::size_t kType = 0>
  void read_message(std::size_t type, StreamMessage& message) {
    if constexpr (kType == std::variant_size_v<StreamMessage>) {
      in.fail();
    } else if (type == kType) {
      read(message.emplace<kType>());
    } else {
      read_message<kType + 1>(type, message);
    }
  }
};

}  // namespace

std::size_t stream_frame_bytes(const StreamMessage& message) {
  FieldSizer sizer{protocol::kFramePrefixBytes + 1};
  std::visit([&](const auto& each) { sizer.add(each); }, message);
  return sizer.size_bytes;
}

void encode_stream_frame(const StreamMessage& message, protocol::MutableBytes out) {
  FieldWriter writer{protocol::Writer(out)};
  writer.out.u32(static_cast<std::uint32_t>(out.size() - protocol::kFramePrefixBytes));
  writer.out.u8(static_cast<std::uint8_t>(message.index()));
  std::visit([&](const auto& each) { writer.write(each); }, message);
}

void encode_stream_frame_head(StreamAppend append, protocol::MutableBytes out) {
  const std::size_t batch_bytes = append.batch.bytes.size();
  append.batch.bytes = {};
  encode_stream_frame(append, out);
  protocol::Writer(out).u32(static_cast<std::uint32_t>(out.size() - protocol::kFramePrefixBytes + batch_bytes));
  protocol::Writer(out.last(sizeof(std::uint32_t))).u32(static_cast<std::uint32_t>(batch_bytes));
}

protocol::Result<StreamMessage> decode_stream_message(protocol::ByteView body) {
  FieldReader reader{protocol::Reader(body)};
  StreamMessage message;
  reader.read_message(reader.in.u8(), message);
  if (!reader.in.ok() || reader.in.remaining() != 0) return make_error_code(protocol::Errc::malformed);
  return message;
}

}  // namespace braid::broker
