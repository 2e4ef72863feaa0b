#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "protocol/base/result.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// A device and an inode.
using FileIdentity = std::pair<std::uint64_t, std::uint64_t>;

/// Resolves the paths of log.dirs to file systems. A directory asks again each time it opens, because another disk may
/// be mounted at its path by then. Any thread; the calls wait for the disk.
class Volumes {
 public:
  virtual ~Volumes() = default;

  /// The files below an existing directory.
  virtual protocol::Result<std::unique_ptr<storage::FileSystem>> open(const std::string& path) = 0;
  /// Creates the missing directories of the path, and makes the path durable.
  virtual std::error_code create_directories(const std::string& path) = 0;
  /// Fails if nothing exists at the path.
  virtual protocol::Result<FileIdentity> identify(const std::string& path) = 0;
  /// As storage::find_inaccessible_path().
  virtual std::string find_inaccessible_path(const std::string& directory) = 0;

  bool exists(const std::string& path) { return identify(path).has_value(); }
};

/// The file systems of the operating system.
Volumes& posix_volumes();

}  // namespace braid::broker
