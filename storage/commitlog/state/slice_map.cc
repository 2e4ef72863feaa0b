#include "storage/commitlog/state/slice_map.h"

#include <memory>
#include <string_view>

#include "protocol/base/crc32c.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/commitlog/state/slice_digest.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

constexpr std::string_view kSliceMapPrefix = "slices-";
constexpr std::int64_t kSliceBytesMax = std::int64_t{1} << 40;  // the largest commitlog.file.bytes
constexpr std::size_t kMappedSliceBytes = 16 + 4 + kEncodedSliceBytes;

bool is_log_file_deleted(FileSystem& files, LogPosition file) {
  const auto opened = files.open(log_file_path(file), {});
  return opened.has_error() && is_missing(opened.error());
}

}  // namespace

void encode_slice(const Slice& slice, protocol::Writer& out) {
  out.i64(slice.bytes);
  out.i32(slice.entries);
  out.i64(slice.first.value);
  out.i64(slice.last.value);
  out.i64(slice.timestamp_max);
}

Slice decode_slice(LogPosition file, protocol::Reader& in) {
  Slice slice{.file = file};
  slice.bytes = in.i64();
  slice.entries = in.i32();
  slice.first.value = in.i64();
  slice.last.value = in.i64();
  slice.timestamp_max = in.i64();
  if (slice.bytes < 0 || slice.bytes > kSliceBytesMax || slice.first.value < 0) in.fail();
  return slice;
}

std::string slice_map_path(LogPosition file) {
  const std::string log_path = log_file_path(file);
  return "checkpoint/" + std::string(kSliceMapPrefix) + log_path.substr(log_path.find('/') + 1);
}

protocol::Bytes encode_slice_map(const ShardState& state, LogPosition file) {
  protocol::Bytes bytes;
  for (const auto& [id, partition] : state.partitions()) {
    const std::optional<Slice> slice = partition.slices.in(file);
    if (!slice) continue;
    bytes.resize(bytes.size() + kMappedSliceBytes);
    protocol::Writer out(MutableBytes(bytes).last(kMappedSliceBytes));
    out.uuid(partition.identity->topic);
    out.i32(partition.identity->queue.value);
    encode_slice(*slice, out);
  }
  return bytes;
}

Result<void> store_slice_map(FileSystem& files, LogPosition file, ByteView bytes) {
  TRY(const std::unique_ptr<File> map, files.open(slice_map_path(file), {.mode = OpenMode::kCreate}));
  TRY_DO(map->write(0, bytes));
  TRY_DO(map->truncate(bytes.size()));
  TRY_DO(map->sync());
  return files.sync_directory("checkpoint");
}

Result<std::vector<MappedSlice>> load_slice_map(FileSystem& files, LogPosition file, std::uint32_t crc) {
  std::vector<MappedSlice> slices;
  const auto map = files.open(slice_map_path(file), {});
  if (map.has_error() && is_missing(map.error()) && is_log_file_deleted(files, file)) return slices;
  if (map.has_error()) return map.error();
  TRY(const std::uint64_t size, (*map)->size());
  if (size > kCheckpointBytesMax) return make_error_code(StorageErrc::corrupt);
  protocol::Bytes bytes(size);
  TRY(const std::size_t read, (*map)->read(0, bytes));
  if (read != size || protocol::crc32c(bytes) != crc) return make_error_code(StorageErrc::corrupt);
  slices.reserve(size / kMappedSliceBytes);
  protocol::Reader in(bytes);
  while (in.ok() && in.remaining() > 0) slices.push_back({in.uuid(), QueueId{in.i32()}, decode_slice(file, in)});
  if (!in.ok()) return make_error_code(StorageErrc::corrupt);
  return slices;
}

Result<void> remove_orphaned_slice_maps(FileSystem& files, const ShardState& state) {
  TRY(const std::vector<DirectoryEntry> entries, files.list("checkpoint"));
  for (const DirectoryEntry& entry : entries) {
    if (const auto group = slice_digest_group(entry.name); group && !state.digests().contains(*group))
      TRY_DO(files.remove_file(slice_digest_path(*group)));
    if ("checkpoint/" + entry.name == kPartialCheckpointPath) TRY_DO(files.remove_file(kPartialCheckpointPath));
    if (!entry.name.starts_with(kSliceMapPrefix)) continue;
    const auto file = log_file_position(std::string_view(entry.name).substr(kSliceMapPrefix.size()));
    if (file && !state.files().contains(*file) && is_log_file_deleted(files, *file))
      TRY_DO(files.remove_file(slice_map_path(*file)));
  }
  return protocol::ok();
}

}  // namespace braid::storage
