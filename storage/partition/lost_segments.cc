#include "storage/partition/lost_segments.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "protocol/records/record_batch.h"
#include "storage/env/file_syncs.h"
#include "storage/files/loss_mark.h"
#include "storage/offsets/resume_advice.h"

namespace braid::storage {
namespace {

std::string listed_log_path(const CatalogEntry& entry, Offset base) {
  return segment_stem(entry.directory, base) + kLogSuffix;
}

/// Indexes into entry.segments, in order.
Result<std::vector<std::size_t>> find_lost_segments(FileSystem& files, const CatalogEntry& entry) {
  std::vector<std::size_t> lost;
  for (std::size_t index = 0; index < entry.segments.size(); ++index) {
    const auto file = files.open(listed_log_path(entry, entry.segments[index].base), {});
    const Result<std::uint64_t> size = file.has_value() ? (*file)->size() : file.error();
    if (size.has_error() && !is_missing(size.error())) return size.error();
    if (size.has_error() || std::cmp_less(*size, entry.segments[index].bytes)) lost.push_back(index);
  }
  return lost;
}

/// Creates the file if necessary, and never shortens it.
Result<void> pad_log_file(FileSystem& files, const std::string& path, std::int64_t bytes) {
  TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kCreate}));
  TRY(const std::uint64_t size, file->size());
  if (std::cmp_less(size, bytes)) TRY_DO(file->truncate(static_cast<std::uint64_t>(bytes)));
  return file->sync();
}

/// The base offset of the first segment that was rolled since the recovery point.
Result<std::optional<Offset>> find_unlisted_successor(FileSystem& files, const CatalogEntry& entry) {
  const SegmentInfo& last = entry.segments.back();
  TRY(const std::vector<DirectoryEntry> names, files.list(entry.directory));
  std::optional<Offset> next;
  for (const DirectoryEntry& file : names) {
    const std::optional<Offset> base = segment_base_of(file.name);
    if (base && file.name.ends_with(kLogSuffix) && *base > last.base && *base >= last.end)
      next = std::min(*base, next.value_or(*base));
  }
  return next;
}

enum class LostEnd : std::uint8_t { kKnown, kUnknown };

/// Ensures that another segment follows a lost last one, because batches behind the zeros could not be found. If one
/// was rolled since the recovery point, the lost one extends up to it.
Result<LostEnd> close_lost_segment(FileSystem& files, Catalog& catalog, CatalogEntry& entry, bool raises_epoch) {
  TRY(const std::optional<Offset> next, find_unlisted_successor(files, entry));
  const bool has_known_end = next || catalog.run_state() == RunState::kClosed;
  SegmentInfo& last = entry.segments.back();
  if (next && *next > last.end) {
    last.end = *next;
    last.bytes += std::int64_t{protocol::kBatchHeaderBytes};
  }
  if (!has_known_end && raises_epoch)
    entry.epochs.begin(LeaderEpoch{std::max(entry.epochs.last().value, 0) + 1}, last.end);
  TRY_DO(catalog.commit({&entry, 1}));
  TRY_DO(pad_log_file(files, listed_log_path(entry, last.end), 0));
  TRY_DO(sync_directories(files, {"", entry.directory}));
  return has_known_end ? LostEnd::kKnown : LostEnd::kUnknown;
}

/// For the segments from `first` to `last`.
FileFinding describe_loss(const CatalogEntry& entry, std::size_t first, std::size_t last) {
  const Offset begin = std::max(entry.segments[first].base, entry.spec.start);
  const Offset end = entry.segments[last].end;
  std::string text = first == last ? "the segment is missing or too short"
                                   : std::to_string(last - first + 1) + " segments are missing or too short";
  if (begin < end)
    text += ", so records among offsets " + std::to_string(begin.value) + " to " + std::to_string(end.value - 1) +
            " are unreadable; " + advise_resuming(entry.spec.name, entry.spec.queue, end, false);
  return {listed_log_path(entry, entry.segments[first].base), std::move(text)};
}

}  // namespace

Result<std::vector<FileFinding>> pad_lost_segments(FileSystem& files, Catalog& catalog, CatalogEntry& entry,
                                                   bool raises_epoch) {
  std::vector<FileFinding> findings;
  TRY(const std::vector<std::size_t> lost, find_lost_segments(files, entry));
  if (lost.empty()) return findings;
  TRY_DO(mark_lost_data(files));  // first, because the next start cannot see the loss in the padded files
  const Result<void> made = files.make_directory(entry.directory);
  if (made.has_error() && made.error() != boost::system::errc::file_exists) return made.error();
  LostEnd end = LostEnd::kKnown;
  if (lost.back() + 1 == entry.segments.size()) {
    TRY(end, close_lost_segment(files, catalog, entry, raises_epoch));
  }
  for (const std::size_t index : lost)
    TRY_DO(pad_log_file(files, listed_log_path(entry, entry.segments[index].base), entry.segments[index].bytes));
  TRY_DO(sync_directories(files, {"", entry.directory}));

  for (std::size_t first = 0, last = 0; last < lost.size(); ++last) {
    if (last + 1 < lost.size() && lost[last + 1] == lost[last] + 1) continue;
    findings.push_back(describe_loss(entry, lost[std::exchange(first, last + 1)], lost[last]));
  }
  if (end == LostEnd::kUnknown)
    findings.back().text +=
        ". The broker did not shut down cleanly, so later records may be lost too, and new "
        "records get their offsets again";
  return findings;
}

}  // namespace braid::storage
