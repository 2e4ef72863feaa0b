#include "storage/env/disk_activity.h"

#include <algorithm>
#include <utility>

#include "storage/env/passing_file_system.h"
#include "storage/env/resource_shortage.h"

namespace braid::storage {
namespace {

/// False also for a sync that could not open its directory.
bool may_have_lost_writes(const Result<void>& synced) {
  return synced.has_error() && !is_missing(synced.error()) && !is_descriptor_shortage(synced.error());
}

class TrackedFile final : public PassingFile {
 public:
  TrackedFile(std::unique_ptr<File> file, std::shared_ptr<DiskActivity> activity)
      : PassingFile(std::move(file)), activity_(std::move(activity)) {}

  Result<void> sync() override {
    return activity_->run_sync([&] { return PassingFile::sync(); });
  }
  Result<void> write_back(FileRange range) override {
    return activity_->note_sync_result(activity_->run(0, [&] { return PassingFile::write_back(range); }));
  }
  Result<void> truncate(std::uint64_t size_bytes) override {
    return activity_->run(0, [&] { return PassingFile::truncate(size_bytes); });
  }
  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
    return activity_->run(0, [&] { return PassingFile::allocate(at, bytes); });
  }
  Result<void> punch_hole(FileRange range) override {
    return activity_->run(0, [&] { return PassingFile::punch_hole(range); });
  }

 private:
  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
    std::int64_t bytes = 0;
    for (const ByteView piece : pieces) bytes += std::ssize(piece);
    return activity_->run(bytes, [&] { return PassingFile::write_some(at, pieces); });
  }

  const std::shared_ptr<DiskActivity> activity_;  // files may outlive their file system
};

class TrackedFileSystem final : public PassingFileSystem {
 public:
  TrackedFileSystem(std::unique_ptr<FileSystem> files, std::shared_ptr<DiskActivity> activity)
      : PassingFileSystem(*files), files_(std::move(files)), activity_(std::move(activity)) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    if (options.mode == OpenMode::kRead) return files_->open(path, options);
    TRY(std::unique_ptr<File> file, activity_->run(0, [&] { return files_->open(path, options); }));
    return std::make_unique<TrackedFile>(std::move(file), activity_);
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    return activity_->run(0, [&] { return files_->rename(from, to); });
  }
  Result<void> remove_file(std::string_view path) override {
    return activity_->run(0, [&] { return files_->remove_file(path); });
  }
  Result<void> make_directory(std::string_view path) override {
    return activity_->run(0, [&] { return files_->make_directory(path); });
  }
  Result<void> remove_directory(std::string_view path) override {
    return activity_->run(0, [&] { return files_->remove_directory(path); });
  }
  Result<void> sync_directory(std::string_view path) override {
    return activity_->note_sync_result(activity_->run(0, [&] { return files_->sync_directory(path); }));
  }
  SyncFailures sync_failures() const override { return activity_->sync_failures(); }
  Result<DiskSpace> space() override {
    return activity_->run(0, [&] { return files_->space(); });
  }

 private:
  const std::unique_ptr<FileSystem> files_;
  const std::shared_ptr<DiskActivity> activity_;
};

}  // namespace

DiskActivity::Sample DiskActivity::sample() const {
  const std::lock_guard lock(mutex_);
  Sample sample{calls_.empty() ? 0 : calls_.front().id, 0, sync_count_, sync_time_};
  for (const Call& call : calls_) sample.writing_bytes += call.bytes;
  return sample;
}

Result<void> DiskActivity::note_sync_result(const Result<void>& result) {
  if (!may_have_lost_writes(result)) return result;
  const std::lock_guard lock(mutex_);
  ++failures_.count;
  failures_.last = result.error();
  return result;
}

SyncFailures DiskActivity::sync_failures() const {
  const std::lock_guard lock(mutex_);
  return failures_;
}

std::uint64_t DiskActivity::begin(std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  calls_.push_back({++last_id_, bytes});
  return last_id_;
}

void DiskActivity::end(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  calls_.erase(std::ranges::find(calls_, id, &Call::id));
}

void DiskActivity::synced(std::chrono::nanoseconds duration) {
  constexpr int kAveragedSyncs = 4;
  constexpr std::chrono::nanoseconds kDurationMax = std::chrono::seconds(10);  // so that one hang is soon forgotten
  const std::lock_guard lock(mutex_);
  ++sync_count_;
  sync_time_ += (std::min(duration, kDurationMax) - sync_time_) / kAveragedSyncs;
}

std::unique_ptr<FileSystem> track_disk_activity(std::unique_ptr<FileSystem> files,
                                                std::shared_ptr<DiskActivity> activity) {
  return std::make_unique<TrackedFileSystem>(std::move(files), std::move(activity));
}

}  // namespace braid::storage
