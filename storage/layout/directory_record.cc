#include "storage/layout/directory_record.h"

#include <memory>
#include <string>
#include <vector>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/commitlog/format/identity.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"
#include "storage/layout/limits.h"

namespace braid::storage {
namespace {

constexpr std::uint32_t kDirectoryRecordMagic = 0x42524452;  // "BRDR"
constexpr std::uint32_t kDirectoryRecordVersion = 1;
constexpr std::size_t kDirectoryRecordCoveredFrom = 8;
constexpr std::size_t kDirectoryRecordFixedBytes = 52;
constexpr std::size_t kRecordedDirectoryBytes = 20;  // without its path
constexpr std::size_t kRecordedPartitionBytes = 22;
/// The space that is reserved beyond the record's size holds about 3,000 new partitions or moves.
constexpr std::size_t kDirectoryRecordGrowthBytes = std::size_t{64} << 10;

std::string next_record_path() { return std::string(kDirectoryRecordPath) + ".tmp"; }

std::size_t directory_record_bytes(const DirectoryRecord& record) {
  std::size_t size =
      kDirectoryRecordFixedBytes + (record.partitions.size() + record.moves.size()) * kRecordedPartitionBytes;
  for (const auto& [id, path] : record.paths) size += kRecordedDirectoryBytes + path.size();
  return size;
}

/// The newest intact slot of the identity, in either layout.
std::optional<StoredIdentity> find_identity(FileSystem& files) {
  for (const std::uint32_t layout : {kCommitLogLayoutId, kPartitionLayoutId}) {
    const auto slots = read_identity(files, layout);
    if (slots.has_error()) continue;
    const auto& [first, second] = *slots;
    return !first || (second && second->sequence > first->sequence) ? second : first;
  }
  return std::nullopt;
}

bool is_multi_directory_format(std::uint32_t version) {
  return version == kMultiDirectoryFormatVersion || version == kTieredMultiDirectoryFormatVersion;
}

/// The version keeps what it says already.
Result<void> raise_directory_format(FileSystem& files, bool is_one_of_several, bool is_tiered) {
  std::optional<StoredIdentity> stored = find_identity(files);
  if (!stored) return make_error_code(StorageErrc::no_identity);
  const std::uint32_t before = stored->identity.version;
  std::uint32_t version = kMultiDirectoryFormatVersion;
  if (is_tiered || before >= kTieredFormatVersion)
    version = is_one_of_several || is_multi_directory_format(before) ? kTieredMultiDirectoryFormatVersion
                                                                     : kTieredFormatVersion;
  if (version == before) return protocol::ok();
  stored->identity.version = version;
  return store_identity(files, stored->identity, stored->sequence + 1);
}

}  // namespace

protocol::Bytes encode_directory_record(const DirectoryRecord& record) {
  const std::size_t entries = record.partitions.size() + record.moves.size();
  protocol::Bytes bytes(directory_record_bytes(record));
  const MutableBytes covered = MutableBytes(bytes).subspan(kDirectoryRecordCoveredFrom);
  protocol::Writer out(covered);
  out.u32(kDirectoryRecordVersion);
  out.uuid(record.self);
  out.uuid(record.metadata);
  out.u32(static_cast<std::uint32_t>(record.paths.size()));
  std::map<DirectoryId, std::int16_t> numbers;
  for (const auto& [id, path] : record.paths) {
    numbers.emplace(id, static_cast<std::int16_t>(numbers.size()));
    out.uuid(id);
    out.u32(static_cast<std::uint32_t>(path.size()));
    out.bytes(protocol::as_bytes(path));
  }
  out.u32(static_cast<std::uint32_t>(entries));
  // A move is a second entry for its partition, which releases that do not resume moves ignore.
  for (const auto* const list : {&record.partitions, &record.moves}) {
    for (const auto& [name, directory] : *list) {
      out.uuid(name.first);
      out.i32(name.second);
      out.i16(numbers.at(directory));
    }
  }
  protocol::Writer head(bytes);
  head.u32(kDirectoryRecordMagic);
  head.u32(protocol::crc32c(covered));
  return bytes;
}

Result<DirectoryRecord> decode_directory_record(ByteView bytes) {
  const auto corrupt = make_error_code(StorageErrc::corrupt);
  protocol::Reader in(bytes);
  if (bytes.size() < kDirectoryRecordFixedBytes || in.u32() != kDirectoryRecordMagic ||
      in.u32() != protocol::crc32c(bytes.subspan(kDirectoryRecordCoveredFrom)))
    return corrupt;
  if (in.u32() != kDirectoryRecordVersion) return make_error_code(StorageErrc::foreign);
  DirectoryRecord record{.self = in.uuid(), .metadata = in.uuid()};
  std::vector<DirectoryId> ids;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    ids.push_back(in.uuid());
    record.paths[ids.back()] = protocol::as_text(in.bytes(in.u32()));
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const DirectoryRecord::PartitionName name{in.uuid(), in.i32()};
    const auto number = static_cast<std::size_t>(in.i16());
    if (number >= ids.size()) return corrupt;
    if (!record.partitions.emplace(name, ids[number]).second) record.moves.emplace(name, ids[number]);
  }
  if (!in.ok() || in.remaining() != 0) return corrupt;
  return record;
}

Result<std::optional<DirectoryRecord>> load_directory_record(FileSystem& files) {
  const auto file = files.open(kDirectoryRecordPath, {});
  if (file.has_error()) {
    if (!is_missing(file.error())) return file.error();
    const std::optional<StoredIdentity> stored = find_identity(files);
    if (stored && is_multi_directory_format(stored->identity.version)) return make_error_code(StorageErrc::corrupt);
    return std::optional<DirectoryRecord>();
  }
  TRY(const std::uint64_t size, (*file)->size());
  if (size > kDirectoryRecordBytesMax) return make_error_code(StorageErrc::corrupt);
  protocol::Bytes bytes(size);
  TRY_DO((*file)->read(0, bytes));
  TRY(DirectoryRecord record, decode_directory_record(bytes));
  return std::optional(std::move(record));
}

Result<void> save_directory_record(FileSystem& files, const DirectoryRecord& record) {
  const protocol::Bytes bytes = encode_directory_record(record);
  const std::string temporary = next_record_path();
  TRY_DO(write_whole_file(files, temporary, bytes, FileSync::kContent));
  // Unlike an error above, an error from here on may leave either record on the disk, so it is reported as `failed`.
  const Result<void> renamed = files.rename(temporary, kDirectoryRecordPath);
  if (is_disk_full(renamed)) return renamed;
  if (renamed.has_error() || files.sync_directory("").has_error()) return make_error_code(StorageErrc::failed);
  // The old record has just freed its blocks. If they are gone already, the next save reports the full disk.
  if (record.holds_metadata()) static_cast<void>(reserve_directory_record(files, record, 0));
  return protocol::ok();
}

Result<void> reserve_directory_record(FileSystem& files, const DirectoryRecord& record, std::size_t added_partitions) {
  const std::size_t needed = directory_record_bytes(record) + added_partitions * kRecordedPartitionBytes;
  TRY(const std::unique_ptr<File> file, files.open(next_record_path(), {.mode = OpenMode::kCreate}));
  for (std::size_t growth = kDirectoryRecordGrowthBytes;; growth /= 4) {
    const Result<void> occupied = occupy_space(*file, needed + growth);
    if (growth == 0 || !is_disk_full(occupied)) return occupied;
  }
}

Result<void> raise_to_multi_directory_format(FileSystem& files) { return raise_directory_format(files, true, false); }

bool has_tiered_format(FileSystem& files) {
  const std::optional<StoredIdentity> stored = find_identity(files);
  return stored && stored->identity.version >= kTieredFormatVersion;
}

Result<void> raise_to_tiered_format(FileSystem& files) { return raise_directory_format(files, false, true); }

}  // namespace braid::storage
