#include "storage/env/paced_file_system.h"

#include <utility>

#include "storage/env/passing_file_system.h"

namespace braid::storage {
namespace {

class PacedFileSystem final : public PassingFileSystem {
 public:
  PacedFileSystem(std::unique_ptr<FileSystem> files, std::shared_ptr<IoScheduler> io_scheduler)
      : PassingFileSystem(*files), files_(std::move(files)), scheduler_(std::move(io_scheduler)) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    Result<std::unique_ptr<File>> file = files_->open(path, options);
    if (file.has_value()) (*file)->set_scheduler(scheduler_);
    return file;
  }
  IoScheduler* scheduler() const override { return scheduler_.get(); }

 private:
  const std::unique_ptr<FileSystem> files_;
  const std::shared_ptr<IoScheduler> scheduler_;  // files may outlive their file system
};

}  // namespace

std::unique_ptr<FileSystem> pace_file_system(std::unique_ptr<FileSystem> files,
                                             std::shared_ptr<IoScheduler> scheduler) {
  return std::make_unique<PacedFileSystem>(std::move(files), std::move(scheduler));
}

}  // namespace braid::storage
