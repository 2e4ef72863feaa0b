#include "broker/replication/service/side_files.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <memory>
#include <variant>
#include <vector>

#include "broker/replication/service/limits.h"
#include "protocol/wire/frame.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::Result;

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? std::string() : path.substr(0, slash);
}

Result<void> make_directories(storage::FileSystem& files, const std::string& path) {
  if (path.empty()) return protocol::ok();
  TRY_DO(make_directories(files, parent_of(path)));
  const Result<void> made = files.make_directory(path);
  if (made.has_error()) return made.error() == boost::system::errc::file_exists ? protocol::ok() : made;
  return files.sync_directory(parent_of(path));
}

}  // namespace

std::string copy_path(const ReplicaKey& key) {
  std::string path(kCopyDirectory);
  return path.append("/").append(protocol::to_text(key.topic)).append("-").append(std::to_string(key.index));
}

Result<std::set<std::string>> list_copies(storage::FileSystem& files) {
  std::set<std::string> paths;
  const auto entries = files.list(kCopyDirectory);
  if (entries.has_error() && storage::is_missing(entries.error())) return paths;
  if (entries.has_error()) return entries.error();
  for (const storage::DirectoryEntry& entry : *entries)
    paths.insert(std::string(kCopyDirectory).append("/").append(entry.name));
  return paths;
}

Result<void> extend_side_file(storage::FileSystem& files, const std::string& path, std::uint64_t position,
                              protocol::ByteView bytes) {
  if (position == 0) TRY_DO(make_directories(files, parent_of(path)));
  const storage::OpenMode mode = position == 0 ? storage::OpenMode::kCreate : storage::OpenMode::kWrite;
  TRY(const std::unique_ptr<storage::File> file, files.open(path, {.mode = mode}));
  if (position == 0) TRY_DO(file->truncate(0));
  TRY_DO(file->write(position, bytes));
  if (position / kSideFileSyncBytes == (position + bytes.size()) / kSideFileSyncBytes) return protocol::ok();
  return file->sync();
}

Result<void> complete_side_file(storage::FileSystem& files, const std::string& from, const std::string& to) {
  TRY(const std::unique_ptr<storage::File> file, files.open(from, {.mode = storage::OpenMode::kWrite}));
  TRY_DO(file->sync());
  TRY_DO(files.rename(from, to));
  return files.sync_directory(parent_of(to));
}

Result<void> remove_side_file(storage::FileSystem& files, const std::string& path) {
  if (const Result<void> removed = files.remove_file(path);
      removed.has_error() && !storage::is_missing(removed.error()))
    return removed;
  const Result<void> synced = files.sync_directory(parent_of(path));  // an earlier attempt may have failed here
  return synced.has_error() && storage::is_missing(synced.error()) ? protocol::ok() : synced;
}

Result<protocol::Bytes> read_frames(storage::FileSystem& files, const std::string& path, std::uint64_t position) {
  TRY(const std::unique_ptr<storage::File> file, files.open(path, {}));
  TRY(const std::uint64_t size, file->size());
  const std::uint64_t left = size - std::min(position, size);
  protocol::Bytes bytes(std::min<std::uint64_t>(left, kSideFileChunkBytes));
  while (!bytes.empty()) {
    TRY(const std::size_t count, file->read(position, bytes));
    const protocol::ByteView read = protocol::ByteView(bytes).first(count);
    std::size_t whole = 0;
    protocol::Split next = protocol::split_frame(read, kStreamFrameBytesMax);
    while (const auto* const frame = std::get_if<protocol::Frame>(&next)) {
      whole += frame->consumed_bytes;
      next = protocol::split_frame(read.subspan(whole), kStreamFrameBytesMax);
    }
    if (whole > 0) {
      bytes.resize(whole);
      break;
    }
    const auto* const more = std::get_if<protocol::NeedMore>(&next);
    if (more == nullptr || bytes.size() + more->missing_bytes > left)
      return make_error_code(storage::StorageErrc::corrupt);
    bytes.resize(bytes.size() + more->missing_bytes);
  }
  return bytes;
}

Result<std::uint64_t> spare_bytes(storage::FileSystem& files) {
  TRY(const storage::DiskSpace space, files.space());
  const std::uint64_t headroom = std::min(space.total_bytes / kSideFileHeadroomDivisor, kSideFileHeadroomBytesMax);
  return space.available_bytes - std::min(headroom, space.available_bytes);
}

Result<std::uint64_t> tree_bytes(storage::FileSystem& files, const std::string& path) {
  const auto entries = files.list(path);
  if (entries.has_error()) {
    if (storage::is_missing(entries.error())) return std::uint64_t{0};
    TRY(const std::unique_ptr<storage::File> file, files.open(path, {}));
    return file->size();
  }
  std::uint64_t total = 0;
  for (const storage::DirectoryEntry& entry : *entries) {
    if (entry.kind == storage::FileKind::kOther) continue;
    TRY(const std::uint64_t bytes, tree_bytes(files, std::string(path).append("/").append(entry.name)));
    total += bytes;
  }
  return total;
}

}  // namespace braid::broker
