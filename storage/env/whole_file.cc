#include "storage/env/whole_file.h"

#include <memory>
#include <string>

namespace braid::storage {
namespace {

/// Closes the file before it returns, which frees a descriptor for the directory's fsync.
Result<void> write_file_content(FileSystem& files, std::string_view path, ByteView bytes, FileSync sync) {
  TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kCreate}));
  TRY_DO(file->write(0, bytes));
  TRY_DO(file->truncate(bytes.size()));
  return sync == FileSync::kNothing ? protocol::ok() : file->sync();
}

Result<void> sync_file_name(FileSystem& files, std::string_view path, FileSync sync) {
  if (sync != FileSync::kContentAndName) return protocol::ok();
  const std::size_t slash = path.rfind('/');
  return files.sync_directory(path.substr(0, slash == std::string_view::npos ? 0 : slash));
}

}  // namespace

Result<void> write_whole_file(FileSystem& files, std::string_view path, ByteView bytes, FileSync sync) {
  TRY_DO(write_file_content(files, path, bytes, sync));
  return sync_file_name(files, path, sync);
}

Result<void> replace_whole_file(FileSystem& files, std::string_view path, ByteView bytes, FileSync sync,
                                std::string_view temporary_suffix) {
  const std::string temporary = std::string(path).append(temporary_suffix);
  TRY_DO(write_file_content(files, temporary, bytes, sync));
  TRY_DO(files.rename(temporary, path));
  return sync_file_name(files, path, sync);
}

}  // namespace braid::storage
