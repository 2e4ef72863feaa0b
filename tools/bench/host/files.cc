#include "tools/bench/host/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <future>
#include <set>

#include "storage/env/unsupported_call.h"
#include "tools/bench/host/units.h"

namespace braid::bench {

Descriptor open_for_reading(const std::string& path) { return Descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC)); }

std::string read_text(const std::string& path, std::uint64_t bytes_max) {
  const Descriptor file = open_for_reading(path);
  struct stat status{};
  if (file.number() < 0 || ::fstat(file.number(), &status) != 0) return {};
  const off_t begin = std::max<off_t>(0, status.st_size - static_cast<off_t>(bytes_max));
  std::string text;
  std::array<char, 4 * kKiB> buffer{};
  while (text.size() < bytes_max) {
    const ssize_t count = ::pread(file.number(), buffer.data(), buffer.size(), begin + std::ssize(text));
    if (count <= 0) break;
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
  return text;
}

std::string_view field_of(std::string_view text, std::string_view label) {
  const std::size_t at = text.find(label);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(std::min(text.find_first_not_of(" \t:", at + label.size()), text.size()));
  return text.substr(0, text.find('\n'));
}

std::uint64_t number_of(std::string_view text, std::string_view label) {
  const std::string_view field = field_of(text, label);
  double number = 0;  // Prometheus may use an exponent
  std::from_chars(field.data(), field.data() + field.size(), number);
  return static_cast<std::uint64_t>(std::max(0.0, number));
}

Outcome<Descriptor> create_file(const std::string& path) {
  Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, DEFFILEMODE));
  if (file.number() < 0) return system_failure("cannot create " + path);
  return file;
}

Outcome<> write_text(const std::string& path, std::string_view text) {
  const std::string temporary = path + ".tmp";
  TRY(const Descriptor file, create_file(temporary));
  while (!text.empty()) {
    const ssize_t count = ::write(file.number(), text.data(), text.size());
    if (count < 0) break;
    text.remove_prefix(static_cast<std::size_t>(count));
  }
  if (text.empty() && std::rename(temporary.c_str(), path.c_str()) == 0) return {};
  const int error = errno;
  ::unlink(temporary.c_str());
  return system_failure("cannot write " + path, error);
}

Outcome<> ensure_directory(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return system_failure("cannot create the directory " + path, error.value());
  if (::access(path.c_str(), W_OK | X_OK) != 0) return system_failure("cannot write to " + path);
  return {};
}

Outcome<std::string> create_unique_directory(const std::string& prefix) {
  std::error_code error;
  std::string path = std::filesystem::absolute(prefix + "XXXXXX", error);
  if (error || ::mkdtemp(path.data()) == nullptr) return system_failure("cannot create the directory " + prefix + "*");
  return path;
}

Outcome<> remove_tree(const std::string& path) {
  // With the discard mount option each unlink may wait for the disk, so directories are removed in parallel.
  constexpr std::size_t kRemovalThreads = 16;
  std::set<std::filesystem::path, std::greater<>> children_first;
  for (const FileUsage& file : list_files(path))
    children_first.insert((std::filesystem::path(path) / file.path).parent_path());
  const std::vector<std::filesystem::path> folders(children_first.begin(), children_first.end());
  std::atomic<std::size_t> next{0};
  const auto remove_folders = [&] {
    std::error_code ignored;  // the final pass reports what remains
    for (std::size_t i = next++; i < folders.size(); i = next++) std::filesystem::remove_all(folders[i], ignored);
  };
  std::array<std::future<void>, kRemovalThreads> tasks;
  for (auto& task : tasks) task = std::async(remove_folders);
  for (auto& task : tasks) task.get();

  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) return system_failure("cannot remove " + path, error.value());
  return {};
}

std::vector<std::string> list_names(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error))
    names.push_back(entry->path().filename());
  return names;
}

std::vector<FileUsage> list_files(const std::string& directory) {
  const std::string root = directory + "/";
  std::vector<FileUsage> files;
  std::vector<std::string> folders{""};
  while (!folders.empty()) {
    const std::string folder = std::move(folders.back());
    folders.pop_back();
    for (const std::string& name : list_names(root + folder)) {
      const std::string path = folder + name;
      struct stat status{};
      if (::lstat((root + path).c_str(), &status) != 0) continue;
      if (S_ISDIR(status.st_mode)) folders.push_back(path + "/");
      if (S_ISREG(status.st_mode))
        files.push_back({path, static_cast<std::uint64_t>(status.st_size),
                         static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE});
    }
  }
  return files;
}

Outcome<> sync_file_system(const std::string& directory) {
  const Descriptor folder(::open(directory.c_str(), O_RDONLY | O_CLOEXEC));
  if (folder.number() >= 0 && ::syncfs(folder.number()) == 0) return {};
  if (folder.number() < 0 || !storage::is_unsupported_call(errno)) return system_failure("cannot sync " + directory);
  ::sync();
  return {};
}

Outcome<> evict_from_page_cache(const std::string& directory) {
  TRY_DO(sync_file_system(directory));  // the kernel keeps dirty pages
  const std::string root = directory + "/";
  for (const FileUsage& usage : list_files(directory)) {
    if (usage.allocated_bytes == 0) continue;
    const Descriptor file(::open((root + usage.path).c_str(), O_RDONLY | O_CLOEXEC));
    const int error = file.number() < 0 ? errno : ::posix_fadvise(file.number(), 0, 0, POSIX_FADV_DONTNEED);
    if (storage::is_unsupported_call(error)) return {};  // a cold read that hits the cache is marked in the report
    if (error != 0 && error != ENOENT) return system_failure("cannot evict " + usage.path, error);
  }
  return {};
}

Outcome<> await_write_back(const std::string& directory) {
  const std::string root = directory + "/";
  for (const FileUsage& usage : list_files(directory)) {
    const Descriptor file = open_for_reading(root + usage.path);
    if (file.number() < 0 ? errno == ENOENT : ::sync_file_range(file.number(), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE) == 0)
      continue;
    if (storage::is_unsupported_call(errno)) return sync_file_system(directory);
    return system_failure("cannot wait for the write-back of " + usage.path);
  }
  return {};
}

}  // namespace braid::bench
