#include "broker/directories/disks/volumes.h"

#include <sys/stat.h>
#include <cerrno>
#include <filesystem>

#include "storage/env/file_access.h"
#include "storage/env/posix_file_system.h"

namespace braid::broker {
namespace {

class PosixVolumes final : public Volumes {
 public:
  protocol::Result<std::unique_ptr<storage::FileSystem>> open(const std::string& path) override {
    return storage::open_posix_file_system(path);
  }
  std::error_code create_directories(const std::string& path) override {
    std::error_code error;
    std::filesystem::create_directories(path, error);
    if (error) return error;
    // This also covers directories that a killed process has created.
    return {storage::sync_directory_path(path).error().value(), std::system_category()};
  }
  protocol::Result<FileIdentity> identify(const std::string& path) override {
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) return storage::file_error(errno);
    return FileIdentity{status.st_dev, status.st_ino};
  }
  std::string find_inaccessible_path(const std::string& directory) override {
    return storage::find_inaccessible_path(directory);
  }
};

}  // namespace

Volumes& posix_volumes() {
  // It is never destroyed, because the survey of a hung disk can outlast main().
  static Volumes* const kVolumes = new PosixVolumes;
  return *kVolumes;
}

}  // namespace braid::broker
