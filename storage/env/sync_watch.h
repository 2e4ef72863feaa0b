#pragma once

#include "storage/env/file_system.h"

namespace braid::storage {

/// The kernel reports a write-back error only once, and can forget it when the file is closed. A job that makes copies
/// creates this before its first write, and discards the copies if any sync in the data directory has failed since.
class SyncWatch {
 public:
  /// The file system must outlive this object.
  explicit SyncWatch(FileSystem& files) : files_(files), seen_(files.sync_failures()) {}

  /// Fails if a sync of any file or directory has failed since this object was created.
  Result<void> verify() const {
    const SyncFailures current = files_.sync_failures();
    return current.count == seen_.count ? protocol::ok() : current.last;
  }

 private:
  FileSystem& files_;
  SyncFailures seen_;
};

}  // namespace braid::storage
