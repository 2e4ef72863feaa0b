#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/commitlog/format/log_geometry.h"
#include "storage/env/open_files.h"
#include "storage/env/passing_file_system.h"
#include "storage/space/spare_file.h"
#include "storage/types.h"

namespace braid::storage {

/// The owner of the CommitLog's files. It holds the state of each file, and it is the file system of the open store, so
/// every job gets its handles here. A file is in use from the start of open() until its handle is destroyed.
///
/// Only a file that is not in use is reused. A freed file that is in use loses its name instead, and its users keep its
/// bytes. So a job that stalls for any time can never reach the records of another file.
///
/// Thread-safe. The mutex is never held during I/O. Handles may outlive this object.
class LogFiles final : public PassingFileSystem {
 public:
  enum class Stage : std::uint8_t {
    kInLog,
    kFreed,    // the log says so; a checkpoint may still need the file
    kRetired,  // it can no longer be opened, and is being deleted or is in the pool
  };
  /// What is known about a file without reading it. A file of an earlier run has only its stage and sizes.
  struct State {
    Stage stage = Stage::kInLog;
    std::optional<std::int64_t> created_ms = {};  // the append time of its first entry
    std::optional<LogPosition> filler = {};       // once it is closed, unless an entry has filled it exactly
    std::int64_t skipped_bytes = 0;               // the positions that it lacks because it ends early
    std::int64_t hole_bytes = 0;                  // as last measured
    bool was_rolled = false;
    // These two hold until the bytes after the filler have been cleared.
    std::optional<LogPosition> reused_from = {};
    bool is_rolled = false;  // closed on request, however many blocks were left
  };

  /// `directory` must outlive this object.
  LogFiles(FileSystem& directory, LogGeometry geometry);

  /// A retired log file is missing. Other paths are passed on.
  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override;
  /// Only retire() renames a log file (checked).
  Result<void> rename(std::string_view from, std::string_view to) override;
  Result<void> remove_file(std::string_view path) override;
  /// The handles that readers share.
  OpenFiles& cached() { return cached_; }

  State state(LogPosition file) const;
  /// The sum of State::skipped_bytes and hole_bytes over the closed files of the log that ends at `log_end`.
  std::int64_t skipped_bytes(LogPosition log_end) const;
  /// The freed files that still exist, and the reused ones that have not been cleared.
  std::vector<SpareFile> spare_files(LogPosition log_end) const;

  void note_created(LogPosition file, std::int64_t created_ms);
  void note_early_end(LogPosition end);
  void note_holes(LogPosition file, std::int64_t bytes);
  void note_closed(LogPosition filler);
  void note_rolled(LogPosition file);
  void note_cleared(LogPosition file);
  void note_freed(LogPosition file);

  /// Durably removes a freed file from the log's directory. With `pooled_bytes`, a file of about that size goes into
  /// the pool if it can safely be overwritten.
  Result<void> retire(LogPosition file, std::optional<std::int64_t> pooled_bytes);
  std::size_t pool_size() const;
  /// Hands a pooled file over, to be deleted or to become the log file `reused_as`. The pool must not be empty.
  LogPosition take_pooled(std::optional<LogPosition> reused_as = {});
  /// Reverses take_pooled() after the reuse has failed.
  void return_pooled(LogPosition reused_as);

 private:
  Result<std::shared_ptr<const void>> begin_use(LogPosition file);
  bool is_used(LogPosition file) const;
  bool is_reusable(LogPosition file, std::int64_t pooled_bytes);

  const LogGeometry geometry_;
  OpenFiles cached_;

  mutable std::mutex mutex_;  // guards the members below
  std::map<LogPosition, State> states_;
  std::map<LogPosition, std::weak_ptr<const void>> uses_;  // each handle of a file shares its pointer
  std::vector<LogPosition> pool_;
  std::int64_t skipped_bytes_ = 0;  // of all states
};

}  // namespace braid::storage
