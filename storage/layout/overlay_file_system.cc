#include "storage/layout/overlay_file_system.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <cerrno>
#include <cstring>
#include <utility>

#include "storage/layout/limits.h"

namespace braid::storage {
namespace {

constexpr std::uint64_t kOverlayPageBytes = 4096;

}  // namespace

struct OverlayFileSystem::Inode {
  bool is_directory = false;
  std::string origin = {};         // the path in the underlying file system
  std::uint64_t origin_bytes = 0;  // how much of that file shows through
  std::uint64_t size = 0;
  std::map<std::uint64_t, protocol::Bytes> pages = {};  // modified pages by position
};

class OverlayFileSystem::OverlayFile final : public File {
 public:
  OverlayFile(OverlayFileSystem& owner, std::shared_ptr<Inode> inode, std::unique_ptr<File> origin)
      : File(false), owner_(owner), inode_(std::move(inode)), origin_(std::move(origin)) {}

  Result<void> sync() override { return protocol::ok(); }
  Result<std::uint64_t> size() override {
    const std::lock_guard guard(owner_.mutex_);
    return inode_->size;
  }
  Result<std::uint64_t> allocated_bytes() override { return origin_ != nullptr ? origin_->allocated_bytes() : size(); }
  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
    const std::lock_guard guard(owner_.mutex_);
    inode_->size = std::max(inode_->size, at + bytes);
    return protocol::ok();
  }
  Result<void> truncate(std::uint64_t size_bytes) override {
    const std::lock_guard guard(owner_.mutex_);
    inode_->size = size_bytes;
    inode_->origin_bytes = std::min(inode_->origin_bytes, size_bytes);
    auto& pages = inode_->pages;
    pages.erase(pages.lower_bound(size_bytes), pages.end());
    const std::uint64_t kept = size_bytes % kOverlayPageBytes;
    if (const auto last = pages.find(size_bytes - kept); last != pages.end())
      std::ranges::fill(MutableBytes(last->second).subspan(kept), std::byte{0});
    return protocol::ok();
  }
  void read_ahead(std::uint64_t at, std::uint64_t bytes) override {
    if (origin_ != nullptr) origin_->read_ahead(at, bytes);
  }

 private:
  Result<void> read_origin(std::uint64_t at, MutableBytes into) {
    std::size_t count = 0;
    if (at < inode_->origin_bytes) {
      TRY(count, origin_->read(at, into.first(std::min(into.size(), inode_->origin_bytes - at))));
    }
    std::memset(into.data() + count, 0, into.size() - count);
    return protocol::ok();
  }

  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
    const std::lock_guard guard(owner_.mutex_);
    if (at >= inode_->size) return std::size_t{0};
    std::size_t count = std::min(into.size(), inode_->size - at);
    const std::uint64_t skipped = at % kOverlayPageBytes;
    const auto page = inode_->pages.lower_bound(at - skipped);
    if (page != inode_->pages.end() && page->first <= at) {
      count = std::min(count, kOverlayPageBytes - skipped);
      std::memcpy(into.data(), page->second.data() + skipped, count);
      return count;
    }
    if (page != inode_->pages.end()) count = std::min(count, page->first - at);
    TRY_DO(read_origin(at, into.first(count)));
    return count;
  }

  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
    const std::lock_guard guard(owner_.mutex_);
    const std::uint64_t skipped = at % kOverlayPageBytes;
    if (!inode_->pages.contains(at - skipped)) {
      if (owner_.copied_bytes_ >= kOverlayBytesMax) return file_error(ENOMEM);
      protocol::Bytes page(kOverlayPageBytes);
      TRY_DO(read_origin(at - skipped, page));
      inode_->pages.emplace(at - skipped, std::move(page));
      owner_.copied_bytes_ += kOverlayPageBytes;
    }
    const std::size_t count = std::min(pieces.front().size(), kOverlayPageBytes - skipped);
    std::memcpy(inode_->pages[at - skipped].data() + skipped, pieces.front().data(), count);
    inode_->size = std::max(inode_->size, at + count);
    return count;
  }

  OverlayFileSystem& owner_;
  const std::shared_ptr<Inode> inode_;
  const std::unique_ptr<File> origin_;
};

Result<std::shared_ptr<OverlayFileSystem::Inode>> OverlayFileSystem::find(std::string_view path) {
  if (const auto known = names_.find(path); known != names_.end()) {
    if (known->second == nullptr) return file_error(ENOENT);
    return known->second;
  }
  auto inode = std::make_shared<Inode>();
  inode->origin = path;
  if (const auto file = below_.open(path, {}); file.has_value()) {
    TRY(inode->size, (*file)->size());
    inode->origin_bytes = inode->size;
  } else {
    inode->is_directory = file.error() == boost::system::errc::is_a_directory || below_.list(path).has_value();
    if (!inode->is_directory) return file.error();
  }
  names_.emplace(path, inode);
  return inode;
}

Result<std::shared_ptr<OverlayFileSystem::Inode>> OverlayFileSystem::find_file(std::string_view path) {
  TRY(std::shared_ptr<Inode> inode, find(path));
  if (inode->is_directory) return file_error(EISDIR);
  return inode;
}

Result<void> OverlayFileSystem::link(std::string_view path, std::shared_ptr<Inode> inode) {
  if (const std::size_t slash = path.rfind('/'); slash != std::string_view::npos) TRY_DO(find(path.substr(0, slash)));
  names_[std::string(path)] = std::move(inode);
  return protocol::ok();
}

Result<std::unique_ptr<File>> OverlayFileSystem::open(std::string_view path, OpenOptions options) {
  const std::lock_guard guard(mutex_);
  auto inode = find_file(path);
  if (inode.has_value() && options.mode == OpenMode::kCreateNew) return file_error(EEXIST);
  if (inode.has_error()) {
    if (!is_missing(inode.error()) || options.mode == OpenMode::kRead || options.mode == OpenMode::kWrite)
      return inode.error();
    inode = std::make_shared<Inode>();
    TRY_DO(link(path, *inode));
  }
  std::unique_ptr<File> origin;
  if ((*inode)->origin_bytes > 0) {
    TRY(origin, below_.open((*inode)->origin, {.read_ahead = options.read_ahead}));
  }
  return std::make_unique<OverlayFile>(*this, *inode, std::move(origin));
}

Result<void> OverlayFileSystem::rename(std::string_view from, std::string_view to) {
  const std::lock_guard guard(mutex_);
  TRY(const std::shared_ptr<Inode> inode, find_file(from));
  TRY_DO(link(to, inode));
  return from == to ? protocol::ok() : link(from, nullptr);
}

Result<void> OverlayFileSystem::remove_file(std::string_view path) {
  const std::lock_guard guard(mutex_);
  TRY_DO(find_file(path));
  return link(path, nullptr);
}

Result<void> OverlayFileSystem::make_directory(std::string_view path) {
  const std::lock_guard guard(mutex_);
  const auto existing = find(path);
  if (existing.has_value()) return file_error(EEXIST);
  if (!is_missing(existing.error())) return existing.error();
  return link(path, std::make_shared<Inode>(Inode{.is_directory = true}));
}

Result<void> OverlayFileSystem::remove_directory(std::string_view path) {
  TRY(const std::vector<DirectoryEntry> entries, list(path));
  const std::lock_guard guard(mutex_);
  return entries.empty() ? link(path, nullptr) : file_error(ENOTEMPTY);
}

Result<std::vector<DirectoryEntry>> OverlayFileSystem::list(std::string_view directory) {
  const std::lock_guard guard(mutex_);
  bool exists_below = true;
  if (!directory.empty()) {
    TRY(const std::shared_ptr<Inode> inode, find(directory));
    if (!inode->is_directory) return file_error(ENOTDIR);
    exists_below = !inode->origin.empty();
  }
  std::vector<DirectoryEntry> entries;
  if (exists_below) {
    TRY(entries, below_.list(directory));
  }
  const std::string prefix = directory.empty() ? "" : std::string(directory) + "/";
  std::erase_if(entries, [&](const DirectoryEntry& entry) { return names_.contains(prefix + entry.name); });
  for (auto name = names_.lower_bound(prefix); name != names_.end() && name->first.starts_with(prefix); ++name) {
    if (name->second == nullptr || name->first.find('/', prefix.size()) != std::string::npos) continue;
    entries.push_back(
        {name->first.substr(prefix.size()), name->second->is_directory ? FileKind::kDirectory : FileKind::kFile});
  }
  std::ranges::sort(entries, {}, &DirectoryEntry::name);
  return entries;
}

Result<DiskSpace> OverlayFileSystem::space() {
  const std::lock_guard guard(mutex_);
  return DiskSpace{kOverlayBytesMax, kOverlayBytesMax - copied_bytes_};
}

}  // namespace braid::storage
