#include "broker/directories/testing/faulty_volumes.h"

#include <cerrno>
#include <utility>

#include "broker/directories/testing/deterministic_threads.h"
#include "storage/env/passing_file_system.h"

namespace braid::broker {
namespace {

using protocol::Result;

constexpr std::chrono::microseconds kCallLatencyMax{100};
constexpr std::chrono::microseconds kSyncLatencyMax{6000};
constexpr std::string_view kShardName = "/shard-0";

class FaultyFile final : public storage::PassingFile {
 public:
  FaultyFile(FaultyDisk& disk, std::unique_ptr<storage::File> below) : PassingFile(std::move(below)), disk_(disk) {}

  Result<void> sync() override {
    disk_.delay(kSyncLatencyMax);
    return PassingFile::sync();
  }
  Result<void> truncate(std::uint64_t size_bytes) override {
    disk_.delay(kCallLatencyMax);
    return PassingFile::truncate(size_bytes);
  }
  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
    disk_.delay(kCallLatencyMax);
    return PassingFile::allocate(at, bytes);
  }

 private:
  Result<std::size_t> read_some(std::uint64_t at, protocol::MutableBytes into) override {
    disk_.delay(kCallLatencyMax);
    return PassingFile::read_some(at, into);
  }
  Result<std::size_t> write_some(std::uint64_t at, std::span<const protocol::ByteView> pieces) override {
    disk_.delay(kCallLatencyMax);
    return PassingFile::write_some(at, pieces);
  }

  FaultyDisk& disk_;
};

class FaultyFileSystem final : public storage::PassingFileSystem {
 public:
  explicit FaultyFileSystem(FaultyDisk& disk) : PassingFileSystem(*disk.files), disk_(disk) {}

  Result<std::unique_ptr<storage::File>> open(std::string_view path, storage::OpenOptions options) override {
    disk_.delay(kCallLatencyMax);
    TRY(std::unique_ptr<storage::File> file, disk_.files->open(path, options));
    return std::unique_ptr<storage::File>(std::make_unique<FaultyFile>(disk_, std::move(file)));
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    disk_.delay(kCallLatencyMax);
    return disk_.files->rename(from, to);
  }
  Result<void> remove_file(std::string_view path) override {
    disk_.delay(kCallLatencyMax);
    return disk_.files->remove_file(path);
  }
  Result<void> sync_directory(std::string_view directory) override {
    disk_.delay(kSyncLatencyMax);
    return disk_.files->sync_directory(directory);
  }

 private:
  FaultyDisk& disk_;
};

}  // namespace

void FaultyDisk::delay(std::chrono::microseconds latency_max) {
  // Most short calls return at once, because each switch of threads costs real time.
  if (latency_max == kSyncLatencyMax || random.chance(1, 8))
    pass_time(std::chrono::microseconds(random.below(static_cast<std::uint64_t>(latency_max.count()))));
  while (hung) block_on(this, std::chrono::hours(1));
}

void FaultyDisk::set_hung(bool is_hung) {
  hung = is_hung;
  wake_threads(this);
}

FaultyVolumes::FaultyVolumes(const std::vector<std::string>& paths, std::uint64_t seed) : random_(seed) {
  for (const std::string& path : paths) replace(path);
}

void FaultyVolumes::replace(const std::string& path, std::unique_ptr<storage::MemoryFileSystem> files) {
  const bool has_shard = files != nullptr;
  if (!has_shard) files = std::make_unique<storage::MemoryFileSystem>();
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
  for (const auto& [path, each] : mounted_) each->files->restart({variant, random_.next()});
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
  return std::unique_ptr<storage::FileSystem>(std::make_unique<FaultyFileSystem>(*found));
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
