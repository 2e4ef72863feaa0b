#include "storage/commitlog/read/entry_loader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/commitlog/read/limits.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/resource_shortage.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

LogPosition position_of(const WantedEntry& entry) { return entry.extent.begin; }

std::int64_t spanned_bytes(std::span<const WantedEntry> entries) {
  return entries.back().extent.begin.value + entries.back().extent.size_bytes - entries.front().extent.begin.value;
}

std::span<const WantedEntry> entries_below(std::span<const WantedEntry> sorted, LogPosition end) {
  return {sorted.begin(), std::ranges::lower_bound(sorted, end, {}, position_of)};
}

/// The leading entries that are worth reading with one call; at least one.
std::span<const WantedEntry> mergeable_prefix(std::span<const WantedEntry> entries) {
  std::int64_t batch_bytes = entries.front().extent.size_bytes - kEntryHeaderBytes;
  std::size_t count = 1;
  for (; count < entries.size(); ++count) {
    const Extent& last = entries[count - 1].extent;
    const Extent& next = entries[count].extent;
    const std::int64_t gap = next.begin.value - last.begin.value - last.size_bytes;
    const std::int64_t bytes = spanned_bytes(entries.first(count + 1));
    batch_bytes += next.size_bytes - kEntryHeaderBytes;
    if (std::max(last.size_bytes, next.size_bytes) >= kUnmergedEntryBytesMin || bytes > kMergedBytesMax) break;
    if (gap < 0 || gap > kMergeGapBytesMax || (gap > 0 && 100 * bytes > kMergedPercentMax * batch_bytes)) break;
  }
  return entries.first(count);
}

}  // namespace

void EntryLoader::load(std::span<WantedEntry> entries, const SweepPlan& sweep) {
  LogPosition tail_begin = tail_.begin();
  Entries rest = entries;
  if (std::ranges::any_of(entries, [&](const WantedEntry& entry) { return entry.extent.begin < tail_begin; }))
    std::ranges::sort(entries, {}, position_of);
  while (!rest.empty() && position_of(rest.front()) < tail_begin) {
    const Entries in_file = entries_below(rest, std::min(tail_begin, geometry_.next_file(position_of(rest.front()))));
    load_from_one_file(in_file, sweep.is_sequential(position_of(in_file.front())));
    rest = rest.subspan(in_file.size());
    tail_begin = tail_.begin();  // what has left the tail meanwhile must not be read one entry at a time
  }
  for (const WantedEntry& entry : rest) load_alone(entry);
}

void EntryLoader::load_from_one_file(Entries entries, bool is_sequential) {
  std::optional<UnpacedIo> unpaced;
  if (File* const file = file_at(position_of(entries.front()))) {
    const bool is_paced = file->is_paced();
    // Without the kernel's read-ahead, each entry would wait for the disk by itself.
    if (is_paced || (!is_sequential && entries.size() > 1)) prefetch(*file, entries);
    if (is_paced) unpaced.emplace(UnpacedReason("a paced prefetch has just loaded these entries"));
  }
  while (!entries.empty()) {
    const Entries group = mergeable_prefix(entries);
    // After a failed read each entry is tried alone, so that a bad sector costs only the entries on it.
    if (group.size() == 1 || !load_merged(group)) {
      for (const WantedEntry& entry : group) load_alone(entry);
    }
    entries = entries.subspan(group.size());
  }
}

void EntryLoader::prefetch(File& file, Entries entries) const {
  protocol::RecycledVector<FileRange> ranges;
  for (Entries rest = entries; !rest.empty();) {
    const Entries group = mergeable_prefix(rest);
    ranges.push_back({static_cast<std::uint64_t>(geometry_.place_in_file(position_of(group.front()))),
                      static_cast<std::uint64_t>(spanned_bytes(group))});
    rest = rest.subspan(group.size());
  }
  file.prefetch(ranges);
}

bool EntryLoader::load_merged(Entries entries) {
  const LogPosition begin = position_of(entries.front());
  const auto bytes = static_cast<std::size_t>(spanned_bytes(entries));
  merged_.reserve(kMergedBytesMax);
  merged_.resize(std::max(merged_.size(), bytes));
  if (!read_file(begin, MutableBytes(merged_).first(bytes))) return false;
  for (const auto& [extent, collector] : entries) {
    const auto size = static_cast<std::size_t>(extent.size_bytes);
    collector->add(extent, ByteView(merged_).subspan(static_cast<std::size_t>(extent.begin.value - begin.value), size));
    wanted_bytes_ += size;
  }
  return true;
}

void EntryLoader::load_alone(const WantedEntry& entry) {
  using Source = BatchCollector::Source;
  const LogPosition at = position_of(entry);
  entry.collector->add_in_place(entry.extent, [&](MutableBytes into) {
    if (tail_.copy(at, into)) return at >= opened_at_ ? Source::kMemory : Source::kDisk;
    wanted_bytes_ += into.size();
    return read_file(at, into) ? Source::kDisk : Source::kUnreadable;
  });
}

bool EntryLoader::read_file(LogPosition at, MutableBytes into) {
  read_bytes_ += into.size();
  File* const file = file_at(at);
  if (file == nullptr) return false;
  const auto read = file->read(static_cast<std::uint64_t>(geometry_.place_in_file(at)), into);
  if (read.has_error() && is_resource_shortage(read.error())) shortage_ = read.error();
  return read.has_value() && *read == into.size();
}

File* EntryLoader::file_at(LogPosition at) {
  if (avoids_disk_) {
    shortage_ = make_error_code(StorageErrc::stale_read);
    return nullptr;
  }
  if (file_ == nullptr || file_begin_ != geometry_.file_of(at)) {
    file_begin_ = geometry_.file_of(at);
    auto opened = files_.open_to_read(log_file_path(file_begin_));
    if (opened.has_error() && is_resource_shortage(opened.error())) shortage_ = opened.error();
    file_ = opened.has_value() ? *std::move(opened) : nullptr;
  }
  return file_.get();
}

}  // namespace braid::storage
