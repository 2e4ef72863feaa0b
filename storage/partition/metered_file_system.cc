#include "storage/partition/metered_file_system.h"

#include <chrono>
#include <utility>

#include "storage/errors.h"

namespace braid::storage {

class MeteredFileSystem::MeteredFile final : public PassingFile {
 public:
  MeteredFile(std::unique_ptr<File> file, MeteredFileSystem& meter) : PassingFile(std::move(file)), meter_(meter) {}

  Result<void> sync() override {
    return meter_.measure([this] { return PassingFile::sync(); });
  }
  /// It waits, so it can consume the error that the next fsync would have reported.
  Result<void> write_back(FileRange range) override {
    const Result<void> written = PassingFile::write_back(range);
    if (written.has_error()) meter_.sync_failed_ = true;
    return written;
  }

 private:
  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
    TRY(const std::size_t count, PassingFile::read_some(at, into));
    meter_.read_bytes_ += count;
    return count;
  }

  MeteredFileSystem& meter_;
};

Result<std::unique_ptr<File>> MeteredFileSystem::open(std::string_view path, OpenOptions options) {
  TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
  return std::make_unique<MeteredFile>(std::move(file), *this);
}

Result<void> MeteredFileSystem::sync_directory(std::string_view directory) {
  return measure([&] { return PassingFileSystem::sync_directory(directory); });
}

Result<void> MeteredFileSystem::measure(const std::function<Result<void>()>& sync) {
  const auto now = [this] { return clock_ != nullptr ? clock_->now() : protocol::Instant{}; };
  const protocol::Instant began = now();
  const Result<void> synced = sync();
  const auto took = std::chrono::duration_cast<std::chrono::microseconds>(now() - began);
  const std::lock_guard lock(mutex_);
  syncs_us_.count(static_cast<std::uint64_t>(took.count()));
  // A partition that was created on a full disk has no directory yet.
  if (synced.has_error() && !is_missing(synced.error())) sync_failed_ = true;
  if (synced.has_error() && !is_disk_full(synced)) return synced.error();
  return sync_failed_ ? make_error_code(StorageErrc::failed) : protocol::ok();
}

}  // namespace braid::storage
