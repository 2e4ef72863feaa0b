#include "storage/relocation/relocated_files.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/base/hex.h"
#include "storage/errors.h"
#include "storage/segment/readable_offset.h"
#include "storage/segment/shrink_log.h"

namespace braid::storage {
namespace {

std::optional<PartitionKey> parse_relocated_directory(const std::string& name) {
  constexpr std::size_t kIdDigits = 32;
  if (name.size() <= kIdDigits + 1) return std::nullopt;
  PartitionKey key;
  for (std::size_t i = 0; i < key.topic.bytes.size(); ++i)
    std::from_chars(&name[2 * i], &name[2 * i + 2], key.topic.bytes[i], 16);
  std::from_chars(&name[kIdDigits + 1], name.data() + name.size(), key.queue.value);
  return relocated_directory(key).ends_with("/" + name) ? std::optional(key) : std::nullopt;
}

Result<std::vector<DirectoryEntry>> list_if_present(FileSystem& files, std::string_view directory) {
  auto entries = files.list(directory);
  if (entries.has_error() && is_missing(entries.error())) return std::vector<DirectoryEntry>{};
  return entries;
}

/// Of a file named "<base offset>.<generation>.<suffix>"; 0 for any other name.
std::uint32_t generation_of(const std::string& name) {
  std::uint32_t generation = 0;
  if (const std::size_t dot = name.find('.'); dot != std::string::npos)
    std::from_chars(name.data() + dot + 1, name.data() + name.size(), generation);
  return generation;
}

/// Whether a catalog entry that is lost may have replaced one of the `missing` segments with the file of this name.
/// Compaction continues beside a missing segment, but writes no file that begins within it.
bool may_replace_missing(const std::string& name, std::span<const RelocatedSegment> listed,
                         std::span<const RelocatedSegment> missing) {
  if (missing.empty()) return false;
  Offset base;
  std::from_chars(name.data(), name.data() + name.size(), base.value);
  if (base < listed.front().info.base) return false;
  const std::uint32_t generation = generation_of(name);
  return generation > std::ranges::max(listed, {}, &RelocatedSegment::generation).generation ||
         std::ranges::any_of(missing, [&](const RelocatedSegment& segment) {
           return generation > segment.generation && segment.info.base <= base && base < segment.info.end;
         });
}

}  // namespace

std::string relocated_directory(const PartitionKey& key) {
  return std::string(kRelocatedDirectory) + "/" + protocol::to_hex(std::as_bytes(std::span(key.topic.bytes))) + "-" +
         std::to_string(key.queue.value);
}

std::string relocated_stem(const PartitionKey& key, const RelocatedSegment& segment) {
  return segment_stem(relocated_directory(key), segment.info.base) + "." + std::to_string(segment.generation);
}

PathSet RelocatedFiles::paths_to_sync(const PartitionKey& key, std::span<const RelocatedSegment> segments) {
  PathSet paths;
  for (const RelocatedSegment& segment : segments) {
    const std::string stem = relocated_stem(key, segment);
    paths.insert(stem + kLogSuffix);
    for (const auto& [suffix, entries] : {std::pair(kOffsetIndexSuffix, segment.info.offset_entries),
                                          std::pair(kTimeIndexSuffix, segment.info.time_entries)}) {
      if (entries > 0) {
        paths.insert(stem + suffix);
      } else {
        files_.forget(stem + suffix);
      }
    }
  }
  return paths;
}

Result<std::set<PartitionKey>> RelocatedFiles::list_partitions() {
  TRY(const std::vector<DirectoryEntry> entries, list_if_present(files_, kRelocatedDirectory));
  std::set<PartitionKey> keys;
  for (const DirectoryEntry& entry : entries)
    if (const auto key = parse_relocated_directory(entry.name)) keys.insert(*key);
  return keys;
}

std::shared_ptr<Segment> RelocatedFiles::reader_of(const std::string& stem, const SegmentInfo& info) {
  const std::lock_guard lock(mutex_);
  if (readers_.size() >= kRelocatedReadersMax) readers_.clear();
  std::shared_ptr<Segment>& reader = readers_[stem];
  if (reader == nullptr || reader->info() != info) reader = std::make_shared<Segment>(cache_, stem, info);
  return reader;
}

Result<ReadBatches> RelocatedFiles::read(const PartitionKey& key, const RelocatedSegment& segment,
                                         const ReadRequest& request, MappingCache* mappings) {
  if (request.from >= request.end) return ReadBatches{};
  const std::shared_ptr<Segment> reader = reader_of(relocated_stem(key, segment), segment.info);
  TRY(ReadBatches found, read_segments({&reader, 1}, request, mappings));
  if (!found.batches.empty() || !request.timestamp_min) return found;
  // No batch here is late enough. The last one tells the caller where to continue.
  return read_segments({&reader, 1}, {Offset{segment.info.end.value - 1}, request.end, request.bytes_max});
}

FilePosition RelocatedFiles::find_damage(const PartitionKey& key, const RelocatedSegment& segment,
                                         const ReadRequest& request) {
  const std::shared_ptr<Segment> reader = reader_of(relocated_stem(key, segment), segment.info);
  return {reader->log_path(), reader->find_damage(request)};
}

Offset RelocatedFiles::find_readable(const PartitionKey& key, std::span<const RelocatedSegment> segments,
                                     Offset damaged) {
  for (const RelocatedSegment& segment : segments) {
    if (segment.info.end <= damaged) continue;
    if (const auto found = find_readable_in(reader_of(relocated_stem(key, segment), segment.info), damaged))
      return *found;
  }
  return segments.back().info.end;
}

bool RelocatedFiles::lacks_bytes(const PartitionKey& key, const RelocatedSegment& segment) {
  const std::string stem = relocated_stem(key, segment);
  const auto file = files_.open(stem + kLogSuffix, {});
  const Result<std::uint64_t> size = file.has_value() ? (*file)->size() : file.error();
  // Whoever uses the file next reports any other error.
  if (size.has_value() ? std::cmp_greater_equal(*size, segment.info.bytes) : !is_missing(size.error())) return false;
  decltype(readers_)::node_type closed;  // its descriptor would hide the loss until the next restart
  const std::lock_guard lock(mutex_);
  closed = readers_.extract(stem);
  return true;
}

bool RelocatedFiles::is_lost(const PartitionKey& key, const RelocatedSegment& segment) {
  if (!lacks_bytes(key, segment)) return false;
  const std::lock_guard lock(mutex_);
  lost_[key] = Offset{segment.info.end.value - 1};
  return true;
}

std::map<PartitionKey, Offset> RelocatedFiles::take_lost() {
  const std::lock_guard lock(mutex_);
  return std::exchange(lost_, {});
}

Result<SegmentInfo> RelocatedFiles::prefix(const PartitionKey& key, const RelocatedSegment& segment, Offset end) {
  const std::string stem = relocated_stem(key, segment);
  const Result<SegmentInfo> kept = reader_of(stem, segment.info)->prefix(end);
  if (kept.has_error()) return is_missing(kept.error()) ? make_error_code(StorageErrc::corrupt) : kept.error();
  const std::lock_guard lock(mutex_);
  readers_.erase(stem);  // it remembers a position beyond the prefix
  shortened_.insert(stem);
  return *kept;
}

Result<void> RelocatedFiles::shrink(const PartitionKey& key, const RelocatedSegment& segment) {
  const std::string stem = relocated_stem(key, segment);
  TRY(const std::unique_ptr<File> file, files_.open(stem + kLogSuffix, {.mode = OpenMode::kWrite}));
  TRY(const std::uint64_t size, file->size());
  const auto committed = static_cast<std::uint64_t>(segment.info.bytes);
  if (size <= committed) return protocol::ok();
  decltype(readers_)::node_type closed;  // outside the lock, as in remove_unlisted()
  std::unique_lock lock(mutex_);
  const DroppedBytes dropped = shortened_.contains(stem) ? DroppedBytes::kSent : DroppedBytes::kMaybeSent;
  lock.unlock();
  TRY_DO(shrink_log(files_, stem + kLogSuffix, committed, dropped));
  lock.lock();
  shortened_.erase(stem);
  closed = readers_.extract(stem);
  return protocol::ok();
}

Result<std::vector<Offset>> RelocatedFiles::remove_unlisted(const PartitionKey& key,
                                                            std::span<const RelocatedSegment> listed) {
  const std::string directory = relocated_directory(key);
  TRY(const std::vector<DirectoryEntry> entries, list_if_present(files_, directory));
  std::set<std::string> stems;
  std::vector<Offset> lost;
  std::vector<RelocatedSegment> missing;
  for (const RelocatedSegment& segment : listed) {
    const std::string stem = relocated_stem(key, segment);
    stems.insert(stem);
    if (std::ranges::binary_search(entries, stem.substr(directory.size() + 1) + kLogSuffix, {}, &DirectoryEntry::name))
      continue;
    missing.push_back(segment);
    if (lacks_bytes(key, segment)) lost.push_back(segment.info.base);
  }
  for (const DirectoryEntry& entry : entries) {
    const std::string path = directory + "/" + entry.name;
    const std::string stem = path.substr(0, path.rfind('.'));
    if (stems.contains(stem) || may_replace_missing(entry.name, listed, missing)) continue;
    TRY_DO(remove_tree(files_, path));
    decltype(readers_)::node_type closed;  // outside the lock: the last close of a deleted file frees its blocks
    const std::lock_guard lock(mutex_);
    closed = readers_.extract(stem);
    shortened_.erase(stem);
  }
  if (listed.empty()) {
    TRY_DO(remove_tree(files_, directory));
  } else if (lacks_bytes(key, listed.back())) {
    lost.push_back(Offset{listed.back().info.end.value - 1});
  } else {
    TRY_DO(shrink(key, listed.back()));
  }
  return lost;
}

}  // namespace braid::storage
