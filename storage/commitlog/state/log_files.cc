#include "storage/commitlog/state/log_files.h"

#include <cerrno>
#include <string>
#include <utility>

#include "protocol/base/check.h"
#include "storage/env/mapping_registry.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

std::optional<LogPosition> log_file_at(std::string_view path) {
  constexpr std::string_view kDirectory = "commitlog/";
  return path.starts_with(kDirectory) ? log_file_position(path.substr(kDirectory.size())) : std::nullopt;
}

class LogFileHandle final : public PassingFile {
 public:
  LogFileHandle(std::unique_ptr<File> file, std::shared_ptr<const void> use)
      : PassingFile(std::move(file)), use_(std::move(use)) {}

 private:
  const std::shared_ptr<const void> use_;
};

}  // namespace

LogFiles::LogFiles(FileSystem& directory, LogGeometry geometry)
    : PassingFileSystem(directory), geometry_(geometry), cached_(*this, kOpenLogFilesMax) {}

Result<std::unique_ptr<File>> LogFiles::open(std::string_view path, OpenOptions options) {
  const std::optional<LogPosition> file = log_file_at(path);
  if (!file) return PassingFileSystem::open(path, options);
  TRY(std::shared_ptr<const void> use, begin_use(*file));
  TRY(std::unique_ptr<File> opened, PassingFileSystem::open(path, options));
  return std::make_unique<LogFileHandle>(std::move(opened), std::move(use));
}

Result<std::shared_ptr<const void>> LogFiles::begin_use(LogPosition file) {
  const std::lock_guard lock(mutex_);
  if (const auto known = states_.find(file); known != states_.end() && known->second.stage == Stage::kRetired)
    return file_error(ENOENT);
  std::erase_if(uses_, [](const auto& each) { return each.second.expired(); });
  std::shared_ptr<const void> use = uses_[file].lock();
  if (use == nullptr) uses_[file] = use = std::make_shared<const LogPosition>(file);
  return use;
}

bool LogFiles::is_used(LogPosition file) const {
  const std::lock_guard lock(mutex_);
  const auto use = uses_.find(file);
  return use != uses_.end() && !use->second.expired();
}

Result<void> LogFiles::rename(std::string_view from, std::string_view to) {
  protocol::check(!log_file_at(from), "a log file is renamed only by its owner");
  return PassingFileSystem::rename(from, to);
}

Result<void> LogFiles::remove_file(std::string_view path) {
  const Result<void> removed = PassingFileSystem::remove_file(path);
  if (log_file_at(path)) cached_.forget(path);
  return removed;
}

LogFiles::State LogFiles::state(LogPosition file) const {
  const std::lock_guard lock(mutex_);
  const auto known = states_.find(file);
  return known == states_.end() ? State{} : known->second;
}

std::int64_t LogFiles::skipped_bytes(LogPosition log_end) const {
  const std::lock_guard lock(mutex_);
  const auto active = states_.find(geometry_.file_of(log_end));
  return skipped_bytes_ - (active == states_.end() ? 0 : active->second.skipped_bytes);
}

std::vector<SpareFile> LogFiles::spare_files(LogPosition log_end) const {
  const std::lock_guard lock(mutex_);
  std::vector<SpareFile> spares;
  for (const auto& [file, known] : states_) {
    if (known.stage != Stage::kInLog) spares.push_back({file});
    if (known.reused_from) spares.push_back({*known.reused_from, geometry_.next_file(file) > log_end});
  }
  return spares;
}

void LogFiles::note_created(LogPosition file, std::int64_t created_ms) {
  const std::lock_guard lock(mutex_);
  states_[file].created_ms = created_ms;
}

void LogFiles::note_early_end(LogPosition end) {
  const std::lock_guard lock(mutex_);
  const std::int64_t bytes = geometry_.next_file(end).value - end.value;
  skipped_bytes_ += bytes - std::exchange(states_[geometry_.file_of(end)].skipped_bytes, bytes);
}

void LogFiles::note_holes(LogPosition file, std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  skipped_bytes_ += bytes - std::exchange(states_[file].hole_bytes, bytes);
}

void LogFiles::note_closed(LogPosition filler) {
  const std::lock_guard lock(mutex_);
  states_[geometry_.file_of(filler)].filler = filler;
}

void LogFiles::note_rolled(LogPosition file) {
  const std::lock_guard lock(mutex_);
  states_[file].is_rolled = states_[file].was_rolled = true;
}

void LogFiles::note_cleared(LogPosition file) {
  const std::lock_guard lock(mutex_);
  State& known = states_[file];
  known.reused_from.reset();
  known.is_rolled = false;
}

void LogFiles::note_freed(LogPosition file) {
  const std::lock_guard lock(mutex_);
  State& known = states_[file];
  protocol::check(known.stage != Stage::kRetired, "a file is freed before it is retired");
  known.stage = Stage::kFreed;
  skipped_bytes_ -= std::exchange(known.skipped_bytes, 0) + std::exchange(known.hole_bytes, 0);
}

Result<void> LogFiles::retire(LogPosition file, std::optional<std::int64_t> pooled_bytes) {
  std::unique_lock lock(mutex_);
  const Stage before = std::exchange(states_[file].stage, Stage::kRetired);  // from here on, uses can only end
  lock.unlock();
  protocol::check(before != Stage::kInLog, "only a freed file is retired");
  const std::string path = log_file_path(file);
  cached_.forget(path);
  const bool is_pooled = pooled_bytes && is_reusable(file, *pooled_bytes);
  const Result<void> gone = is_pooled ? PassingFileSystem::rename(path, pooled_file_path(file)) : remove_file(path);
  if (gone.has_error() && !is_missing(gone.error())) return gone;
  // Otherwise a crash could bring a reused file back under its old name.
  TRY_DO(sync_directory("commitlog"));
  lock.lock();
  if (is_pooled && gone.has_value()) {
    pool_.push_back(file);
  } else {
    states_.erase(file);
  }
  return protocol::ok();
}

/// No job uses the file, it has all its blocks, and overwriting it cannot change a response or what a socket holds.
bool LogFiles::is_reusable(LogPosition file, std::int64_t pooled_bytes) {
  // A file that has not been cleared would take bytes with an earlier erasure deadline into the pool.
  const State known = state(file);
  if (is_used(file) || known.reused_from) return false;
  // Erasure rolls the log past a reused file. If the files that this closes were reused too, it would never end.
  if (known.was_rolled) return false;
  const auto opened = PassingFileSystem::open(log_file_path(file), {.mode = OpenMode::kRead});
  if (opened.has_error()) return false;
  const auto size = (*opened)->size();
  const auto allocated = (*opened)->allocated_bytes();
  if (size.has_error() || allocated.has_error() || *allocated < *size) return false;
  // A file that was closed for the sake of a small volume may be a little longer than intended.
  return static_cast<std::int64_t>(*size) / pooled_bytes == 1 && may_overwrite(**opened, 0);
}

std::size_t LogFiles::pool_size() const {
  const std::lock_guard lock(mutex_);
  return pool_.size();
}

LogPosition LogFiles::take_pooled(std::optional<LogPosition> reused_as) {
  const std::lock_guard lock(mutex_);
  protocol::check(!pool_.empty(), "the pool has a file");
  const LogPosition pooled = pool_.back();
  pool_.pop_back();
  states_.erase(pooled);
  if (reused_as) states_[*reused_as].reused_from = pooled;
  return pooled;
}

void LogFiles::return_pooled(LogPosition reused_as) {
  const std::lock_guard lock(mutex_);
  const std::optional<LogPosition> pooled = std::exchange(states_[reused_as].reused_from, std::nullopt);
  protocol::check(pooled.has_value(), "the file was taken from the pool");
  states_[*pooled].stage = Stage::kRetired;
  pool_.push_back(*pooled);
}

}  // namespace braid::storage
