#include "storage/clock/cleaner_state.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/clock/limits.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

enum class HoldReason : std::uint8_t { kNone, kUpgrade, kUnmeasuredGap };

constexpr std::uint8_t kCleanerStateVersion = 1;
constexpr std::size_t kCleanerStateCrcBytes = 4;
constexpr std::size_t kCleanerStateFixedBytes = kCleanerStateCrcBytes + 1 + 1 + 8 + 8;
constexpr std::size_t kClockHeaderBytes = 16;
constexpr std::size_t kClockEntryBytes = 32;

/// A release that ignores the clock section finds the gap again by this time.
std::int64_t time_without_gaps_ms(const AgeClock::State& clock) {
  std::int64_t earliest_ms = clock.now_ms;
  for (const AgeClock::Jump& jump : clock.jumps) earliest_ms = std::min(earliest_ms, clock.now_ms + jump.offset_ms);
  return earliest_ms;
}

std::int64_t read_clock_value(protocol::Reader& in, std::int64_t value_min = -kClockValueMsMax) {
  const std::int64_t value = in.i64();
  if (value >= value_min && value <= kClockValueMsMax) return value;
  in.fail();
  return 0;
}

void write_clock_section(const AgeClock::State& clock, MutableBytes section) {
  protocol::Writer out(section.subspan(kCleanerStateCrcBytes));
  out.u32(static_cast<std::uint32_t>(clock.jumps.size()));
  out.i64(clock.now_ms);
  for (const AgeClock::Jump& jump : clock.jumps)
    for (const std::int64_t value :
         {jump.offset_ms, jump.to_ms, jump.waited_ms, std::int64_t{jump.spans_restart ? 1 : 0}})
      out.i64(value);
  for (const AgeClock::Correction& each : clock.corrections)
    for (const std::int64_t value : {each.error_ms, each.first_ms, each.last_ms, std::int64_t{0}}) out.i64(value);
  protocol::Writer(section).u32(protocol::crc32c(section.subspan(kCleanerStateCrcBytes)));
}

/// An earlier release takes the section for topic ids, and may write it back in another order and with another time.
std::optional<AgeClock::State> read_clock_section(ByteView section, std::int64_t written_ms) {
  if (section.size() < kClockHeaderBytes || section.size() > kClockHeaderBytes + 2 * kClockJumpsMax * kClockEntryBytes)
    return std::nullopt;
  protocol::Reader in(section);
  if (in.u32() != protocol::crc32c(section.subspan(kCleanerStateCrcBytes))) return std::nullopt;
  const std::uint32_t jump_count = in.u32();
  AgeClock::State clock{read_clock_value(in)};
  while (in.ok() && clock.jumps.size() < jump_count)
    clock.jumps.push_back({read_clock_value(in), read_clock_value(in), read_clock_value(in, 0), in.i64() != 0});
  while (in.ok() && in.remaining() > 0) {
    clock.corrections.push_back({read_clock_value(in), read_clock_value(in), read_clock_value(in)});
    if (in.i64() != 0) in.fail();
  }
  if (!in.ok() || time_without_gaps_ms(clock) != written_ms) return std::nullopt;
  return clock;
}

}  // namespace

Result<CleanerState> CleanerState::decode(ByteView bytes) {
  if (bytes.size() < kCleanerStateFixedBytes) return make_error_code(StorageErrc::corrupt);
  protocol::Reader in(bytes);
  if (in.u32() != protocol::crc32c(bytes.subspan(kCleanerStateCrcBytes)) || in.u8() != kCleanerStateVersion) in.fail();
  const auto reason = static_cast<HoldReason>(in.u8());
  const std::int64_t written_ms = read_clock_value(in);
  CleanerState state{.clock = {written_ms}};
  Hold listed{.elapsed_ms = read_clock_value(in, 0)};
  while (in.ok() && in.remaining() > 0) {
    if (const TopicId topic = in.uuid(); !topic.unset()) {
      listed.topics.insert(topic);
    } else if (auto section = read_clock_section(bytes.last(in.remaining()), written_ms)) {
      state.clock = *std::move(section);
      break;
    }
  }
  if (!in.ok() || reason > HoldReason::kUnmeasuredGap) return make_error_code(StorageErrc::corrupt);
  if (reason == HoldReason::kUnmeasuredGap)
    state.clock.jumps = {{-kClockValueMsMax / 2, written_ms, listed.elapsed_ms, true}};
  if (reason == HoldReason::kUpgrade) state.hold = std::move(listed);
  return state;
}

protocol::Bytes CleanerState::encode() const {
  const std::size_t entries = clock.jumps.size() + clock.corrections.size();
  const std::size_t section_bytes = entries > 0 ? kClockHeaderBytes + entries * kClockEntryBytes : 0;
  const std::size_t ids = (hold ? hold->topics.size() : 0) + (entries > 0 ? 1 : 0);
  protocol::Bytes bytes(kCleanerStateFixedBytes + ids * sizeof(TopicId) + section_bytes);
  const MutableBytes body = MutableBytes(bytes).subspan(kCleanerStateCrcBytes);
  protocol::Writer out(body);
  out.u8(kCleanerStateVersion);
  out.u8(static_cast<std::uint8_t>(hold ? HoldReason::kUpgrade : HoldReason::kNone));
  out.i64(time_without_gaps_ms(clock));
  out.i64(hold ? hold->elapsed_ms : 0);
  if (hold) {
    for (const TopicId& topic : hold->topics) out.uuid(topic);
  }
  if (entries > 0) {
    out.uuid({});
    write_clock_section(clock, body.last(section_bytes));
  }
  protocol::Writer(bytes).u32(protocol::crc32c(body));
  return bytes;
}

Result<CleanerState> CleanerState::load(FileSystem& files) {
  TRY(const std::unique_ptr<File> file, files.open(kCleanerStatePath, {}));
  TRY(const std::uint64_t size, file->size());
  if (size > kCleanerStateBytesMax) return make_error_code(StorageErrc::corrupt);
  protocol::Bytes bytes(size);
  TRY_DO(file->read(0, bytes));
  return decode(bytes);
}

// The file's own block needs no free space. If a crash tears it, the next start begins a hold, which deletes nothing.
Result<void> CleanerState::save(FileSystem& files) const {
  const protocol::Bytes bytes = encode();
  const Result<void> replaced = replace_whole_file(files, kCleanerStatePath, bytes);
  return is_disk_full(replaced) ? write_whole_file(files, kCleanerStatePath, bytes, FileSync::kContent) : replaced;
}

AgeClock load_age_clock(FileSystem& files, const protocol::Clock& clock) {
  Result<CleanerState> saved = CleanerState::load(files);
  if (saved.has_error()) return AgeClock(clock.wall_now(), clock.now());
  return {std::move(saved->clock), clock.wall_now(), clock.now()};
}

}  // namespace braid::storage
