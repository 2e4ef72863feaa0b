#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <memory>

#include "storage/env/aligned_buffer.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/mapping_registry.h"

namespace braid::storage {

AddressSpace AddressSpace::of_this_process() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return {};
  std::uint64_t pages = 0;  // without /proc, only the mappings' own bound applies
  std::ifstream("/proc/self/statm") >> pages;
  return {limit.rlim_cur, pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE))};
}

std::uint64_t AddressSpace::mapped_bytes_max() const {
  return std::min(kMappedBytesMax, limit_bytes / kAddressSpacePerMappedByte);
}

bool AddressSpace::admits(std::uint64_t bytes, std::uint64_t mapped_bytes) const {
  return mapped_bytes + bytes <= mapped_bytes_max() &&
         used_bytes + bytes <= limit_bytes - limit_bytes / kAddressSpacePerFreeByte;
}

MappingRegistry& MappingRegistry::shared() {
  // It is never destroyed, because a read of a hung disk can outlast main().
  static MappingRegistry* const kRegistry = new MappingRegistry;
  return *kRegistry;
}

bool MappingRegistry::reserve(std::size_t bytes, std::size_t count_max, const AddressSpace& space) {
  const std::lock_guard lock(mutex_);
  if (reserved_count_ >= count_max || !space.admits(bytes, reserved_bytes_)) return false;
  ++reserved_count_;
  reserved_bytes_ += bytes;
  return true;
}

void MappingRegistry::release(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  --reserved_count_;
  reserved_bytes_ -= bytes;
}

std::uint64_t MappingRegistry::mapped_bytes() const {
  const std::lock_guard lock(mutex_);
  return reserved_bytes_;
}

bool MappingRegistry::is_lent(const File& file, std::uint64_t position) const {
  if (is_empty() || file.descriptor() < 0) return false;
  const Result<FileId> id = FileId::of(file);
  if (id.has_error()) return true;
  const std::lock_guard lock(mutex_);
  const auto [begin, end] = mappings_.equal_range(*id);
  return std::any_of(begin, end, [&](const auto& each) { return each.second->lent_bytes_.load() > position; });
}

Result<void> MappingRegistry::revoke(const File& file, std::uint64_t position) {
  if (is_empty() || file.descriptor() < 0) return protocol::ok();
  TRY(const FileId id, FileId::of(file));
  const std::lock_guard lock(mutex_);
  for (auto [each, end] = mappings_.equal_range(id); each != end; ++each) {
    MappedFile& mapping = *each->second;
    const std::lock_guard sends(mapping.send_mutex_);
    mapping.valid_bytes_ = std::min<std::size_t>(mapping.valid_bytes_, position);
    mapping.lent_bytes_ = std::min<std::size_t>(mapping.lent_bytes_, position);
  }
  return protocol::ok();
}

void MappingRegistry::add(MappedFile& mapping) {
  const std::lock_guard lock(mutex_);
  mappings_.emplace(mapping.id(), &mapping);
}

void MappingRegistry::remove(const MappedFile& mapping) {
  const std::lock_guard lock(mutex_);
  const auto [begin, end] = mappings_.equal_range(mapping.id());
  mappings_.erase(std::find_if(begin, end, [&](const auto& each) { return each.second == &mapping; }));
}

bool MappingRegistry::is_empty() const {
  const std::lock_guard lock(mutex_);
  return mappings_.empty();
}

bool may_overwrite(File& file, std::uint64_t position) {
  return !MappingRegistry::shared().is_lent(file, position) && evict_pages(file, position);
}

Result<void> detach_page(FileSystem& files, const std::string& path, std::uint64_t position) {
  TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kWrite, .direct = true}));
  if (!file->direct()) return protocol::ok();
  TRY(AlignedBuffer block, AlignedBuffer::allocate(kDirectAlignmentBytes));
  const std::uint64_t at = position / kDirectAlignmentBytes * kDirectAlignmentBytes;
  TRY(const std::size_t count, file->read(at, block.bytes()));
  return count == 0 ? protocol::ok() : file->write(at, ByteView(block.bytes()));
}

}  // namespace braid::storage
