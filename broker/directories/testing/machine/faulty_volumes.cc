#include "broker/directories/testing/machine/faulty_volumes.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "broker/directories/testing/machine/pacing_watch.h"
#include "storage/clock/cleaner_state.h"
#include "storage/env/passing_file_system.h"

namespace braid::broker {
namespace {

using protocol::Result;

constexpr std::chrono::microseconds kCallLatencyMax{100};
constexpr std::string_view kShardName = "/shard-0";

/// What one opening of a disk shares with its files.
struct DiskSeam {
  void enter(DiskCall call, std::string_view path) const {
    stalls.enter(disk.identity, call, path);
    const bool is_sync = call == DiskCall::kSync || call == DiskCall::kSyncDirectory;
    if (is_sync && disk.sync_delay.count() > 0) pass_time(disk.sync_delay);
    disk.delay(is_sync ? sync_latency_max : kCallLatencyMax);
  }
  void note_write(const std::string& path) const {
    if (path.starts_with(storage::kCleanerStatePath)) return;
    ++disk.write_count;
    disk.last_written_path = path;
  }

  FaultyDisk& disk;
  CallStalls& stalls;
  std::chrono::microseconds sync_latency_max;
  PacingWatch pacing = {};
};

class FaultyFile final : public storage::PassingFile {
 public:
  FaultyFile(std::shared_ptr<DiskSeam> seam, std::string_view path, std::unique_ptr<storage::File> below)
      : PassingFile(std::move(below)), seam_(std::move(seam)), path_(path) {}

  Result<void> sync() override {
    seam_->enter(DiskCall::kSync, path_);
    seam_->pacing.note_sync();
    return PassingFile::sync();
  }
  Result<void> write_back(storage::FileRange range) override {
    seam_->enter(DiskCall::kWriteBack, path_);
    return PassingFile::write_back(range);
  }
  Result<void> truncate(std::uint64_t size_bytes) override {
    seam_->enter(DiskCall::kTruncate, path_);
    return PassingFile::truncate(size_bytes);
  }
  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
    seam_->enter(DiskCall::kAllocate, path_);
    TRY_DO(PassingFile::allocate(at, bytes));
    seam_->note_write(path_);
    return protocol::ok();
  }
  Result<void> punch_hole(storage::FileRange range) override {
    seam_->enter(DiskCall::kPunchHole, path_);
    if (role_of_path(path_) == FileRole::kCommitLog) tally_event("holes in log files");
    if (role_of_path(path_) == FileRole::kSegment) tally_event("holes in segments");
    TRY_DO(PassingFile::punch_hole(range));
    seam_->note_write(path_);
    return protocol::ok();
  }
  Result<std::uint64_t> size() override {
    seam_->enter(DiskCall::kSize, path_);
    return PassingFile::size();
  }

  void prefetch(std::span<const storage::FileRange> ranges) override {
    for (const storage::FileRange& range : ranges) {
      seam_->pacing.note_transfer(*this, path_, range.bytes);
      prefetched_bytes_ += range.bytes;
    }
  }

 private:
  Result<std::size_t> read_some(std::uint64_t at, protocol::MutableBytes into) override {
    seam_->enter(DiskCall::kRead, path_);
    TRY(const std::size_t bytes, PassingFile::read_some(at, into));
    const std::uint64_t cached_bytes = std::min<std::uint64_t>(bytes, prefetched_bytes_);
    prefetched_bytes_ -= cached_bytes;
    seam_->pacing.note_transfer(*this, path_, bytes - cached_bytes);
    return bytes;
  }
  Result<std::size_t> write_some(std::uint64_t at, std::span<const protocol::ByteView> pieces) override {
    seam_->enter(DiskCall::kWrite, path_);
    TRY(const std::size_t bytes, PassingFile::write_some(at, pieces));
    seam_->pacing.note_transfer(*this, path_, bytes);
    seam_->note_write(path_);
    return bytes;
  }

  const std::shared_ptr<DiskSeam> seam_;
  const std::string path_;              // when it was opened
  std::uint64_t prefetched_bytes_ = 0;  // and not read yet
};

class FaultyFileSystem final : public storage::PassingFileSystem {
 public:
  explicit FaultyFileSystem(const DiskSeam& seam)
      : PassingFileSystem(*seam.disk.files), seam_(std::make_shared<DiskSeam>(seam)) {}

  Result<std::unique_ptr<storage::File>> open(std::string_view path, storage::OpenOptions options) override {
    // The caller may be held up before or after the name is resolved.
    const bool resolves_first = seam_->disk.random.chance(1, 2) && !seam_->disk.hung;
    if (!resolves_first) seam_->enter(DiskCall::kOpen, path);
    TRY(std::unique_ptr<storage::File> file, PassingFileSystem::open(path, options));
    if (resolves_first) seam_->enter(DiskCall::kOpen, path);
    return std::unique_ptr<storage::File>(std::make_unique<FaultyFile>(seam_, path, std::move(file)));
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    seam_->enter(DiskCall::kRename, from);
    if (from.ends_with(".free")) tally_event("reused log files");
    return PassingFileSystem::rename(from, to);
  }
  Result<void> remove_file(std::string_view path) override {
    seam_->enter(DiskCall::kRemoveFile, path);
    if (path.starts_with("relocated") && path.ends_with(".log")) tally_event("deleted relocated segments");
    return PassingFileSystem::remove_file(path);
  }
  Result<void> make_directory(std::string_view path) override {
    seam_->enter(DiskCall::kMakeDirectory, path);
    return PassingFileSystem::make_directory(path);
  }
  Result<void> remove_directory(std::string_view path) override {
    seam_->enter(DiskCall::kRemoveDirectory, path);
    return PassingFileSystem::remove_directory(path);
  }
  Result<std::vector<storage::DirectoryEntry>> list(std::string_view path) override {
    seam_->enter(DiskCall::kList, path);
    return PassingFileSystem::list(path);
  }
  Result<void> sync_directory(std::string_view path) override {
    seam_->enter(DiskCall::kSyncDirectory, path);
    return PassingFileSystem::sync_directory(path);
  }
  Result<storage::DiskSpace> space() override {
    seam_->enter(DiskCall::kSpace, "");
    return PassingFileSystem::space();
  }

 private:
  const std::shared_ptr<DiskSeam> seam_;
};

}  // namespace

void FaultyDisk::delay(std::chrono::microseconds latency_max) {
  // Most short calls return at once, because each switch of threads costs real time.
  if (latency_max > kCallLatencyMax || random.chance(1, 8))
    pass_time(std::chrono::microseconds(random.below(static_cast<std::uint64_t>(latency_max.count()))));
  while (hung) block_on(this, std::chrono::hours(1));
}

void FaultyDisk::set_hung(bool is_hung) {
  hung = is_hung;
  wake_threads(this);
}

FaultyVolumes::FaultyVolumes(const std::vector<std::string>& paths, std::uint64_t capacity_bytes,
                             std::chrono::microseconds sync_latency_max, std::uint64_t seed)
    : capacity_bytes_(capacity_bytes), sync_latency_max_(sync_latency_max), random_(seed) {
  for (const std::string& path : paths) replace(path);
}

void FaultyVolumes::replace(const std::string& path, std::unique_ptr<storage::MemoryFileSystem> files) {
  const bool has_shard = files != nullptr;
  if (!has_shard) files = std::make_unique<storage::MemoryFileSystem>(storage::MemoryOptions{capacity_bytes_});
  disks_.push_back(std::make_unique<FaultyDisk>(
      FaultyDisk{std::move(files), disks_.size(), storage::SplitMix(random_.next()), has_shard}));
  mounted_[path] = disks_.back().get();
}

void FaultyVolumes::cut_power() {
  for (const auto& [path, each] : mounted_) {
    each->files->cut_power_after(0);
    each->set_hung(false);
  }
}

void FaultyVolumes::restart(storage::CutVariant variant) {
  for (const auto& [path, each] : mounted_) {
    storage::MemoryFileSystem& files = *each->files;
    files.restart({variant, random_.next()});
    // Unlike a real one, this file system reuses the blocks of a deletion that is not durable. If that file returns,
    // the volume grows, so that it is full but does not hold more than its size.
    const std::uint64_t total_bytes = files.space()->total_bytes;
    files.set_capacity(2 * total_bytes);
    files.set_capacity(std::max(total_bytes, 2 * total_bytes - files.space()->available_bytes));
  }
}

Result<FaultyDisk*> FaultyVolumes::reach(const std::string& path) {
  FaultyDisk& found = disk(path.substr(0, path.find('/', 1)));
  found.delay(kCallLatencyMax);
  if (!found.mounted) return storage::file_error(EIO);
  return &found;
}

Result<std::unique_ptr<storage::FileSystem>> FaultyVolumes::open(const std::string& path) {
  TRY(FaultyDisk* const found, reach(path));
  if (!found->has_shard || !path.ends_with(kShardName)) return storage::file_error(ENOENT);
  return std::unique_ptr<storage::FileSystem>(
      std::make_unique<FaultyFileSystem>(DiskSeam{*found, stalls_, sync_latency_max_}));
}

std::error_code FaultyVolumes::create_directories(const std::string& path) {
  const Result<FaultyDisk*> found = reach(path);
  if (found.has_error()) return found.error();
  (*found)->has_shard = true;
  return {};
}

Result<FileIdentity> FaultyVolumes::identify(const std::string& path) {
  TRY(FaultyDisk* const found, reach(path));
  const std::size_t at = path.find(std::string(kShardName) + "/");
  if (at == std::string::npos) return storage::file_error(ENOENT);
  TRY_DO(found->files->open(path.substr(at + kShardName.size() + 1), {}));
  return FileIdentity{found->identity, 0};
}

}  // namespace braid::broker
