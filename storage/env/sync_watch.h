#pragma once

#include <utility>

#include "storage/env/file_system.h"

namespace braid::storage {

/// The kernel reports a write-back error to one syncfs only, which may be that of another job. A job creates this
/// before its first write, and so learns of every failure since. One thread at a time.
class SyncWatch {
 public:
  /// The file system must outlive this object.
  explicit SyncWatch(FileSystem& files) : files_(files), seen_(files.sync_failures()) {}

  /// As FileSystem::sync_all(), but also fails, once, if another caller's has failed.
  Result<void> sync_all() {
    const Result<void> own = files_.sync_all();
    const SyncFailures current = files_.sync_failures();
    const bool has_failed = std::exchange(seen_.sync_all_count, current.sync_all_count) != current.sync_all_count;
    return own.has_value() && has_failed ? current.last : own;
  }

  /// Fails if a sync of any kind has failed. For copies, which can be discarded and made again.
  Result<void> verify() const {
    const SyncFailures current = files_.sync_failures();
    return current.count == seen_.count ? protocol::ok() : current.last;
  }

 private:
  FileSystem& files_;
  SyncFailures seen_;
};

}  // namespace braid::storage
