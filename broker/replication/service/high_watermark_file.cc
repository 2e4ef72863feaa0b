#include "broker/replication/service/high_watermark_file.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>

#include "broker/replication/service/limits.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

constexpr std::uint8_t kHighWatermarkVersion = 1;
constexpr std::size_t kHighWatermarkCrcBytes = 4;
constexpr std::size_t kHighWatermarkEntryBytes = 16 + 4 + 8 + 4;

}  // namespace

storage::Offset SavedHighWatermark::within(const storage::PartitionView& log) const {
  const auto found = std::ranges::find(log.epochs, epoch, &storage::EpochStart::epoch);
  if (found == log.epochs.end()) return log.start;
  const storage::Offset epoch_end = std::next(found) == log.epochs.end() ? log.end : std::next(found)->start;
  return std::max(log.start, std::min(offset, epoch_end));
}

protocol::Result<std::vector<SavedHighWatermark>> load_high_watermarks(storage::FileSystem& files) {
  std::vector<SavedHighWatermark> all;
  const auto file = files.open(kHighWatermarkPath, {});
  if (file.has_error() && storage::is_missing(file.error())) return all;
  if (file.has_error()) return file.error();
  TRY(const std::uint64_t size, (*file)->size());
  const auto corrupt = make_error_code(storage::StorageErrc::corrupt);
  if (size <= kHighWatermarkCrcBytes || size > kHighWatermarkFileBytesMax) return corrupt;
  protocol::Bytes bytes(size);
  TRY_DO((*file)->read(0, bytes));
  protocol::Reader in(bytes);
  if (in.u32() != protocol::crc32c(protocol::ByteView(bytes).subspan(kHighWatermarkCrcBytes)) ||
      in.u8() != kHighWatermarkVersion || in.remaining() % kHighWatermarkEntryBytes != 0)
    return corrupt;
  while (in.remaining() > 0)
    all.push_back({{in.uuid(), in.i32()}, storage::Offset{in.i64()}, storage::LeaderEpoch{in.i32()}});
  return all;
}

protocol::Result<void> save_high_watermarks(storage::FileSystem& files, std::span<const SavedHighWatermark> all) {
  protocol::Bytes bytes(kHighWatermarkCrcBytes + 1 + all.size() * kHighWatermarkEntryBytes);
  const protocol::MutableBytes body = protocol::MutableBytes(bytes).subspan(kHighWatermarkCrcBytes);
  protocol::Writer out(body);
  out.u8(kHighWatermarkVersion);
  for (const SavedHighWatermark& each : all) {
    out.uuid(each.key.topic);
    out.i32(each.key.index);
    out.i64(each.offset.value);
    out.i32(each.epoch.value);
  }
  protocol::Writer(bytes).u32(protocol::crc32c(body));

  return storage::replace_whole_file(files, kHighWatermarkPath, bytes);
}

}  // namespace braid::broker
