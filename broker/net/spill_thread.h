#pragma once

#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "broker/logging/log.h"
#include "broker/net/spill_file.h"
#include "broker/runtime/workers.h"

namespace braid::broker {

/// A broker's SpillFile with the thread that uses it, which starts with the first job. Any thread.
class SpillThread {
 public:
  explicit SpillThread(SpillFile::Opener open_directory) : file_(std::move(open_directory)) {}

  /// Calls `work` with the file, as Workers::run() does.
  template <class Work>
  void run(Work work) {
    std::call_once(started_, [this] { thread_.emplace(1); });
    thread_->run([this, job = std::move(work)] mutable { job(file_); });
  }

  /// Frees the blocks. Only the first of a series of errors is logged.
  void release(std::vector<SpilledBlock> blocks) {
    run([this, released = std::move(blocks)](SpillFile& file) {
      const protocol::Result<void> shrunk = file.release(released);
      if (!std::exchange(has_failed_, shrunk.has_error()) && shrunk.has_error())
        log(LogLevel::kWarning, "net", "cannot shrink the temporary file of slow clients' responses",
            {{"cause", shrunk.error().message()}});
    });
  }

  std::uint64_t file_bytes() const { return file_.size_bytes(); }

 private:
  SpillFile file_;
  bool has_failed_ = false;  // the last release; used on the thread
  std::once_flag started_;
  std::optional<Workers> thread_;  // last, so that it ends first
};

}  // namespace braid::broker
