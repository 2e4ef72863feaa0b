#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/descriptor.h"
#include "tools/bench/host/client_names.h"
#include "tools/bench/host/units.h"

namespace braid::bench {

using storage::Descriptor;

/// Its number is negative if the file cannot be opened.
Descriptor open_for_reading(const std::string& path);
/// The end of a file. Empty if it cannot be read: this is for logs and for /proc, where entries may be absent.
std::string read_text(const std::string& path, std::uint64_t bytes_max = 64 * kKiB);
/// The rest of the line after the first `label` in `text`, without leading blanks and colons. Empty if there is none.
std::string_view field_of(std::string_view text, std::string_view label);
/// The number that starts that field, or 0.
std::uint64_t number_of(std::string_view text, std::string_view label);

/// Creates or truncates a file.
Outcome<Descriptor> create_file(const std::string& path);
/// Replaces a file atomically.
Outcome<> write_text(const std::string& path, std::string_view text);
/// Creates a directory and its parents if necessary, and checks that it is writable.
Outcome<> ensure_directory(const std::string& path);
/// Creates a directory named `prefix` and a unique suffix. Returns its absolute path.
Outcome<std::string> create_unique_directory(const std::string& prefix);
Outcome<> remove_tree(const std::string& path);

/// The names in a directory; none if it cannot be read.
std::vector<std::string> list_names(const std::string& directory);

struct FileUsage {
  std::string path;  // relative to the listed directory
  std::uint64_t size_bytes = 0;
  std::uint64_t allocated_bytes = 0;
};
/// All regular files below a directory. Files that are deleted meanwhile are left out.
std::vector<FileUsage> list_files(const std::string& directory);

/// Writes all dirty pages of the directory's file system to disk.
Outcome<> sync_file_system(const std::string& directory);
/// Drops the files below a directory from the page cache, except for mapped pages. Needs no privileges.
Outcome<> evict_from_page_cache(const std::string& directory);
/// Waits for the write-back that has already begun below a directory. Evicting a file begins it for its dirty pages.
Outcome<> await_write_back(const std::string& directory);

}  // namespace braid::bench
