#include "storage/consumequeue/consume_queue_files.h"

#include <algorithm>
#include <array>
#include <boost/system/errc.hpp>
#include <cerrno>
#include <cstring>
#include <utility>
#include <vector>

#include "protocol/base/check.h"
#include "storage/consumequeue/limits.h"
#include "storage/consumequeue/queue_times_format.h"
#include "storage/env/resource_shortage.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

using protocol::check;

constexpr std::int64_t kFilePages = kQueueFileUnits / kQueuePageUnits;
constexpr std::uint64_t kQueueBlockBytes = 4096;
constexpr std::size_t kBufferUnits = kQueueBufferBytes / kQueueUnitBytes;

using UnitBuffer = std::array<std::byte, kUnitsReadAtOnceMax * kQueueUnitBytes>;

/// How many units probably cover `bytes` of batches.
std::int64_t units_for(std::size_t bytes, std::int64_t record_bytes) {
  const std::size_t units = bytes / static_cast<std::size_t>(std::max<std::int64_t>(record_bytes, 1));
  const auto bounded = static_cast<std::int64_t>(std::min<std::size_t>(units, kUnitsReadAtOnceMax));
  return bounded + bounded / 8 + kUnitsReadExtra;
}

std::string suffix_of(const QueueName& name) { return std::string(name.is_staged ? kStagedSuffix : ""); }

std::int64_t page_of(Offset offset) { return offset.value / kQueuePageUnits; }
Offset page_begin(std::int64_t page) { return Offset{page * kQueuePageUnits}; }
Offset file_end(std::int64_t file_number) { return Offset{(file_number + 1) * kQueueFileUnits}; }

std::span<std::byte, kQueueTimeBytes> time_slot(MutableBytes times, std::int64_t index) {
  return times.subspan(static_cast<std::size_t>(index) * kQueueTimeBytes).first<kQueueTimeBytes>();
}

/// Greatest timestamp of the units of one page that are written now or were before; all of them are among these.
std::int64_t page_timestamp(const QueueWrite& units, std::int64_t page) {
  const Offset begin = page_begin(page);
  const Offset end = page_begin(page + 1);
  std::int64_t greatest = begin < units.first ? units.page_timestamp : kNoTimestamp;
  // The last run that begins at or before the page, then all that begin inside it.
  auto run = std::ranges::upper_bound(units.runs, begin, {}, &QueueRun::first);
  if (run != units.runs.begin()) --run;
  for (; run != units.runs.end() && run->first < end; ++run) greatest = std::max(greatest, run->timestamp_max);
  return greatest;
}

/// Puts filler where the file does not reach up to `at` yet: the queue begins there.
Result<void> fill_up(File& file, std::uint64_t at, MutableBytes buffer, bool omits_filler) {
  TRY(const std::uint64_t size, file.size());
  std::uint64_t from = size - size % kQueueUnitBytes;
  if (from >= at) return protocol::ok();
  if (omits_filler) from = at - kQueueUnitBytes;
  for (std::size_t i = 0; i < kBufferUnits; ++i)
    encode(kFillerUnit, buffer.subspan(i * kQueueUnitBytes).first<kQueueUnitBytes>());
  while (from < at) {
    const std::size_t bytes = static_cast<std::size_t>(std::min<std::uint64_t>(at - from, buffer.size()));
    TRY_DO(file.write(from, buffer.first(bytes)));
    from += bytes;
  }
  return protocol::ok();
}

protocol::Bytes encode_unit_file(const QueueWrite& units) {
  const auto filler_bytes = static_cast<std::size_t>(place_of(units.first.value).at_bytes);
  protocol::Bytes bytes(filler_bytes + static_cast<std::size_t>(units.end.value - units.first.value) * kQueueUnitBytes);
  for (std::size_t at = 0; at < filler_bytes; at += kQueueUnitBytes)
    encode(kFillerUnit, MutableBytes(bytes).subspan(at).first<kQueueUnitBytes>());
  RunEncoder(units).encode(MutableBytes(bytes).subspan(filler_bytes));
  return bytes;
}

/// Writes from the first byte that differs.
Result<void> update_content(File& file, ByteView content) {
  protocol::Bytes stored(content.size() + 1);
  TRY(const std::size_t read, file.read(0, stored));
  if (read > content.size()) TRY_DO(file.truncate(content.size()));
  const auto same =
      static_cast<std::size_t>(std::ranges::mismatch(content, ByteView(stored).first(read)).in1 - content.begin());
  return same == content.size() ? protocol::ok() : file.write(same, content.subspan(same));
}

}  // namespace

ConsumeQueueFiles::ConsumeQueueFiles(FileSystem& files, OpenFiles& open_files, std::string directory)
    : untracked_(files),
      files_(files),
      open_files_(open_files),
      directory_(std::move(directory)),
      topics_(files_, directory_),
      compact_(files_, open_files, directory_),
      buffer_(kBufferUnits * kQueueUnitBytes) {}

Result<void> ConsumeQueueFiles::write(const QueueName& name, const QueueWrite& units) {
  check(units.first < units.end && units.end.value <= kQueueOffsetEnd, "there are units to write");
  TRY_DO(own_directory(name));
  if (name.format == QueueFormat::kCompact) return compact_.write(name, units);
  RunEncoder encoder(units);
  for (Offset first = units.first; first < units.end;) {
    const Offset end = std::min(units.end, file_end(place_of(first.value).file_number));
    TRY_DO(write_in_one_file(name, first, end, encoder, units.omits_filler));
    first = end;
  }
  return write_times(name, units);
}

Result<void> ConsumeQueueFiles::write_copy(const QueueName& name, const QueueWrite& units) {
  const std::int64_t file_number = place_of(units.first.value).file_number;
  check(units.first < units.end && units.end <= file_end(file_number), "a copy is one file");
  // A later write() must sync the directories that are made here. After remove_topic(), it syncs the id too.
  files_.distrust(queue_directory(name));
  TRY(const std::optional<TopicId> owner, topics_.id_of(name.topic));
  if (owner != name.topic_id) {
    TRY_DO(remove_topic(name.topic));
    TRY_DO(TopicDirectories(untracked_, directory_).make(name.topic, name.topic_id));
  }
  const bool is_compact = name.format == QueueFormat::kCompact;
  const std::string path = is_compact ? compact_.path(name, units.first) : unit_path(name, file_number);
  TRY(const std::unique_ptr<File> file, open_to_write(untracked_, name, path));
  return update_content(*file, is_compact ? CompactQueueFiles::encode_file(name, units) : encode_unit_file(units));
}

Result<void> ConsumeQueueFiles::clear_copy(const QueueName& name) {
  const auto entries = files_.list(queue_directory(name));
  if (entries.has_error()) return is_missing(entries.error()) ? protocol::ok() : entries.error();
  for (const DirectoryEntry& entry : *entries)
    if (!entry.name.ends_with(kStagedSuffix)) TRY_DO(remove_file(queue_directory(name) + "/" + entry.name));
  return protocol::ok();
}

Result<void> ConsumeQueueFiles::remove_copy(const QueueName& name) {
  TRY_DO(clear_copy(name));
  const auto entries = files_.list(queue_directory(name));
  if (entries.has_value() && entries->empty()) TRY_DO(files_.remove_directory(queue_directory(name)));
  const auto rest = files_.list(topics_.path(name.topic));
  if (rest.has_error()) return is_missing(rest.error()) ? protocol::ok() : rest.error();
  const bool has_queues =
      std::ranges::any_of(*rest, [](const DirectoryEntry& entry) { return entry.kind == FileKind::kDirectory; });
  return has_queues ? protocol::ok() : remove_topic(name.topic);
}

Result<void> ConsumeQueueFiles::write_tags(const QueueName& name, Offset first, std::span<const std::int64_t> hashes) {
  while (name.format == QueueFormat::kRocketMq && !hashes.empty()) {
    const UnitPlace place = place_of(first.value);
    const auto left_in_file = static_cast<std::size_t>(file_end(place.file_number).value - first.value);
    std::vector<QueueUnit> units(std::min({hashes.size(), kBufferUnits, left_in_file}));
    if (read(name, first, units).has_error()) return make_error_code(StorageErrc::corrupt);
    const MutableBytes bytes = MutableBytes(buffer_).first(units.size() * kQueueUnitBytes);
    for (std::size_t i = 0; i < units.size(); ++i) {
      units[i].tag_hash = hashes[i];
      encode(units[i], bytes.subspan(i * kQueueUnitBytes).first<kQueueUnitBytes>());
    }
    TRY(const std::unique_ptr<File> file, open_to_write(files_, name, unit_path(name, place.file_number)));
    TRY_DO(file->write(place.at_bytes, bytes));
    first.value += std::ssize(units);
    hashes = hashes.subspan(units.size());
  }
  return protocol::ok();
}

Result<ByteView> ConsumeQueueFiles::load_units(const QueueName& name, Offset from, std::int64_t count,
                                               MutableBytes buffer) {
  const UnitPlace place = place_of(from.value);
  count = std::min({count, kUnitsReadAtOnceMax, file_end(place.file_number).value - from.value});
  const auto file = open_files_.open_to_read(unit_path(name, place.file_number));
  if (file.has_error()) return is_missing(file.error()) ? make_error_code(StorageErrc::corrupt) : file.error();
  TRY(const std::size_t read,
      (*file)->read(place.at_bytes, buffer.first(static_cast<std::size_t>(count) * kQueueUnitBytes)));
  if (read < kQueueUnitBytes) return make_error_code(StorageErrc::corrupt);
  return ByteView(buffer.first(read - read % kQueueUnitBytes));
}

Result<void> ConsumeQueueFiles::read(const QueueName& name, Offset from, std::span<QueueUnit> into) {
  if (name.format == QueueFormat::kCompact) return read_compact(name, from, into);
  UnitBuffer buffer;
  while (!into.empty()) {
    TRY(ByteView bytes, load_units(name, from, std::ssize(into), buffer));
    for (; !bytes.empty(); bytes = bytes.subspan(kQueueUnitBytes), into = into.subspan(1), ++from.value) {
      into.front() = decode(bytes.first<kQueueUnitBytes>());
      if (kind_of(into.front()) != UnitKind::kEntry) return make_error_code(StorageErrc::corrupt);
    }
  }
  return protocol::ok();
}

Result<void> ConsumeQueueFiles::read_compact(const QueueName& name, Offset from, std::span<QueueUnit> into) {
  TRY_DO(compact_.for_each(name, from, Offset{from.value + std::ssize(into)}, [&](const CompactEntry& entry) {
    if (entry.size_bytes == 0) return false;
    const auto count = static_cast<std::size_t>(entry.end.value - entry.first.value);
    std::ranges::fill(into.first(count), QueueUnit{.position = entry.position.value, .size_bytes = entry.size_bytes});
    into = into.subspan(count);
    return true;
  }));
  return into.empty() ? protocol::ok() : make_error_code(StorageErrc::corrupt);
}

Result<void> ConsumeQueueFiles::scan(const QueueName& name, const QueueScan& range,
                                     const std::function<bool(const Extent&)>& visit) {
  if (name.format == QueueFormat::kRocketMq) return scan_units(name, range, visit);
  bool is_lost = false;
  TRY_DO(compact_.for_each(name, range.from, range.end, [&](const CompactEntry& entry) {
    is_lost = entry.size_bytes == 0;
    return !is_lost && visit({entry.position, entry.size_bytes});
  }));
  return is_lost ? make_error_code(StorageErrc::corrupt) : protocol::ok();
}

Result<void> ConsumeQueueFiles::scan_units(const QueueName& name, const QueueScan& range,
                                           const std::function<bool(const Extent&)>& visit) {
  constexpr std::size_t kLocatorBytes = 12;  // position and size
  UnitBuffer buffer;
  std::size_t seen_bytes = 0;
  std::int64_t count = units_for(range.bytes_wanted, kAssumedRecordBytes);
  std::int64_t count_max = kUnitsReadAtOnceMax;
  Extent last = {};
  for (Offset at = range.from; at < range.end;) {
    count = std::min({count, count_max, range.end.value - at.value});
    const Result<ByteView> loaded = load_units(name, at, count, buffer);
    if (loaded.has_error()) {
      const bool is_final =
          count == 1 || is_resource_shortage(loaded.error()) || loaded.error() == make_error_code(StorageErrc::corrupt);
      if (is_final) return loaded.error();
      count_max = count / 2;  // the units before an unreadable page are still served
      continue;
    }
    for (std::size_t byte = 0; byte < loaded->size(); byte += kQueueUnitBytes, ++at.value) {
      const std::byte* const bytes = loaded->data() + byte;
      if (byte > 0 && std::memcmp(bytes, bytes - kQueueUnitBytes, kLocatorBytes) == 0) continue;
      const QueueUnit unit = decode(loaded->subspan(byte).first<kQueueUnitBytes>());
      if (kind_of(unit) != UnitKind::kEntry) return make_error_code(StorageErrc::corrupt);
      const Extent extent{LogPosition{unit.position}, unit.size_bytes};
      if (extent == std::exchange(last, extent)) continue;
      if (!visit(extent)) return protocol::ok();
      seen_bytes += static_cast<std::size_t>(unit.size_bytes);
    }
    count = units_for(range.bytes_wanted - std::min(range.bytes_wanted, seen_bytes),
                      static_cast<std::int64_t>(seen_bytes) / std::max<std::int64_t>(1, at.value - range.from.value));
    count = std::max(count, (at.value - range.from.value) / 2);  // a batch may have any number of records
  }
  return protocol::ok();
}

Result<std::optional<Offset>> ConsumeQueueFiles::find_time_page(const QueueName& name, std::int64_t timestamp,
                                                                Offset from, Offset end) {
  if (from >= end) return std::nullopt;
  if (name.format == QueueFormat::kCompact) {
    std::optional<Offset> found;
    TRY_DO(compact_.for_each(name, from, end, [&](const CompactEntry& entry) {
      if (entry.timestamp_max >= timestamp || entry.size_bytes == 0) found = entry.first;
      return !found;
    }));
    return found;
  }
  std::array<std::byte, static_cast<std::size_t>(kFilePages) * kQueueTimeBytes> times;
  std::int64_t page = page_of(from);
  while (page_begin(page) < end) {
    const std::int64_t file_number = page / kFilePages;
    const auto file = open_files_.open_to_read(time_path(name, file_number));
    if (file.has_error() && !is_missing(file.error())) return file.error();
    std::ranges::fill(times, std::byte{0});
    if (file.has_value()) {
      const auto at = static_cast<std::size_t>(page % kFilePages) * kQueueTimeBytes;
      const auto wanted = static_cast<std::size_t>(page_of(end) + 1 - page) * kQueueTimeBytes;
      TRY_DO((*file)->read(at, MutableBytes(times).subspan(at, std::min(wanted, times.size() - at))));
    }
    for (; page / kFilePages == file_number && page_begin(page) < end; ++page) {
      const bool whole = page_begin(page + 1) <= end;
      if (!whole || decode_time(page_begin(page), time_slot(times, page % kFilePages)) >= timestamp)
        return std::max(from, page_begin(page));
    }
  }
  return std::nullopt;
}

Result<void> ConsumeQueueFiles::commit_staged(const QueueName& name) {
  if (name.format == QueueFormat::kCompact) return compact_.commit_staged(name);
  TRY(const std::vector<DirectoryEntry> entries, files_.list(queue_directory(name)));
  for (const DirectoryEntry& entry : entries) {
    const std::optional<std::int64_t> number = queue_file_number(without_staged_suffix(entry.name));
    if (!number || !entry.name.ends_with(kStagedSuffix)) continue;
    for (const std::string& staged : {time_path(name, *number), unit_path(name, *number)}) {
      const std::string_view current = without_staged_suffix(staged);
      const Result<void> renamed = files_.rename(staged, current);
      if (renamed.has_error() && !is_missing(renamed.error())) return renamed;  // without a whole page, no time index
      open_files_.forget(current);
    }
  }
  return protocol::ok();
}

Result<void> ConsumeQueueFiles::trim(const QueueName& name, Offset begin) {
  if (name.format == QueueFormat::kCompact) return compact_.trim(name, begin);
  const auto entries = files_.list(queue_directory(name));
  if (entries.has_error()) return is_missing(entries.error()) ? protocol::ok() : entries.error();
  for (const DirectoryEntry& entry : *entries) {
    const std::optional<std::int64_t> number = queue_file_number(without_staged_suffix(entry.name));
    if (!number || file_end(*number) > begin) continue;
    QueueName listed = name;
    listed.is_staged = entry.name.ends_with(kStagedSuffix);
    // The times first: if this ends half-way, the file that is left leads back to them.
    TRY_DO(remove_file(time_path(listed, *number)));
    TRY_DO(remove_file(unit_path(listed, *number)));
  }
  return protocol::ok();
}

// Neither this nor punch_below() needs an fsync: whatever a crash leaves below `begin` is never read.
Result<void> ConsumeQueueFiles::remove_if_passed(const QueueName& name, Offset begin) {
  if (name.format == QueueFormat::kCompact || begin.value >= kQueueOffsetEnd) return protocol::ok();
  const UnitPlace place = place_of(begin.value);
  const std::string path = unit_path(name, place.file_number);
  const auto file = files_.open(path, {});
  if (file.has_error()) return is_missing(file.error()) ? protocol::ok() : file.error();
  TRY(const std::optional<TopicId> owner, topics_.id_of(name.topic));
  if (owner != name.topic_id) return protocol::ok();
  TRY(const std::uint64_t size, (*file)->size());
  if (size > place.at_bytes) return protocol::ok();
  TRY_DO(remove_file(time_path(name, place.file_number)));
  return remove_file(path);
}

Result<void> ConsumeQueueFiles::punch_below(const QueueName& name, Offset begin) {
  check(name.format == QueueFormat::kRocketMq, "only units have fixed places");
  const UnitPlace place = place_of(begin.value);
  if (place.at_bytes < kQueueBlockBytes + kQueueUnitBytes) return protocol::ok();
  const auto file = files_.open(unit_path(name, place.file_number), {.mode = OpenMode::kWrite});
  if (file.has_error()) return is_missing(file.error()) ? protocol::ok() : file.error();
  const std::uint64_t hole_bytes = (place.at_bytes - kQueueUnitBytes) / kQueueBlockBytes * kQueueBlockBytes;
  const Result<void> punched = (*file)->punch_hole({0, hole_bytes});
  if (punched.has_error()) return punched.error() == file_error(EOPNOTSUPP) ? protocol::ok() : punched;
  const MutableBytes rest = MutableBytes(buffer_).first(place.at_bytes - hole_bytes);
  std::ranges::fill(rest, std::byte{0});
  encode(kFillerUnit, rest.last<kQueueUnitBytes>());
  return (*file)->write(hole_bytes, rest);
}

Result<void> ConsumeQueueFiles::remove_queue(const QueueName& name) {
  TRY_DO(remove_format({name.topic_id, name.topic, name.queue, QueueFormat::kRocketMq}));
  return remove_format({name.topic_id, name.topic, name.queue, QueueFormat::kCompact});
}

Result<void> ConsumeQueueFiles::remove_format(const QueueName& name) {
  TRY_DO(trim(name, Offset{kQueueOffsetEnd}));
  TRY_DO(remove_tree(files_, queue_directory(name)));
  open_files_.forget(queue_directory(name));
  return protocol::ok();
}

bool ConsumeQueueFiles::has_format(const QueueName& name) const {
  return files_.list(queue_directory(name)).has_value();
}

bool ConsumeQueueFiles::lacks_directory(const QueueName& name) const {
  const auto entries = files_.list(queue_directory(name));
  return entries.has_error() && is_missing(entries.error());
}

Result<void> ConsumeQueueFiles::own_directory(const QueueName& name) {
  if (owned_topic_ == name.topic && owned_id_ == name.topic_id) return protocol::ok();
  TRY(const std::optional<TopicId> owner, topics_.id_of(name.topic));
  if (owner != name.topic_id) {
    TRY_DO(remove_topic(name.topic));
    TRY_DO(topics_.make(name.topic, name.topic_id));
  }
  // A killed process may have written the id without an fsync.
  if (tracked_topics_.emplace(name.topic).second) files_.add(topics_.id_path(name.topic));
  owned_topic_ = name.topic;
  owned_id_ = name.topic_id;
  return protocol::ok();
}

Result<void> ConsumeQueueFiles::remove_topic(std::string_view topic) {
  tracked_topics_.erase(std::string(topic));
  owned_topic_.clear();
  TRY_DO(remove_tree(files_, topics_.path(topic)));
  open_files_.forget(topics_.path(topic));
  return protocol::ok();
}

std::string ConsumeQueueFiles::queue_directory(const QueueName& name) const {
  if (name.format == QueueFormat::kCompact) return compact_.directory(name);
  return topics_.path(name.topic) + "/" + std::to_string(name.queue.value);
}

std::string ConsumeQueueFiles::unit_path(const QueueName& name, std::int64_t file_number) const {
  return queue_directory(name) + "/" + queue_file_name(file_number) + suffix_of(name);
}

std::string ConsumeQueueFiles::time_path(const QueueName& name, std::int64_t file_number) const {
  return queue_directory(name) + "-" + queue_file_name(file_number) + ".times" + suffix_of(name);
}

/// Writers do not keep files open, so that only partitions that are read from disk take descriptors.
Result<std::unique_ptr<File>> ConsumeQueueFiles::open_to_write(FileSystem& files, const QueueName& name,
                                                               const std::string& path) {
  auto file = files.open(path, {.mode = OpenMode::kCreate});
  if (file.has_error() && is_missing(file.error())) {
    TRY_DO(files.make_directory(queue_directory(name)));
    file = files.open(path, {.mode = OpenMode::kCreate});
  }
  open_files_.forget(path);  // readers may hold a predecessor that was deleted from outside
  return file;
}

Result<void> ConsumeQueueFiles::write_in_one_file(const QueueName& name, Offset first, Offset end, RunEncoder& units,
                                                  bool omits_filler) {
  const UnitPlace place = place_of(first.value);
  TRY(const std::unique_ptr<File> file, open_to_write(files_, name, unit_path(name, place.file_number)));
  TRY_DO(fill_up(*file, place.at_bytes, buffer_, omits_filler));
  std::uint64_t at = place.at_bytes;
  for (auto left = static_cast<std::size_t>(end.value - first.value); left > 0;) {
    const std::size_t count = std::min(left, kBufferUnits);
    const MutableBytes piece = MutableBytes(buffer_).first(count * kQueueUnitBytes);
    units.encode(piece);
    TRY_DO(file->write(at, piece));
    at += piece.size();
    left -= count;
  }
  return protocol::ok();
}

/// Of the pages that become whole with these units.
Result<void> ConsumeQueueFiles::write_times(const QueueName& name, const QueueWrite& units) {
  std::int64_t page = page_of(units.first);
  const std::int64_t pages_end = page_of(units.end);
  while (page < pages_end) {
    const std::int64_t file_number = page / kFilePages;
    const std::int64_t count = std::min(pages_end, (file_number + 1) * kFilePages) - page;
    std::array<std::byte, static_cast<std::size_t>(kFilePages) * kQueueTimeBytes> times;
    for (std::int64_t i = 0; i < count; ++i)
      encode_time(page_begin(page + i), page_timestamp(units, page + i), time_slot(times, i));
    TRY(const std::unique_ptr<File> file, open_to_write(files_, name, time_path(name, file_number)));
    const auto at = static_cast<std::uint64_t>(page % kFilePages) * kQueueTimeBytes;
    TRY_DO(file->write(at, std::span(times).first(static_cast<std::size_t>(count) * kQueueTimeBytes)));
    page += count;
  }
  return protocol::ok();
}

/// One that is not there is removed already.
Result<void> ConsumeQueueFiles::remove_file(const std::string& path) {
  const Result<void> removed = files_.remove_file(path);
  open_files_.forget(path);
  if (removed.has_error() && !is_missing(removed.error())) return removed.error();
  return protocol::ok();
}

}  // namespace braid::storage
