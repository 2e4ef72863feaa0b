#include "storage/segment/shrink_log.h"

#include <algorithm>
#include <cerrno>
#include <memory>

#include "storage/env/mapping_registry.h"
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

bool may_truncate_in_place(File& file, std::uint64_t size_bytes, DroppedBytes dropped) {
  if (dropped == DroppedBytes::kNeverSent) return !MappingRegistry::shared().is_lent(file, size_bytes);
  return dropped == DroppedBytes::kMaybeSent && may_overwrite(file, size_bytes);
}

/// Ensures that a truncation in place cannot change what a peer receives. It modifies only the folio at the new end,
/// and drops the later ones from the page cache as they are. Fails with a full disk while that folio cannot be
/// detached.
Result<void> detach_dropped_bytes(FileSystem& files, const std::string& path, File& file, std::uint64_t size_bytes) {
  TRY_DO(MappingRegistry::shared().revoke(file, size_bytes));
  if (evict_pages(file, size_bytes)) return protocol::ok();
  TRY_DO(detach_page(files, path, size_bytes));
  if (is_page_cached(file, size_bytes)) return file_error(ENOSPC);
  return protocol::ok();
}

}  // namespace

Result<void> shrink_log(FileSystem& files, const std::string& path, std::uint64_t size_bytes, DroppedBytes dropped) {
  TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kWrite}));
  if (!may_truncate_in_place(*file, size_bytes, dropped)) {
    const std::string copy = path + kShrinkingSuffix;
    Result<void> replaced = copy_head(files, *file, size_bytes, copy);
    if (replaced.has_value()) replaced = files.rename(copy, path);
    if (replaced.has_value()) return files.sync_directory(path.substr(0, path.rfind('/')));
    TRY_DO(remove_tree(files, copy));
    if (!is_disk_full(replaced)) return replaced.error();
    TRY_DO(detach_dropped_bytes(files, path, *file, size_bytes));
  }
  return file->truncate(size_bytes);
}

}  // namespace braid::storage
