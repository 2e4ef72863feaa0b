#include "storage/env/reporting_file_system.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <utility>

#include "storage/env/passing_file_system.h"

namespace braid::storage {
namespace {

class FailureFilter {
 public:
  explicit FailureFilter(WriteFailureReporter report)
      : report_(std::make_shared<WriteFailureReporter>(std::move(report))) {}

  template <class T>
  Result<T> operator()(std::string_view operation, std::string_view path, Result<T> result) const {
    constexpr std::array kExpected{ENOENT, EEXIST, EISDIR, ENOTEMPTY, EOPNOTSUPP};
    if (result.has_error() && std::ranges::count(kExpected, result.error().value()) == 0)
      (*report_)({operation, path, result.error()});
    return result;
  }

 private:
  std::shared_ptr<const WriteFailureReporter> report_;  // files may outlive their file system
};

class ReportingFile final : public PassingFile {
 public:
  ReportingFile(std::unique_ptr<File> file, std::string_view path, FailureFilter filter)
      : PassingFile(std::move(file)), path_(path), filter_(std::move(filter)) {}

  Result<void> sync() override { return filter_("fsync", path_, PassingFile::sync()); }
  Result<void> write_back(FileRange range) override {
    return filter_("sync_file_range", path_, PassingFile::write_back(range));
  }
  Result<void> truncate(std::uint64_t size_bytes) override {
    return filter_("truncate", path_, PassingFile::truncate(size_bytes));
  }
  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
    return filter_("fallocate", path_, PassingFile::allocate(at, bytes));
  }

 private:
  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
    return filter_("write", path_, PassingFile::write_some(at, pieces));
  }

  const std::string path_;
  const FailureFilter filter_;
};

class ReportingFileSystem final : public PassingFileSystem {
 public:
  ReportingFileSystem(std::unique_ptr<FileSystem> files, WriteFailureReporter report)
      : PassingFileSystem(*files), files_(std::move(files)), filter_(std::move(report)) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    if (options.mode == OpenMode::kRead) return files_->open(path, options);
    TRY(std::unique_ptr<File> file, filter_("open", path, files_->open(path, options)));
    return std::make_unique<ReportingFile>(std::move(file), path, filter_);
  }
  Result<void> rename(std::string_view from, std::string_view to) override {
    return filter_("rename", from, files_->rename(from, to));
  }
  Result<void> remove_file(std::string_view path) override {
    return filter_("unlink", path, files_->remove_file(path));
  }
  Result<void> make_directory(std::string_view path) override {
    return filter_("mkdir", path, files_->make_directory(path));
  }
  Result<void> remove_directory(std::string_view path) override {
    return filter_("rmdir", path, files_->remove_directory(path));
  }
  Result<void> sync_directory(std::string_view path) override {
    return filter_("fsync", path, files_->sync_directory(path));
  }

 private:
  const std::unique_ptr<FileSystem> files_;
  const FailureFilter filter_;
};

}  // namespace

std::unique_ptr<FileSystem> report_write_failures(std::unique_ptr<FileSystem> files, WriteFailureReporter report) {
  return std::make_unique<ReportingFileSystem>(std::move(files), std::move(report));
}

}  // namespace braid::storage
