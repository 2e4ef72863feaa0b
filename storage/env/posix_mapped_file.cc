#include <fcntl.h>
#include <linux/magic.h>
#include <setjmp.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <utility>

#include "storage/env/mapped_file.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/mapping_registry.h"
#include "storage/env/posix_paced_reads.h"
#include "storage/env/read_progress.h"

namespace braid::storage {
namespace {

using PageStates = std::array<unsigned char, kResidencyPagesMax>;

std::size_t page_bytes() {
  static const auto bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  return bytes;
}

void* address_of(ByteView bytes) { return const_cast<std::byte*>(bytes.data()); }

/// A refused hint only makes reads slower.
void advise(ByteView pages, int advice) { static_cast<void>(::madvise(address_of(pages), pages.size(), advice)); }

/// Answers which pages of a mapping are in the page cache, from a window that one mincore call fills.
class ResidencyWindow {
 public:
  explicit ResidencyWindow(ByteView mapping) : mapping_(mapping) {}

  bool covers(std::size_t page) const { return page >= begin_ && page < end_; }
  /// Looks at the pages [begin, end), as far as they fit. False if the kernel does not tell.
  bool move_to(std::size_t begin, std::size_t end) {
    begin_ = end_ = begin;
    const std::size_t count = std::min(end - begin, states_.size());
    if (::mincore(address_of(mapping_.subspan(begin * page_bytes())), count * page_bytes(), states_.data()) != 0)
      return false;
    end_ = begin + count;
    return true;
  }
  bool is_resident(std::size_t page) const { return (states_[page - begin_] & 1) != 0; }

 private:
  const ByteView mapping_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  PageStates states_{};
};

/// The last of the leading parts that are close enough to each other to share a mincore call.
ByteView last_neighbour(std::span<const ByteView> parts) {
  ByteView last = parts.front();
  for (const ByteView next : parts.subspan(1)) {
    const std::ptrdiff_t gap = next.data() - last.data() - std::ssize(last);
    const auto spanned = static_cast<std::size_t>(next.data() - parts.front().data());
    if (gap < 0 || gap > kResidencyGapBytesMax || spanned > kResidencyPagesMax * page_bytes()) break;
    last = next;
  }
  return last;
}

bool is_on_tmpfs(int descriptor) {
  struct statfs volume{};
  return ::fstatfs(descriptor, &volume) == 0 && volume.f_type == TMPFS_MAGIC;
}

bool may_be_in_socket(const File& file) { return file.descriptor() >= 0 && !is_on_tmpfs(file.descriptor()); }

/// Looks up at most kResidencyPagesMax pages of a file that need not be mapped. False if the kernel does not tell.
bool load_page_states(const File& file, std::uint64_t first_page, std::span<unsigned char> states) {
  const std::size_t bytes = states.size() * page_bytes();
  void* const address =
      ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file.descriptor(), static_cast<off_t>(first_page * page_bytes()));
  if (address == MAP_FAILED) return false;
  const bool is_known = ::mincore(address, bytes, states.data()) == 0;
  static_cast<void>(::munmap(address, bytes));  // the range is valid
  return is_known;
}

/// Whether any of at most kResidencyPagesMax pages is in the page cache. True if the kernel does not tell.
bool is_any_page_cached(const File& file, std::uint64_t first_page, std::size_t count) {
  PageStates states{};
  return !load_page_states(file, first_page, std::span(states).first(count)) ||
         std::ranges::any_of(states, [](unsigned char state) { return (state & 1) != 0; });
}

thread_local std::atomic<sigjmp_buf*> sigbus_target{nullptr};
struct sigaction earlier_sigbus_action{};

void on_sigbus(int number, siginfo_t* info, void* context) {
  const bool is_fault = info->si_code > 0;
  if (sigjmp_buf* const target = sigbus_target.load(); target != nullptr && is_fault) {
    // Restoring the mask here saves sigsetjmp a system call. SA_NODEFER would not do: ThreadSanitizer overrides it.
    static_cast<void>(::pthread_sigmask(SIG_SETMASK, &static_cast<ucontext_t*>(context)->uc_sigmask, nullptr));
    siglongjmp(*target, 1);
  }
  // A fault happens again when this handler returns.
  static_cast<void>(::sigaction(number, &earlier_sigbus_action, nullptr));
  if (!is_fault) static_cast<void>(::raise(number));
}

bool install_sigbus_handler() {
  struct sigaction action{};
  action.sa_sigaction = on_sigbus;
  action.sa_flags = SA_SIGINFO;
  return ::sigaction(SIGBUS, &action, &earlier_sigbus_action) == 0;
}

}  // namespace

Result<FileId> FileId::of(const File& file) {
  struct stat status{};
  if (::fstat(file.descriptor(), &status) != 0) return file_error(errno);
  return FileId{status.st_dev, status.st_ino};
}

std::shared_ptr<MappedFile> MappedFile::map(std::shared_ptr<File> file, std::size_t size_bytes, ReadPattern pattern,
                                            std::size_t disk_number) {
  if (file->descriptor() < 0) return nullptr;
  static const bool catches_sigbus = install_sigbus_handler();
  const Result<FileId> file_id = FileId::of(*file);
  if (!catches_sigbus || file_id.has_error()) return nullptr;
  void* const address = ::mmap(nullptr, size_bytes, PROT_READ, MAP_SHARED, file->descriptor(), 0);
  if (address == MAP_FAILED) return nullptr;
  const ByteView mapped(static_cast<const std::byte*>(address), size_bytes);
  // With MADV_SEQUENTIAL or MADV_HUGEPAGE, the kernel reads ahead asynchronously only for a reader that began at byte
  // 0.
  if (pattern == ReadPattern::kScattered) advise(mapped, MADV_RANDOM);
  return std::shared_ptr<MappedFile>(new MappedFile(std::move(file), *file_id, mapped, disk_number));
}

MappedFile::MappedFile(std::shared_ptr<File> file, FileId file_id, ByteView mapped, std::size_t disk_number)
    : file_(std::move(file)),
      descriptor_(file_->descriptor()),
      id_(file_id),
      disk_(disk_number),
      may_splice_(may_be_in_socket(*file_)),
      bytes_(mapped),
      valid_bytes_(mapped.size()) {
  MappingRegistry::shared().add(*this);
}

MappedFile::~MappedFile() {
  static_cast<void>(::munmap(address_of(bytes_), bytes_.size()));  // the range is valid
  MappingRegistry::shared().remove(*this);
  MappingRegistry::shared().release(bytes_.size());
}

void MappedFile::lend(ByteView part) {
  const std::size_t end = position_of(part) + part.size();
  std::size_t known = lent_bytes_.load();
  while (known < end && !lent_bytes_.compare_exchange_weak(known, end)) continue;
}

protocol::RecycledVector<ByteView> MappedFile::find_missing(std::span<const ByteView> parts) const {
  const std::size_t page_size = page_bytes();
  const auto end_page = [&](ByteView part) { return (position_of(part) + part.size() + page_size - 1) / page_size; };
  protocol::RecycledVector<ByteView> missing;
  ResidencyWindow window(bytes_);
  for (; !parts.empty(); parts = parts.subspan(1)) {
    const ByteView part = parts.front();
    const std::size_t end = end_page(part);
    std::size_t page = position_of(part) / page_size;
    while (page < end && (window.covers(page) || window.move_to(page, end_page(last_neighbour(parts)))) &&
           window.is_resident(page))
      ++page;
    if (page == end) continue;
    const std::ptrdiff_t gap = missing.empty() ? -1 : part.data() - missing.back().data() - std::ssize(missing.back());
    if (gap >= 0 && static_cast<std::size_t>(gap) < page_size) {
      missing.back() = ByteView(missing.back().data(), part.data() + part.size());
    } else {
      missing.push_back(part);
    }
  }
  return missing;
}

void MappedFile::prefetch(std::span<const ByteView> parts) const {
  protocol::RecycledVector<FileRange> ranges;
  ranges.reserve(parts.size());
  for (const ByteView part : parts) ranges.push_back({position_of(part), part.size()});
  if (file_->is_paced()) return file_->prefetch(ranges);
  hint_unpaced(*file_, ranges);
}

void MappedFile::release_pages() const { advise(bytes_, MADV_DONTNEED); }

std::optional<std::uint64_t> MappedFile::deleted_bytes() const {
  constexpr std::uint64_t kStatBlockBytes = 512;
  struct stat status{};
  if (::fstat(descriptor_, &status) != 0) return 0;  // as for a stale NFS handle
  if (status.st_nlink > 0) return std::nullopt;
  return static_cast<std::uint64_t>(status.st_blocks) * kStatBlockBytes;
}

bool call_catching_sigbus(void (*function)(const void*), const void* argument) {
  ReadProgress::step();
  sigjmp_buf target;
  if (sigsetjmp(target, 0) != 0) {
    sigbus_target.store(nullptr, std::memory_order_relaxed);
    return false;
  }
  sigbus_target.store(&target, std::memory_order_relaxed);
  std::atomic_signal_fence(std::memory_order_seq_cst);
  function(argument);
  std::atomic_signal_fence(std::memory_order_seq_cst);
  sigbus_target.store(nullptr, std::memory_order_relaxed);
  return true;
}

bool evict_pages(File& file, std::uint64_t position) {
  if (!may_be_in_socket(file)) return true;
  const Result<std::uint64_t> size = file.size();
  if (size.has_error()) return false;
  if (position >= *size) return true;
  if (file.sync().has_error()) return false;
  // The kernel evicts only clean folios that lie wholly in the range. If it does not, mincore shows that.
  const auto begin = static_cast<off_t>(position / kFolioBytesMax * kFolioBytesMax);
  static_cast<void>(::posix_fadvise(file.descriptor(), begin, 0, POSIX_FADV_DONTNEED));
  // The file is mapped piece by piece, because all of it might not fit into a limited address space.
  const std::uint64_t end = (*size + page_bytes() - 1) / page_bytes();
  for (std::uint64_t page = position / page_bytes(); page < end; page += kResidencyPagesMax)
    if (is_any_page_cached(file, page, std::min<std::size_t>(kResidencyPagesMax, end - page))) return false;
  return true;
}

bool is_page_cached(const File& file, std::uint64_t position) {
  return may_be_in_socket(file) && is_any_page_cached(file, position / page_bytes(), 1);
}

std::vector<FileRange> find_uncached(const File& file, std::span<const FileRange> ranges) {
  const auto end_page = [](const FileRange& range) {
    return (range.at + range.bytes + page_bytes() - 1) / page_bytes();
  };
  std::vector<FileRange> uncached;
  PageStates states{};
  std::uint64_t window_begin = 0;
  std::uint64_t window_end = 0;
  std::uint64_t page = 0;
  for (auto range = ranges.begin(); range != ranges.end(); ++range) {
    for (page = std::max(page, range->at / page_bytes()); page < end_page(*range); ++page) {
      if (page >= window_end) {
        window_begin = page;
        for (auto last = range; last != ranges.end() && last->at / page_bytes() < page + states.size(); ++last)
          window_end = std::clamp(end_page(*last), window_end, page + states.size());
        if (!load_page_states(file, page, std::span(states).first(window_end - page))) states.fill(0);
      }
      if ((states[page - window_begin] & 1) != 0) continue;
      if (uncached.empty() || uncached.back().at + uncached.back().bytes < page * page_bytes())
        uncached.push_back({page * page_bytes(), 0});
      uncached.back().bytes += page_bytes();
    }
  }
  return uncached;
}

}  // namespace braid::storage
