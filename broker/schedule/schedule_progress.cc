#include "broker/schedule/schedule_progress.h"

#include <algorithm>
#include <utility>

#include "protocol/base/errc.h"
#include "protocol/records/record_batch.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

constexpr std::int8_t kScheduleProgressFormat = 0;

}  // namespace

bool ScheduleProgress::covers(const DueKey& key) const {
  if (key.offset < floor) return true;
  const auto pair = std::ranges::upper_bound(pairs, key.offset, {}, &Pair::end);
  return pair != pairs.end() && key <= pair->last;
}

void ScheduleProgress::add(const Pair& pair) {
  while (!pairs.empty() && pairs.back().last <= pair.last) pairs.pop_back();
  if (pairs.empty() || pairs.back().end < pair.end) pairs.push_back(pair);
}

void ScheduleProgress::raise_floor(std::int64_t offset) {
  floor = std::max(floor, offset);
  std::erase_if(pairs, [this](const Pair& pair) { return pair.end <= floor; });
}

void ScheduleProgress::rewind(const EpochedEnd& valid) {
  scanned = valid;
  floor = std::min(floor, valid.end);
  const std::vector<Pair> before = std::exchange(pairs, {});
  for (const Pair& pair : before) add({std::min(pair.end, valid.end), pair.last});
  for (std::int64_t& offset : round.offsets)
    if (offset >= valid.end) offset = ScheduleRound::kLostOffset;
}

protocol::Bytes ScheduleProgress::encode() const {
  constexpr std::size_t kFixedBytes = 1 + 8 + 4 + 8 + 8 + 4 + 8 + 8 + 8 + 4;
  constexpr std::size_t kPairBytes = 8 + 8 + 8;
  constexpr std::size_t kVarlongBytesMax = 10;
  protocol::Bytes bytes(kFixedBytes + kPairBytes * pairs.size() + kVarlongBytesMax * round.offsets.size());
  protocol::Writer out(bytes);
  out.i8(kScheduleProgressFormat);
  out.i64(scanned.end);
  out.i32(scanned.epoch);
  out.i64(floor);
  out.i64(acknowledged);
  out.u32(static_cast<std::uint32_t>(pairs.size()));
  for (const Pair& pair : pairs) {
    out.i64(pair.end);
    out.i64(pair.last.due_ms);
    out.i64(pair.last.offset);
  }
  out.i64(round.first_number);
  out.i64(round.due_ms_min);
  out.i64(round.due_ms_max);
  out.u32(static_cast<std::uint32_t>(round.offsets.size()));
  std::uint64_t previous = 0;  // unsigned, so that differences wrap around as they do in decode()
  for (const std::int64_t offset : round.offsets) {
    const auto current = static_cast<std::uint64_t>(offset);
    out.varlong(static_cast<std::int64_t>(current - previous));
    previous = current;
  }
  bytes.resize(out.position());
  return bytes;
}

protocol::Result<ScheduleProgress> ScheduleProgress::decode(protocol::ByteView bytes) {
  ScheduleProgress progress;
  if (bytes.empty()) return progress;
  protocol::Reader in(bytes);
  if (in.i8() != kScheduleProgressFormat) in.fail();
  progress.scanned = {in.i64(), in.i32()};
  progress.floor = in.i64();
  progress.acknowledged = in.i64();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    progress.pairs.push_back({in.i64(), {in.i64(), in.i64()}});
  const auto is_out_of_order = [](const Pair& one, const Pair& next) {
    return next.end <= one.end || next.last >= one.last;
  };
  if (std::ranges::adjacent_find(progress.pairs, is_out_of_order) != progress.pairs.end()) in.fail();
  progress.round = {in.i64(), in.i64(), in.i64()};
  std::int64_t offset = 0;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    offset = protocol::add_delta(offset, in.varlong());
    progress.round.offsets.push_back(offset);
  }
  if (!in.ok() || in.remaining() != 0) return make_error_code(protocol::Errc::malformed);
  return progress;
}

}  // namespace braid::broker
