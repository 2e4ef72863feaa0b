#include "storage/commitlog/read/mapped_loader.h"

#include <algorithm>
#include <functional>

#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/read/limits.h"
#include "storage/env/mapping_limits.h"

namespace braid::storage {
namespace {

/// Sorts items that consist of few ascending runs, in one pass for each doubling of their number.
template <class Item, class Less>
void merge_runs(protocol::RecycledVector<Item>& items, Less less) {
  protocol::RecycledVector<Item> merged;
  while (!std::is_sorted(items.begin(), items.end(), less)) {
    merged.resize(items.size());
    for (auto first = items.begin(); first != items.end();) {
      const auto second = std::is_sorted_until(first, items.end(), less);
      const auto end = std::is_sorted_until(second, items.end(), less);
      std::merge(first, second, second, end, merged.begin() + (first - items.begin()), less);
      first = end;
    }
    items.swap(merged);
  }
}

/// Starts loading the first bytes of an entry into the CPU cache. It never faults.
void prefetch_start(ByteView entry, std::size_t bytes) {
  constexpr std::size_t kCacheLineBytes = 64;
  const std::size_t last = std::min(bytes, entry.size()) - 1;
  for (std::size_t at = 0; at < last; at += kCacheLineBytes) __builtin_prefetch(entry.data() + at);
  __builtin_prefetch(entry.data() + last);
}

}  // namespace

void MappedLoader::add(std::size_t index, const ReadPlan& plan, const PartitionIdentity& identity, Offset from,
                       std::span<const Extent> extents) {
  if (plan.mappings == nullptr || extents.empty() ||
      extents.back().begin.value + extents.back().size_bytes > log_.tail_begin.value)
    return;
  std::size_t bytes = 0;
  for (const Extent& extent : extents) bytes += static_cast<std::size_t>(extent.size_bytes);
  if (bytes < extents.size() * kMappedEntryBytesMin) return;

  mappings_ = plan.mappings;
  offered_bytes_ += bytes;
  if (reads_.empty()) entries_.reserve(std::min(count_ * extents.size(), kReservedEntriesMax));
  reads_.resize(count_);
  Read& read = reads_[index];
  read.identity = &identity;
  read.key = std::uint64_t{plan.partition.value} << 32 | static_cast<std::uint32_t>(plan.generation);
  read.next = from;
  read.is_good = true;
  read.result.batches.reserve(extents.size());
  read.result.offsets.reserve(extents.size());
  for (const Extent& extent : extents) entries_.push_back({extent, &read});
}

void MappedLoader::load(const SweepPlan& sweep) {
  if (offered_bytes_ < kMappedReadBytesMin) return reads_.clear();
  const auto position_of_entry = [](const Entry& entry) { return entry.extent.begin; };
  merge_runs(entries_, [](const Entry& left, const Entry& right) { return left.extent.begin < right.extent.begin; });
  for (std::span<const Entry> rest = entries_; !rest.empty();) {
    const LogPosition file_end = log_.geometry.next_file(rest.front().extent.begin);
    const std::span<const Entry> in_file(rest.begin(), std::ranges::lower_bound(rest, file_end, {}, position_of_entry));
    load_from_one_file(in_file, sweep.is_sequential(in_file.front().extent.begin));
    rest = rest.subspan(in_file.size());
  }
}

void MappedLoader::load_from_one_file(std::span<const Entry> entries, bool is_sequential) {
  const auto file_bytes = static_cast<std::size_t>(log_.geometry.file_bytes);
  const auto opened = files_.open_to_read(log_file_path(log_.geometry.file_of(entries.front().extent.begin)));
  const ReadPattern pattern = is_sequential && opened.has_value() && !(*opened)->is_paced() ? ReadPattern::kSequential
                                                                                            : ReadPattern::kScattered;
  const std::shared_ptr<MappedFile> file =
      opened.has_value() ? mappings_->find(*opened, pattern, file_bytes, file_bytes) : nullptr;
  if (file == nullptr) {
    for (const Entry& entry : entries) entry.read->is_good = false;
    return;
  }
  protocol::RecycledVector<ByteView> views;
  views.reserve(entries.size());
  for (const auto& [extent, read] : entries)
    views.push_back(file->bytes().subspan(static_cast<std::size_t>(log_.geometry.place_in_file(extent.begin)),
                                          static_cast<std::size_t>(extent.size_bytes)));
  const protocol::RecycledVector<ByteView> missing = file->find_missing(views);
  has_missed_ = has_missed_ || !missing.empty();
  if (pattern == ReadPattern::kScattered) file->prefetch(missing);

  protocol::RecycledVector<std::reference_wrapper<Read>> reached;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (const std::size_t ahead = i + kPrefetchedEntries; ahead < entries.size()) {
      const Read& later = *entries[ahead].read;
      prefetch_start(views[ahead], later.next < later.verified_end ? kEntryHeaderBytes : kPrefetchedEntryBytesMax);
    }
    Read& read = *entries[i].read;
    if (!read.is_good) continue;
    if (read.file != file.get()) {
      reached.emplace_back(read);
      read.file = file.get();
      read.first = read.next;
      read.verified_end = Offset{missing.empty() ? file->verified().end_of(read.key, read.next.value) : 0};
    }
    read.is_good = verify(read, entries[i].extent, views[i]);
    loaded_bytes_ += views[i].size();
  }
  file->lend(views.back());
  const protocol::Instant now = mappings_->now();
  for (Read& read : reached) {
    read.result.files.add(file, now);
    file->verified().add(read.key, read.first.value, read.next.value);
  }
  if (!std::ranges::all_of(reached, &Read::is_good)) file->verified().clear();
}

bool MappedLoader::verify(Read& read, const Extent& extent, ByteView entry) const {
  ByteView batch;
  Offset base;
  Offset end;
  const bool is_readable = access_mapped([&] {
    const ReadHeader found = read_header(entry, log_.seed, extent.begin);
    const EntryHeader& header = found.header;
    const bool is_right = found.fault == HeaderFault::kNone && header.type == EntryType::kBatch &&
                          header.size_bytes == extent.size_bytes && header.topic == read.identity->topic &&
                          header.queue == read.identity->queue && header.base <= read.next &&
                          read.next.value - header.base.value < header.count &&
                          (read.result.batches.empty() || header.base == read.next) &&
                          (read.next < read.verified_end || payload_matches(header, entry));
    if (!is_right) return;
    batch = payload_of(header, entry);
    base = header.base;
    end = Offset{header.base.value + header.count};
  });
  if (!is_readable || batch.data() == nullptr) return false;
  read.next = end;
  read.result.batches.push_back(batch);
  read.result.offsets.push_back({base, end});
  return true;
}

}  // namespace braid::storage
