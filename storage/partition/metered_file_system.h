#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/env/passing_file_system.h"
#include "storage/statistics/counted_histogram.h"

namespace braid::storage {

/// Counts fsyncs and bytes read. It also makes a failed sync final, because the kernel reports lost data only once:
/// every later sync fails, and a lack of space, which callers would retry, becomes StorageErrc::failed. It must outlive
/// its files.
class MeteredFileSystem final : public PassingFileSystem {
 public:
  MeteredFileSystem(FileSystem& below, const protocol::Clock* clock) : PassingFileSystem(below), clock_(clock) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override;
  Result<void> sync_directory(std::string_view directory) override;

  DurationHistogram::Counts syncs_us() const { return syncs_us_.counts(); }
  std::uint64_t read_bytes() const { return read_bytes_; }

 private:
  class MeteredFile;
  Result<void> measure(const std::function<Result<void>()>& sync);

  const protocol::Clock* const clock_;
  std::atomic<std::uint64_t> read_bytes_{0};
  std::atomic<bool> sync_failed_{false};
  std::mutex mutex_;  // the histogram allows one writer at a time
  DurationHistogram syncs_us_{kDurationFirstEndUs};
};

}  // namespace braid::storage
