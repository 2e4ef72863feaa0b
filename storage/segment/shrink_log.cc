#include "storage/segment/shrink_log.h"

#include <algorithm>
#include <memory>

#include "storage/env/mapped_file.h"
#include "storage/errors.h"
#include "storage/segment/limits.h"

namespace braid::storage {
namespace {

Result<void> copy_head(FileSystem& files, File& source, std::uint64_t size_bytes, const std::string& to) {
  TRY_DO(remove_tree(files, to));
  TRY(const std::unique_ptr<File> copy, files.open(to, {.mode = OpenMode::kCreateNew}));
  protocol::Bytes buffer(kSegmentScanWindowBytes);
  for (std::uint64_t at = 0; at < size_bytes; at += buffer.size()) {
    const MutableBytes piece = MutableBytes(buffer).first(std::min<std::size_t>(buffer.size(), size_bytes - at));
    TRY(const std::size_t count, source.read(at, piece));
    if (count < piece.size()) return make_error_code(StorageErrc::corrupt);
    TRY_DO(copy->write(at, ByteView(piece)));
  }
  return copy->sync();
}

}  // namespace

Result<void> shrink_log(FileSystem& files, const std::string& path, std::uint64_t size_bytes, DroppedBytes dropped) {
  TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kWrite}));
  if (dropped == DroppedBytes::kSent || (dropped == DroppedBytes::kMaybeSent && !evict_pages(*file, size_bytes))) {
    const std::string copy = path + kShrinkingSuffix;
    Result<void> replaced = copy_head(files, *file, size_bytes, copy);
    if (replaced.has_value()) replaced = files.rename(copy, path);
    if (replaced.has_value()) return files.sync_directory(path.substr(0, path.rfind('/')));
    TRY_DO(remove_tree(files, copy));
    if (!is_disk_full(replaced)) return replaced.error();
  }
  return file->truncate(size_bytes);
}

}  // namespace braid::storage
