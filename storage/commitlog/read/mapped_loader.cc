#include "storage/commitlog/read/mapped_loader.h"

#include <algorithm>
#include <functional>

#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/read/limits.h"
#include "storage/env/mapping_limits.h"

namespace braid::storage {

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

void MappedLoader::load() {
  if (offered_bytes_ < kMappedReadBytesMin) return reads_.clear();
  const auto position_of_entry = [](const Entry& entry) { return entry.extent.begin; };
  std::ranges::sort(entries_, {}, position_of_entry);
  for (std::span<const Entry> rest = entries_; !rest.empty();) {
    const LogPosition file_end = log_.geometry.next_file(rest.front().extent.begin);
    const std::span<const Entry> in_file(rest.begin(), std::ranges::lower_bound(rest, file_end, {}, position_of_entry));
    load_from_one_file(in_file);
    rest = rest.subspan(in_file.size());
  }
}

// The kernel's read-ahead loads large folios, which cost a quarter of the CPU time of prefetched pages. But it would
// load other partitions' entries for a sparse read, and blocks that are about to be written near the tail.
ReadPattern MappedLoader::pattern_of(std::span<const Entry> entries) const {
  std::int64_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.extent.size_bytes;
  const Extent& last = entries.back().extent;
  const std::int64_t end = last.begin.value + last.size_bytes;
  const bool is_dense = end - entries.front().extent.begin.value < 2 * bytes;
  const bool is_near_tail =
      log_.geometry.next_file(last.begin) > log_.tail_begin && end + kReadAheadMarginBytes > log_.tail_begin.value;
  return is_dense && !is_near_tail ? ReadPattern::kSequential : ReadPattern::kScattered;
}

void MappedLoader::load_from_one_file(std::span<const Entry> entries) {
  const ReadPattern pattern = pattern_of(entries);
  const auto file_bytes = static_cast<std::size_t>(log_.geometry.file_bytes);
  const auto opened = files_.open_to_read(log_file_path(log_.geometry.file_of(entries.front().extent.begin)));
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
  if (pattern == ReadPattern::kScattered) file->prefetch(missing);

  protocol::RecycledVector<std::reference_wrapper<Read>> reached;
  for (std::size_t i = 0; i < entries.size(); ++i) {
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
  ReadHeader found;
  const EntryHeader& header = found.header;
  bool is_right = false;
  const bool is_readable = access_mapped([&] {
    found = read_header(entry, log_.seed, extent.begin);
    is_right = found.fault == HeaderFault::kNone && header.type == EntryType::kBatch &&
               header.size_bytes == extent.size_bytes && header.topic == read.identity->topic &&
               header.queue == read.identity->queue && header.base <= read.next &&
               read.next.value - header.base.value < header.count &&
               (read.result.batches.empty() || header.base == read.next) &&
               (read.next < read.verified_end || payload_matches(header, entry));
  });
  if (!is_readable || !is_right) return false;
  read.next = Offset{header.base.value + header.count};
  read.result.batches.push_back(payload_of(header, entry));
  read.result.offsets.push_back({header.base, read.next});
  return true;
}

}  // namespace braid::storage
