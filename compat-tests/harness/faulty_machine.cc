// Preloaded into the broker by tests (faults.py): what the machine does wrong while there is a file, or for a number a
// link, of that name in the directory BRAID_TEST_FAULTS.
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cctype>
#include <chrono>
#include <cstdarg>
#include <filesystem>
#include <map>
#include <mutex>
#include <string>

namespace {

std::string path_of(const char* fault) {
  const char* const directory = getenv("BRAID_TEST_FAULTS");
  return directory == nullptr ? "" : std::string(directory) + "/" + fault;
}

bool has(const char* fault) { return access(path_of(fault).c_str(), F_OK) == 0; }

/// Where the link leads that has this name; 0 without one.
long number_of(const char* fault) {
  char text[32] = {};
  return readlink(path_of(fault).c_str(), text, sizeof text - 1) > 0 ? strtol(text, nullptr, 10) : 0;
}

bool is_below(int descriptor, const char* directory) {
  char path[4096] = {};
  const std::string link = std::string("/proc/self/fd/").append(std::to_string(descriptor));
  return readlink(link.c_str(), path, sizeof path - 1) > 0 && strstr(path, directory) != nullptr;
}

/// The faults of reads, writes and fsyncs spare the files outside the directory that the link "only-below" names.
bool is_spared(int descriptor) {
  char directory[4096] = {};
  return readlink(path_of("only-below").c_str(), directory, sizeof directory - 1) > 0 &&
         !is_below(descriptor, directory);
}

/// Treats each data directory as a disk of its own, which writes one request at a time at this rate.
void throttle(int descriptor, const iovec* pieces, int count, long mib_per_second) {
  using Clock = std::chrono::steady_clock;
  static std::mutex mutex;
  static std::map<std::string, Clock::time_point> busy_until;
  std::error_code ignored;
  const std::string file = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor), ignored);
  long bytes = 0;
  for (int index = 0; index < count; ++index) bytes += static_cast<long>(pieces[index].iov_len);
  std::unique_lock lock(mutex);
  Clock::time_point& end = busy_until[file.substr(0, file.find("/shard-0/"))];
  const long bytes_per_second = mib_per_second << 20;
  if (bytes_per_second <= 0) return;
  end = std::max(end, Clock::now()) + std::chrono::microseconds(bytes * 1'000'000 / bytes_per_second);
  const Clock::time_point done = end;
  lock.unlock();
  const auto wait_ns = std::max<long>(0, std::chrono::nanoseconds(done - Clock::now()).count());
  const timespec wait{wait_ns / 1'000'000'000, wait_ns % 1'000'000'000};
  ppoll(nullptr, 0, &wait, nullptr);
}

/// Counts the holes that were punched inside a file. The thread that punches the one with the number
/// "wait-after-holes" creates "holes-are-waiting", and waits until the fault ends.
void note_hole(int descriptor, off_t at) {
  static std::atomic<long> count = 0;
  if (struct stat status{}; fstat(descriptor, &status) != 0 || at >= status.st_size) return;
  if (++count != number_of("wait-after-holes")) return;
  std::error_code ignored;  // the test then waits in vain
  std::filesystem::create_directory(path_of("holes-are-waiting"), ignored);
  while (number_of("wait-after-holes") > 0) poll(nullptr, 0, 1);
}

template <class Function>
Function next(const char* name) {
  return reinterpret_cast<Function>(dlsym(RTLD_NEXT, name));
}

int fail(int error) {
  errno = error;
  return -1;
}

}  // namespace

extern "C" int fdatasync(int descriptor) {
  static const auto real = next<int (*)(int)>("fdatasync");
  constexpr int kLookAgainMs = 1;
  if (is_spared(descriptor)) return real(descriptor);
  while (has("syncs-wait")) poll(nullptr, 0, kLookAgainMs);
  if (const long delay_ms = number_of("sync-milliseconds")) poll(nullptr, 0, static_cast<int>(delay_ms));
  if (has("syncs-skipped")) return 0;
  return has("syncs-fail") ? fail(EIO) : real(descriptor);
}

extern "C" int sync_file_range(int descriptor, off64_t at, off64_t bytes, unsigned flags) {
  static const auto real = next<int (*)(int, off64_t, off64_t, unsigned)>("sync_file_range");
  return has("write-back-finds-no-space") && !is_spared(descriptor) ? fail(ENOSPC) : real(descriptor, at, bytes, flags);
}

extern "C" ssize_t pwritev(int descriptor, const iovec* pieces, int count, off_t at) {
  static const auto real = next<ssize_t (*)(int, const iovec*, int, off_t)>("pwritev");
  if (is_spared(descriptor)) return real(descriptor, pieces, count, at);
  if (const long rate = number_of("write-mib-per-second")) throttle(descriptor, pieces, count, rate);
  if (const long delay_ms = number_of("write-milliseconds")) poll(nullptr, 0, static_cast<int>(delay_ms));
  if (has("over-quota")) return fail(EDQUOT);
  return has("read-only") ? fail(EROFS) : real(descriptor, pieces, count, at);
}

/// "copy-reads-wait" stops the install of a replica's copy after its first chunk.
extern "C" ssize_t pread(int descriptor, void* into, size_t count, off_t at) {
  static const auto real = next<ssize_t (*)(int, void*, size_t, off_t)>("pread");
  while (at > 0 && has("copy-reads-wait") && is_below(descriptor, "/copies/")) poll(nullptr, 0, 1);
  while (has("reads-wait") && is_below(descriptor, "/shard-0/") && !is_spared(descriptor)) poll(nullptr, 0, 5);
  return real(descriptor, into, count, at);
}

extern "C" int fallocate(int descriptor, int mode, off_t at, off_t bytes) {
  static const auto real = next<int (*)(int, int, off_t, off_t)>("fallocate");
  if (struct stat status{}; mode == 0 && has("fallocate-reserves-nothing") && fstat(descriptor, &status) == 0)
    return status.st_size >= at + bytes ? 0 : ftruncate(descriptor, at + bytes);  // as on ZFS
  if (has("over-quota") && !is_spared(descriptor)) return fail(EDQUOT);
  const int result = real(descriptor, mode, at, bytes);
  if (result == 0 && (mode & FALLOC_FL_PUNCH_HOLE) != 0) note_hole(descriptor, at);
  return result;
}

/// With "ignores-case", a file whose name is in lower case can be opened under any spelling.
extern "C" int openat(int directory, const char* path, int flags, ...) {
  static const auto real = next<int (*)(int, const char*, int, ...)>("openat");
  va_list rest;
  va_start(rest, flags);
  const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  const int descriptor = real(directory, path, flags, mode);
  if (descriptor >= 0 || errno != ENOENT) return descriptor;
  if (!has("ignores-case")) return fail(ENOENT);
  std::string lower = path;
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return real(directory, lower.c_str(), flags, mode);
}

extern "C" void* mmap(void* address, size_t bytes, int protection, int flags, int descriptor, off_t at) noexcept {
  static const auto real = next<void* (*)(void*, size_t, int, int, int, off_t)>("mmap");
  if ((flags & MAP_SHARED) == 0 || !has("no-shared-mmap"))
    return real(address, bytes, protection, flags, descriptor, at);
  errno = ENODEV;
  return MAP_FAILED;
}

extern "C" ssize_t sendfile(int to, int from, off_t* at, size_t bytes) noexcept {
  static const auto real = next<ssize_t (*)(int, int, off_t*, size_t)>("sendfile");
  return has("no-sendfile-or-vmsplice") ? fail(EINVAL) : real(to, from, at, bytes);
}

extern "C" ssize_t vmsplice(int pipe, const iovec* pieces, size_t count, unsigned flags) {
  static const auto real = next<ssize_t (*)(int, const iovec*, size_t, unsigned)>("vmsplice");
  return has("no-sendfile-or-vmsplice") ? fail(ENOSYS) : real(pipe, pieces, count, flags);
}

extern "C" int socket(int family, int type, int protocol) noexcept {
  static const auto real = next<int (*)(int, int, int)>("socket");
  return family == AF_INET6 && has("no-ipv6") ? fail(EAFNOSUPPORT) : real(family, type, protocol);
}

/// With "no-threads-from", the thread with that number and all later ones fail to start.
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                              void* argument) noexcept {
  static const auto real = next<int (*)(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*)>("pthread_create");
  static std::atomic<long> count = 0;
  const long first_failing = number_of("no-threads-from");
  return first_failing > 0 && ++count >= first_failing ? EAGAIN : real(thread, attributes, run, argument);
}

extern "C" int get_nprocs() noexcept {
  static const auto real = next<int (*)()>("get_nprocs");
  return number_of("cpus") > 0 ? static_cast<int>(number_of("cpus")) : real();
}

extern "C" int sched_getaffinity(pid_t process, size_t bytes, cpu_set_t* allowed) noexcept {
  static const auto real = next<int (*)(pid_t, size_t, cpu_set_t*)>("sched_getaffinity");
  const int result = real(process, bytes, allowed);
  for (long cpu = number_of("cpus") - 1; cpu >= 0; --cpu) CPU_SET_S(static_cast<size_t>(cpu), bytes, allowed);
  return result;
}

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  static const auto real = next<int (*)(clockid_t, timespec*)>("clock_gettime");
  const int result = real(clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec += number_of("clock-seconds");
  return result;
}
