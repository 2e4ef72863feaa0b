#include "storage/commitlog/write/log_appender.h"

#include <algorithm>
#include <array>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::storage {

using protocol::check;

Result<Reservation> LogAppender::reserve(std::int64_t bytes, Purpose purpose) {
  if (progress_.failed()) return make_error_code(StorageErrc::failed);
  if (progress_.waits_for_space()) return make_error_code(StorageErrc::disk_full);
  room_.written(progress_.written());
  return room_.reserve(bytes, purpose);
}

EntryHeader LogAppender::append_control(EntryHeader header, ByteView payload) {
  header.payload_crc = protocol::crc32c(payload);
  place(header, payload.size());
  tail_.append(encode(header, options_.seed));
  tail_.append(payload);
  finish(header, false);
  progress_.want_sync();
  return header;
}

EntryHeader LogAppender::append_batch(EntryHeader header, ByteView batch, bool wants_sync, const BatchLoan* loan) {
  place(header, batch.size());
  tail_.append(encode(header, options_.seed));
  std::array<std::byte, protocol::kBatchHeaderBytes> begin;
  std::ranges::copy(batch.first(begin.size()), begin.begin());
  protocol::stamp(begin, header.base.value, header.epoch.value);
  tail_.append(begin);
  tail_.append(batch.subspan(begin.size()), loan);
  finish(header, wants_sync);
  return header;
}

EntryHeader LogAppender::roll(std::int64_t append_time) {
  files_.note_early_end(tail_.end());
  files_.note_rolled(options_.geometry.file_of(tail_.end()));
  close_file_early();
  EntryHeader mark;
  mark.type = EntryType::kSyncMark;
  mark.append_time = append_time;
  return append_control(mark, {});
}

void LogAppender::place(EntryHeader& header, std::size_t payload_bytes) {
  const std::int64_t payload = static_cast<std::int64_t>(payload_bytes);
  const std::int64_t size = entry_size(payload);
  if (room_.passes_early_end(options_.geometry.entry_after(tail_.end()), size)) close_file_early();
  check(tail_.make_room(size + kEntryHeaderBytes, progress_.written()).has_value(),
        "there is memory for what was reserved");
  LogPosition at = options_.geometry.entry_after(tail_.end());
  if (!options_.geometry.fits(at, size)) {
    close_file(at);
    at = options_.geometry.entry_after(tail_.end());
  }
  header.size_bytes = static_cast<std::int32_t>(size);
  header.padding_bytes = static_cast<std::uint8_t>(size - kEntryHeaderBytes - payload);
  header.position = at;
  header.incarnation = options_.incarnation;
  if (options_.geometry.place_in_file(at) == kSuperblockBytes)
    files_.note_created(options_.geometry.file_of(at), header.append_time);
}

void LogAppender::close_file_early() {
  check(tail_.make_room(kEntryHeaderBytes, progress_.written()).has_value(), "there is memory for a filler");
  close_file(options_.geometry.entry_after(tail_.end()));
}

void LogAppender::close_file(LogPosition at) {
  EntryHeader filler;
  filler.type = EntryType::kFiller;
  filler.position = at;
  filler.incarnation = options_.incarnation;
  filler.size_bytes = static_cast<std::int32_t>(options_.geometry.next_file(at).value - at.value);
  tail_.append(encode(filler, options_.seed));
  tail_.end_file();
  files_.note_closed(at);
}

void LogAppender::finish(const EntryHeader& header, bool wants_sync) {
  constexpr std::array<std::byte, kEntryAlignmentBytes> kZeros{};
  tail_.append(ByteView(kZeros).first(header.padding_bytes));
  room_.appended(tail_.end());
  progress_.publish(tail_.end(), wants_sync);
}

}  // namespace braid::storage
