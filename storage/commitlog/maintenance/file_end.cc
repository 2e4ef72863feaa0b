#include "storage/commitlog/maintenance/file_end.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>

#include "protocol/base/bytes.h"
#include "protocol/base/check.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/maintenance/limits.h"
#include "storage/commitlog/read/log_scan.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// Searches ever larger parts at the end of a reused file. A file that ends exactly with an entry has no filler.
Result<std::optional<LogPosition>> find_filler_of_reused_file(FileSystem& files, const ClosedFile& closed) {
  LogScan scan(files, closed.geometry, closed.seed, {closed.position});
  if (!scan.is_recycled(closed.position)) return std::optional<LogPosition>();
  TRY(const std::unique_ptr<File> file, files.open(log_file_path(closed.position), {}));
  TRY(const std::uint64_t size, file->size());
  LogPosition searched{closed.position.value +
                       std::min(round_up(static_cast<std::int64_t>(size), kBlockBytes), closed.geometry.file_bytes)};
  for (std::int64_t bytes = kScanWindowBytesMin; searched > closed.position; bytes *= 2) {
    const LogPosition from{std::max(closed.position.value, searched.value - bytes)};
    std::optional<EntryHeader> last;
    while (const auto found = scan.next(last ? last->end() : from, searched)) last = found->header;
    if (last) return last->type == EntryType::kFiller ? std::optional(last->position) : std::nullopt;
    searched = from;
  }
  return std::optional<LogPosition>();
}

Result<void> clear_after_filler(FileSystem& files, const ClosedFile& closed, LogPosition filler, bool is_rolled) {
  protocol::check(closed.geometry.file_of(filler) == closed.position, "a filler lies in the file that it closes");
  const auto used_bytes = static_cast<std::uint64_t>(bytes_through_filler(closed.geometry, filler));
  TRY(const std::unique_ptr<File> file, files.open(log_file_path(closed.position), {.mode = OpenMode::kWrite}));
  TRY(const std::uint64_t size, file->size());
  if (size <= used_bytes) return protocol::ok();
  // Only a file of the full size can be reused, so a small gap is overwritten.
  if (is_rolled || size - used_bytes > kZeroWriteBytesMax) {
    TRY_DO(file->truncate(used_bytes));
  } else {
    const protocol::Bytes zeros(static_cast<std::size_t>(size - used_bytes));
    TRY_DO(file->write(used_bytes, zeros));
  }
  return file->sync();
}

}  // namespace

Result<void> clear_file_end(LogFiles& files, const ClosedFile& closed) {
  const LogFiles::State state = files.state(closed.position);
  std::optional<LogPosition> filler = state.is_rolled || state.reused_from ? state.filler : std::nullopt;
  if (closed.is_from_earlier_run) {
    TRY(filler, find_filler_of_reused_file(files, closed));
  }
  if (filler) TRY_DO(clear_after_filler(files, closed, *filler, state.is_rolled));
  files.note_cleared(closed.position);
  return protocol::ok();
}

}  // namespace braid::storage
