#include "storage/segment/set_aside.h"

#include <memory>

#include "storage/segment/limits.h"

namespace braid::storage {
namespace {

Result<std::string> find_unused_cut_path(FileSystem& files, const std::string& path) {
  for (std::uint64_t number = 1;; ++number) {
    std::string candidate = path + "." + std::to_string(number) + ".cut";
    const auto existing = files.open(candidate, {});
    if (existing.has_value()) continue;
    if (!is_missing(existing.error())) return existing.error();
    return candidate;
  }
}

Result<void> sync_directory_of(FileSystem& files, const std::string& path) {
  return files.sync_directory(path.substr(0, path.rfind('/')));
}

Result<void> copy_file_tail(FileSystem& files, const std::string& from, std::uint64_t position, const std::string& to) {
  TRY(const std::unique_ptr<File> source, files.open(from, {}));
  TRY(const std::unique_ptr<File> copy, files.open(to, {.mode = OpenMode::kCreateNew}));
  protocol::Bytes piece(kSegmentScanWindowBytes);
  for (std::uint64_t copied = 0;;) {
    TRY(const std::size_t count, source->read(position + copied, piece));
    if (count == 0) return copy->sync();
    TRY_DO(copy->write(copied, ByteView(piece).first(count)));
    copied += count;
  }
}

}  // namespace

Result<std::string> move_aside(FileSystem& files, const std::string& path) {
  TRY(std::string target, find_unused_cut_path(files, path));
  TRY_DO(files.rename(path, target));
  TRY_DO(sync_directory_of(files, path));
  return target;
}

Result<std::string> copy_tail_aside(FileSystem& files, const std::string& path, std::uint64_t position) {
  TRY(std::string target, find_unused_cut_path(files, path));
  if (const Result<void> copied = copy_file_tail(files, path, position, target); copied.has_error()) {
    TRY_DO(remove_tree(files, target));
    return copied.error();
  }
  TRY_DO(sync_directory_of(files, path));
  return target;
}

}  // namespace braid::storage
