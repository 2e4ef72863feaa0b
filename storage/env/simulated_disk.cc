#include "storage/env/simulated_disk.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <array>
#include "storage/env/io_scheduler.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file.h"
#include "storage/env/posix_paced_reads.h"

namespace braid::storage {
namespace {

/// The queue of a simulated disk. Each submit function returns when its work will be complete. Thread-safe.
class DiskQueue {
 public:
  DiskQueue(const DiskModel& model, const protocol::Clock& clock, Pause pause)
      : model_(model), clock_(clock), pause_(std::move(pause)) {}

  protocol::Instant now() const { return clock_.now(); }

  void wait_until(protocol::Instant end) const {
    if (const protocol::Instant begin = now(); begin < end) pause_(end - begin);
  }

  /// Runs the real sync, and returns its result no sooner than `end`.
  template <class Sync>
  Result<void> finish_at(protocol::Instant end, Sync sync) const {
    Result<void> result = sync();
    wait_until(end);
    return result;
  }

  void note_allocation(const std::string& path, std::uint64_t at) {
    const std::lock_guard lock(mutex_);
    written_ends_.try_emplace(path, at);
  }

  /// The first write to allocated blocks changes the file's extents, so it counts as growth.
  void note_write(const std::string& path, std::uint64_t at, std::uint64_t bytes, bool is_direct, bool grows) {
    const std::lock_guard lock(mutex_);
    if (const auto written = written_ends_.find(path); written != written_ends_.end() && at + bytes > written->second) {
      written->second = at + bytes;
      grows = true;
    }
    Unsynced& file = unsynced_[path];
    file.has_grown = file.has_grown || grows;
    file.written_back_before.reset();
    if (is_direct) {
      file.written_at = enqueue(now(), bytes, file.written_at ? 0 : 1, model_.fsync_latency_ms);
    } else {
      file.buffered_bytes += bytes;
    }
  }

  /// For a file that was removed or renamed.
  void forget(std::string_view path) {
    const std::lock_guard lock(mutex_);
    unsynced_.erase(std::string(path));
    written_ends_.erase(std::string(path));
  }

  protocol::Instant submit_sync(std::string_view path) {
    const std::lock_guard lock(mutex_);
    const auto node = unsynced_.extract(std::string(path));
    const Unsynced file = node ? node.mapped() : Unsynced{};
    if (file.written_back_before && *file.written_back_before < commits_) return committed_at_;
    const protocol::Instant end = enqueue_sync(file);
    if (file.has_grown) {
      ++commits_;
      committed_at_ = end;
    }
    return end;
  }

  protocol::Instant submit_write_back(const std::string& path, std::uint64_t bytes) {
    const std::lock_guard lock(mutex_);
    const auto found = unsynced_.find(path);
    if (found == unsynced_.end() || found->second.buffered_bytes == 0) return now();
    Unsynced& file = found->second;
    bytes = std::min(bytes, file.buffered_bytes);
    file.buffered_bytes -= bytes;
    if (file.buffered_bytes == 0 && !file.written_at) file.written_back_before = commits_;
    return enqueue(now(), bytes, 1, 0);
  }

  protocol::Instant submit_read(const std::string& path, FileRange wanted, std::uint64_t fetched_bytes,
                                protocol::Instant began) {
    if (fetched_bytes == 0) return began;
    const std::lock_guard lock(mutex_);
    // The kernel's read-ahead runs up to a window ahead of the reader.
    const bool continues = path == read_path_ && wanted.at >= read_.at && wanted.at - read_.at <= 2 * read_.bytes;
    read_path_ = path;
    read_ = {wanted.at, std::max(wanted.bytes, fetched_bytes)};
    // A real disk reads ahead while a sequential reader is busy, so such a read may use recent idle time.
    constexpr std::chrono::milliseconds kReadAheadLead{50};
    return continues ? enqueue(began - kReadAheadLead, fetched_bytes, 0, 0) : enqueue(began, fetched_bytes, 1, 0);
  }

 private:
  /// What a file has received since its last fsync.
  struct Unsynced {
    std::uint64_t buffered_bytes = 0;
    std::optional<protocol::Instant> written_at = {};  // when its direct writes are complete
    bool has_grown = false;
    std::optional<std::uint64_t> written_back_before = {};  // the number of the first journal commit that covers it
  };

  protocol::Instant enqueue_sync(const Unsynced& file) {
    const protocol::Instant written_at = file.written_at && file.buffered_bytes == 0
                                             ? *file.written_at
                                             : enqueue(now(), file.buffered_bytes, 1, model_.fsync_latency_ms);
    return written_at + std::chrono::milliseconds(file.has_grown ? model_.journal_latency_ms : 0);
  }

  /// Returns when the transfer is complete. The caller holds the lock.
  protocol::Instant enqueue(protocol::Instant submitted, std::uint64_t bytes, double operations_min, int latency_ms) {
    const auto charge = [submitted](protocol::Instant& free_at, double seconds) {
      free_at = std::max(submitted, free_at) +
                std::chrono::round<std::chrono::nanoseconds>(std::chrono::duration<double>(seconds));
    };
    const auto size = static_cast<double>(bytes);
    const double operations = std::max(operations_min, size / static_cast<double>(model_.operation_bytes_max));
    const protocol::Instant begin = std::max({submitted, operations_free_at_, bandwidth_free_at_});
    charge(operations_free_at_, operations / model_.operations_per_second);
    charge(bandwidth_free_at_, size / (1 << 20) / model_.mib_per_second);
    return std::max({operations_free_at_, bandwidth_free_at_, begin + std::chrono::milliseconds(latency_ms)});
  }

  const DiskModel model_;
  const protocol::Clock& clock_;
  const Pause pause_;
  std::mutex mutex_;
  protocol::Instant operations_free_at_;
  protocol::Instant bandwidth_free_at_;
  std::uint64_t commits_ = 0;  // of the journal
  protocol::Instant committed_at_;
  std::map<std::string, Unsynced> unsynced_;           // at most one entry per file
  std::map<std::string, std::uint64_t> written_ends_;  // of the files with allocated blocks
  std::string read_path_;                              // of the last read from the disk
  FileRange read_;
};

class SimulatedFile final : public PassingFile {
 public:
  /// `real` refers to `file`.
  SimulatedFile(const File& real, std::unique_ptr<File> file, std::string_view path, std::shared_ptr<DiskQueue> queue)
      : PassingFile(std::move(file)), real_(real), path_(path), queue_(std::move(queue)) {}

  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
    queue_->note_allocation(path_, at);
    return PassingFile::allocate(at, bytes);
  }
  Result<void> sync() override {
    return queue_->finish_at(queue_->submit_sync(path_), [this] { return PassingFile::sync(); });
  }
  Result<void> write_back(FileRange range) override {
    return queue_->finish_at(queue_->submit_write_back(path_, range.bytes),
                             [&] { return PassingFile::write_back(range); });
  }
  void start_write_back() override {
    queue_->submit_write_back(path_, UINT64_MAX);
    PassingFile::start_write_back();
  }
  void read_ahead(std::uint64_t at, std::uint64_t bytes) override { queue_->wait_until(fetch({at, bytes})); }
  void prefetch(std::span<const FileRange> ranges) override {
    if (is_paced()) return fetch_paced(ranges);
    protocol::Instant end;
    for (const FileRange& range : ranges) end = std::max(end, fetch(range));
    queue_->wait_until(end);
  }
  int descriptor() const override { return -1; }

 private:
  /// Hints are served on the calling thread, because only its own disk reads can be counted.
  protocol::Instant fetch(FileRange range) {
    const protocol::Instant began = queue_->now();
    std::vector<FileRange> pieces;
    for (std::uint64_t done = 0; done < range.bytes; done += kPrefetchBytesMax)
      pieces.push_back({range.at + done, std::min<std::uint64_t>(kPrefetchBytesMax, range.bytes - done)});
    const std::uint64_t before = thread_disk_read_bytes();
    PassingFile::prefetch(pieces);
    return queue_->submit_read(path_, range, thread_disk_read_bytes() - before, began);
  }

  /// The permit must last until the simulated read is complete, and not only the real one.
  void fetch_paced(std::span<const FileRange> ranges) {
    for (const FileRange& operation : plan_paced_load(real_, ranges)) {
      const IoPermit permit(scheduler().get(), static_cast<std::int64_t>(operation.bytes));
      queue_->wait_until(fetch(operation));
    }
  }

  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
    if (!direct() && is_paced()) fetch_paced(std::array{FileRange{at, into.size()}});
    const protocol::Instant began = queue_->now();
    const std::uint64_t before = thread_disk_read_bytes();
    const Result<std::size_t> count = PassingFile::read_some(at, into);
    queue_->wait_until(queue_->submit_read(path_, {at, into.size()}, thread_disk_read_bytes() - before, began));
    return count;
  }

  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
    std::uint64_t bytes = 0;
    for (const ByteView piece : pieces) bytes += piece.size();
    TRY(const std::uint64_t size_bytes, size());
    queue_->note_write(path_, at, bytes, direct(), at + bytes > size_bytes);
    return PassingFile::write_some(at, pieces);
  }

  const File& real_;
  const std::string path_;
  const std::shared_ptr<DiskQueue> queue_;  // files may outlive their file system
};

class SimulatedFileSystem final : public PassingFileSystem {
 public:
  SimulatedFileSystem(std::unique_ptr<FileSystem> files, std::shared_ptr<DiskQueue> queue)
      : PassingFileSystem(*files), files_(std::move(files)), queue_(std::move(queue)) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, files_->open(path, options));
    const File& real = *file;
    return std::make_unique<SimulatedFile>(real, std::move(file), path, queue_);
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    queue_->forget(from);
    return files_->rename(from, to);
  }
  Result<void> remove_file(std::string_view path) override {
    queue_->forget(path);
    return files_->remove_file(path);
  }
  Result<void> sync_directory(std::string_view path) override {
    return queue_->finish_at(queue_->submit_sync(path), [&] { return files_->sync_directory(path); });
  }

 private:
  const std::unique_ptr<FileSystem> files_;
  const std::shared_ptr<DiskQueue> queue_;
};

}  // namespace

std::unique_ptr<FileSystem> simulate_disk(std::unique_ptr<FileSystem> files, const DiskModel& model,
                                          const protocol::Clock& clock, Pause pause) {
  return std::make_unique<SimulatedFileSystem>(std::move(files),
                                               std::make_shared<DiskQueue>(model, clock, std::move(pause)));
}

}  // namespace braid::storage
