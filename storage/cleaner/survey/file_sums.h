#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/layout_space.h"

// A survey of a long log has merged spans, so that its size does not grow with partitions times files. These pure
// functions choose the files that keep their own spans, and tell what each file holds in either case.
namespace braid::storage {

/// Lists everything while partitions times files is at most `spans_max`. Otherwise it lists the two newest files, and
/// as many of the `wanted` ones, in their order, as have that many spans. `files` is oldest first.
ListedFiles choose_listed_files(std::span<const SharedFile> files, std::size_t partitions,
                                std::span<const LogPosition> wanted, std::int64_t spans_max);

/// What a CommitLog file holds. The sizes include the entry headers.
struct FileSums {
  std::int64_t user_bytes = 0;
  std::int64_t internal_bytes = 0;     // of the partitions that are rewritten and never relocated
  std::int64_t duplicate_bytes = 0;    // of live records that are served from segments
  std::int64_t entry_bytes = 0;        // the greatest mean size of a partition's entries
  std::int64_t framing_bytes = 0;      // the entry headers among user_bytes, not counting merged spans
  std::int64_t small_batch_bytes = 0;  // live or duplicate, with relocates_scattered; without entry headers
  std::int64_t immovable_bytes = 0;    // those among internal_bytes that rewrites do not cover
  bool is_merged = false;              // some of its live records may be in merged spans
};

/// One for each of the files. If the survey has merged spans, the live bytes of sealed files come from the store's own
/// totals, which do not yet reflect what has been deleted since `files` was made.
std::vector<FileSums> sum_by_file(const Survey& survey, std::span<const SharedFile> files);

/// The half-open range of the indexes of the span's files, which is empty if it is in none of them.
std::pair<std::size_t, std::size_t> file_indexes_of(const Span& span, std::span<const SharedFile> files);

}  // namespace braid::storage
