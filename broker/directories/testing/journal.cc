#include "broker/directories/testing/journal.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstdio>

#include "broker/logging/log.h"

namespace braid::broker {

void count_event(std::string_view what, std::string_view detail, std::size_t count) {
  finish_logging();
  fmt::print(stderr, "{}{} {}: {}\n", kCountedPrefix, count, what, detail);
}

void report_violation(std::string_view invariant, std::string_view detail) {
  finish_logging();
  fmt::print(stderr, "{}{}: {}\n", kViolationPrefix, invariant, detail);
}

std::string read_journal(int descriptor, std::size_t begin) {
  std::string text;
  std::array<char, 16384> buffer{};
  while (true) {
    const ssize_t count = ::pread(descriptor, buffer.data(), buffer.size(), static_cast<off_t>(begin + text.size()));
    if (count <= 0) return text;
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
}

std::string own_journal(std::size_t begin) {
  finish_logging();
  return read_journal(STDERR_FILENO, begin);
}

}  // namespace braid::broker
