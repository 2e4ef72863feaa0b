#include "tools/bench/host/page_cache_limit.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "tools/bench/host/units.h"

namespace braid::bench {
namespace {

std::uint64_t system_page_bytes() { return static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)); }

/// 1 for each page of the file that is in the page cache. Empty if the kernel does not tell.
std::vector<unsigned char> cached_pages(const Descriptor& file, std::uint64_t size_bytes) {
  void* const address = ::mmap(nullptr, size_bytes, PROT_READ, MAP_SHARED, file.number(), 0);
  if (address == MAP_FAILED) return {};
  std::vector<unsigned char> pages((size_bytes + system_page_bytes() - 1) / system_page_bytes());
  if (::mincore(address, size_bytes, pages.data()) != 0) pages.clear();
  ::munmap(address, size_bytes);
  for (unsigned char& page : pages) page &= 1U;
  return pages;
}

FileMappings read_file_mappings(const std::string& process_directory) {
  constexpr std::uint64_t kMapsBytesMax = 16 * kMiB;
  FileMappings mappings;
  std::istringstream lines(read_text(process_directory + "maps", kMapsBytesMax));
  for (std::string line; std::getline(lines, line);) {  // "7f00-7f80 r--s 00000000 fe:00 1234 /path"
    FileMapping mapping;
    std::uint64_t end = 0;
    std::uint64_t inode = 0;
    char dash = 0;
    std::string permissions;
    std::string device;
    std::istringstream fields(line);
    fields >> std::hex >> mapping.address >> dash >> end >> permissions >> mapping.position >> device >> std::dec >>
        inode;
    mapping.bytes = end - mapping.address;
    if (fields && permissions == "r--s") mappings.emplace(inode, mapping);
  }
  return mappings;
}

/// Evicts the part of a file's range that lies in the mapping. Sets errno if it fails.
bool page_out(const Descriptor& process, const FileMapping& mapping, std::uint64_t begin, std::uint64_t end) {
  begin = std::max(begin, mapping.position);
  end = std::min(end, mapping.position + mapping.bytes);
  if (begin >= end) return true;
  // NOLINTNEXTLINE(performance-no-int-to-ptr): an address in the other process
  const iovec range{reinterpret_cast<void*>(mapping.address + begin - mapping.position), end - begin};
  return ::syscall(SYS_process_madvise, process.number(), &range, 1, MADV_PAGEOUT, 0) >= 0;
}

}  // namespace

Outcome<> page_out_mappings(pid_t process, const std::string& directory) {
  const std::string process_directory = fmt::format("/proc/{}/", process);
  const Descriptor handle(static_cast<int>(::syscall(SYS_pidfd_open, process, 0)));
  if (handle.number() < 0 || open_for_reading(process_directory + "maps").number() < 0)
    return system_failure(fmt::format("cannot inspect process {}", process));
  const FileMappings mappings = read_file_mappings(process_directory);
  for (const FileUsage& file : list_files(directory)) {
    struct stat status{};
    if (::stat(fmt::format("{}/{}", directory, file.path).c_str(), &status) != 0) continue;  // it was deleted
    for (auto [each, end] = mappings.equal_range(status.st_ino); each != end; ++each)
      if (!page_out(handle, each->second, 0, file.size_bytes) && errno != ENOMEM)  // ENOMEM: it is no longer mapped
        return system_failure("cannot page out " + file.path);
  }
  return {};
}

PageCacheLimit::PageCacheLimit(pid_t process, const std::string& directory, std::uint64_t limit_bytes)
    : process_directory_(fmt::format("/proc/{}/", process)),
      process_(static_cast<int>(::syscall(SYS_pidfd_open, process, 0))),
      step_bytes_(std::max(limit_bytes / 3, kMiB)),
      evicted_at_bytes_(disk_read_bytes()) {
  constexpr std::uint64_t kFileBytesMin = 64 * kKiB;  // thousands of small index files would cost more than they hold
  for (const FileUsage& file : list_files(directory))
    if (file.allocated_bytes >= kFileBytesMin)
      files_.push_back({fmt::format("{}/{}", directory, file.path), file.size_bytes});
  thread_ = std::thread([this] { run(); });
}

std::uint64_t PageCacheLimit::stop() {
  if (!thread_.joinable()) return cached_bytes_max_;
  stopping_ = true;
  thread_.join();
  for (CachedFile& file : files_) file.old_pages.clear();
  evict_old_pages();  // only counts now
  return cached_bytes_max_;
}

std::uint64_t PageCacheLimit::disk_read_bytes() const {
  return number_of(read_text(process_directory_ + "io"), "\nread_bytes");
}

void PageCacheLimit::run() {
  constexpr double kPollSeconds = 0.01;
  while (!stopping_) {
    wait_for_events(-1, 0, kPollSeconds);
    const std::uint64_t read_bytes = disk_read_bytes();
    if (read_bytes < evicted_at_bytes_ + step_bytes_) continue;
    evicted_at_bytes_ = read_bytes;
    evict_old_pages();
  }
}

void PageCacheLimit::evict_old_pages() {
  const FileMappings mappings = read_file_mappings(process_directory_);
  std::uint64_t cached_bytes = 0;
  for (CachedFile& file : files_) cached_bytes += evict_old_pages_of(file, mappings);
  cached_bytes_max_ = std::max(cached_bytes_max_, cached_bytes);
}

std::uint64_t PageCacheLimit::evict_old_pages_of(CachedFile& file, const FileMappings& mappings) const {
  const Descriptor opened = open_for_reading(file.path);
  struct stat status{};
  if (opened.number() < 0 || ::fstat(opened.number(), &status) != 0) return 0;  // it was deleted
  std::vector<unsigned char> pages = cached_pages(opened, file.size_bytes);
  const auto cached = static_cast<std::uint64_t>(std::ranges::count(pages, 1));
  const auto [first_mapping, mappings_end] = mappings.equal_range(status.st_ino);
  const std::vector<unsigned char>& old = file.old_pages;
  for (auto run = std::ranges::find(old, 1); run != old.end();) {
    const auto run_end = std::find(run, old.end(), 0);
    const std::uint64_t begin = static_cast<std::uint64_t>(run - old.begin()) * system_page_bytes();
    const std::uint64_t end = static_cast<std::uint64_t>(run_end - old.begin()) * system_page_bytes();
    for (auto mapping = first_mapping; mapping != mappings_end; ++mapping)
      page_out(process_, mapping->second, begin, end);  // a refusal shows in stop()
    ::posix_fadvise(opened.number(), static_cast<off_t>(begin), static_cast<off_t>(end - begin), POSIX_FADV_DONTNEED);
    run = std::find(run_end, old.end(), 1);
  }
  // A page that resisted is tried again by the step after the next, so that one that was read again stays for a while.
  for (std::size_t page = 0; page < std::min(pages.size(), old.size()); ++page)
    if (old[page] != 0) pages[page] = 0;
  file.old_pages = std::move(pages);
  return cached * system_page_bytes();
}

}  // namespace braid::bench
