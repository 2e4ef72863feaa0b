#include "storage/cleaner/survey/file_sums.h"

#include <algorithm>
#include <iterator>

#include "storage/cleaner/limits.h"
#include "storage/relocation/limits.h"
#include "storage/relocation/slice_spans.h"

namespace braid::storage {
namespace {

/// What the spans say about one file besides their sums.
struct FileTally {
  std::int64_t internal_spans = 0;
  std::int64_t cut_bytes = 0;  // deleted from the beginning of spans
  // Spans add to these three at their first file, and subtract after their last.
  std::int64_t merged_step = 0;
  std::int64_t duplicate_step_bytes = 0;
  std::int64_t small_batch_step_bytes = 0;
};

std::int64_t cut_bytes_of(const Span& span) {
  const auto dead_bytes = static_cast<double>(span.dead_bytes.value_or(0));
  const double framing_share =
      static_cast<double>(span.framing_bytes) / static_cast<double>(std::max<std::int64_t>(span.bytes, 1));
  return static_cast<std::int64_t>(dead_bytes * (1 + framing_share));
}

void add_live_span(const Span& span, const SurveyedPartition& partition, FileSums& sums, FileTally& tally) {
  const bool is_internal = partition.internal;
  // The size of what retention has left is an estimate, which can be 0. Its file must not look empty.
  const std::int64_t bytes = std::max<std::int64_t>(span.bytes + span.framing_bytes, 1);
  (is_internal ? sums.internal_bytes : sums.user_bytes) += bytes;
  if (partition.is_immovable) sums.immovable_bytes += bytes;
  if (!is_internal) sums.framing_bytes += span.framing_bytes;
  sums.entry_bytes =
      std::max(sums.entry_bytes, bytes / std::max<std::int64_t>(span.framing_bytes / framing_bytes_of(1), 1));
  tally.internal_spans += is_internal ? 1 : 0;
  if (span.dead_bytes > 0) tally.cut_bytes += cut_bytes_of(span);
}

/// Divides the bytes evenly among the files of the span.
void spread(std::int64_t bytes, std::pair<std::size_t, std::size_t> indexes, std::int64_t FileTally::* step,
            std::vector<FileTally>& tallies) {
  const auto [begin, end] = indexes;
  if (begin == end) return;
  const std::int64_t share_bytes = bytes / static_cast<std::int64_t>(end - begin);
  tallies[begin].*step += share_bytes;
  tallies[end].*step -= share_bytes;
}

std::int64_t small_batch_bytes_of(const Span& span) {
  return span.bytes * framing_bytes_of(1) < span.framing_bytes * kScatteredRunBytes ? span.bytes : 0;
}

std::int64_t user_bytes_by_totals(const SharedFile& file, const FileSums& sums, const FileTally& tally) {
  if (file.living.spans <= tally.internal_spans) return 0;
  return std::max<std::int64_t>(file.living.bytes - tally.cut_bytes - sums.internal_bytes, 1);
}

}  // namespace

ListedFiles choose_listed_files(std::span<const SharedFile> files, std::size_t partitions,
                                std::span<const LogPosition> wanted, std::int64_t spans_max) {
  if (static_cast<std::int64_t>(partitions) * std::ssize(files) <= spans_max) return std::nullopt;
  std::vector<LogPosition> listed;
  for (const LogPosition position : wanted) {
    if (spans_max <= 0 && listed.size() >= kListedFilesMin) break;
    const auto file = std::ranges::lower_bound(files, position, {}, &SharedFile::position);
    if (file == files.end() || file->position != position) continue;
    listed.push_back(position);
    spans_max -= file->living.spans;
  }
  for (const SharedFile& file : files.last(std::min<std::size_t>(files.size(), 2))) listed.push_back(file.position);
  std::ranges::sort(listed);
  return listed;
}

std::pair<std::size_t, std::size_t> file_indexes_of(const Span& span, std::span<const SharedFile> files) {
  if (!span.log_file) return {};
  const auto first = std::ranges::lower_bound(files, *span.log_file, {}, &SharedFile::position);
  const auto begin = static_cast<std::size_t>(first - files.begin());
  if (span.files == 1) return {begin, first != files.end() && first->position == span.log_file ? begin + 1 : begin};
  const auto end = std::ranges::upper_bound(first, files.end(), span.last_log_file, {}, &SharedFile::position);
  return {begin, static_cast<std::size_t>(end - files.begin())};
}

std::vector<FileSums> sum_by_file(const Survey& survey, std::span<const SharedFile> files) {
  std::vector<FileSums> sums(files.size());
  std::vector<FileTally> tallies(files.size() + 1);
  bool has_merged = false;
  for (const SurveyedPartition& partition : survey) {
    for (const Span& span : partition.spans) {
      const auto [begin, end] = file_indexes_of(span, files);
      if (partition.policy.relocates_scattered)
        spread(small_batch_bytes_of(span), {begin, end}, &FileTally::small_batch_step_bytes, tallies);
      if (span.files > 1) {
        has_merged = true;
        ++tallies[begin].merged_step;
        --tallies[end].merged_step;
      } else if (begin < end) {
        add_live_span(span, partition, sums[begin], tallies[begin]);
      }
    }
    for (const Span& span : partition.duplicates) {
      const auto indexes = file_indexes_of(span, files);
      spread(span.bytes + span.framing_bytes, indexes, &FileTally::duplicate_step_bytes, tallies);
      spread(small_batch_bytes_of(span), indexes, &FileTally::small_batch_step_bytes, tallies);
    }
  }
  std::int64_t merged_spans = 0;
  std::int64_t duplicate_bytes = 0;
  std::int64_t small_batch_bytes = 0;
  for (std::size_t index = 0; index < files.size(); ++index) {
    merged_spans += tallies[index].merged_step;
    duplicate_bytes += tallies[index].duplicate_step_bytes;
    small_batch_bytes += tallies[index].small_batch_step_bytes;
    sums[index].small_batch_bytes = small_batch_bytes;
    sums[index].is_merged = merged_spans > 0;
    sums[index].duplicate_bytes = duplicate_bytes;
    // Also for the listed files, so that listing a file does not change its size.
    if (has_merged && !files[index].active)
      sums[index].user_bytes = user_bytes_by_totals(files[index], sums[index], tallies[index]);
  }
  return sums;
}

}  // namespace braid::storage
