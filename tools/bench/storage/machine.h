#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/file_system.h"

/// What a benchmark asks the machine, through /proc, and does to it.
namespace braid::storage {

/// Seconds on the monotonic clock.
double seconds_now();
/// Of this process and all its threads, user and system.
double cpu_seconds();
std::uint64_t open_descriptors();
/// Heap in use, without blocks that are mappings of their own (the tail's slabs).
std::uint64_t heap_bytes();
std::uint64_t available_memory_bytes();
std::string kernel_release();
/// A small file of the kernel's; "" where there is none.
std::string text_of(const std::string& directory, std::string_view name);
/// The number behind `name` in such a text; 0 where there is none.
std::uint64_t number_behind(std::string_view text, std::string_view name);
/// What a directory of the kernel's holds; nothing where there is none.
std::vector<std::string> names_in(const std::string& directory);
/// False where that is not permitted.
bool drop_page_cache();
/// Reads a file of holes, so that the pages that it takes have been given to this machine by its host before anything
/// is measured.
void touch_memory(FileSystem& files, std::uint64_t bytes);

}  // namespace braid::storage
