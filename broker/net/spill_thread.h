#pragma once

#include <mutex>
#include <optional>
#include <utility>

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
    thread_->run([this, job = std::move(work)]() mutable { job(file_); });
  }

 private:
  SpillFile file_;
  std::once_flag started_;
  std::optional<Workers> thread_;  // last, so that it ends first
};

}  // namespace braid::broker
