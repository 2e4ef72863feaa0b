#include "broker/directories/testing/machine/journal.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <map>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/logging/log.h"

namespace braid::broker {

namespace {

std::map<std::string, std::size_t> journal_tallies;
bool journal_has_violations = false;

/// The minutes and seconds of the wall clock, as the broker's log shows them.
std::string journal_time() {
  const std::int64_t now_ms = virtual_wall_now().milliseconds;
  return fmt::format("{:02}:{:02}.{:03}", now_ms / 60'000 % 60, now_ms / 1000 % 60, now_ms % 1000);
}

}  // namespace

void count_event(std::string_view what, std::string_view detail, std::size_t count) {
  flush_log();
  fmt::print(stderr, "{}{} {}: {} [{}]\n", kCountedPrefix, count, what, detail, journal_time());
}

void trace_event(std::string_view text) { fmt::print(stderr, "trace: {} [{}]\n", text, journal_time()); }

void tally_event(const std::string& what) { ++journal_tallies[what]; }

void write_tallies() {
  for (const auto& [what, count] : std::exchange(journal_tallies, {})) count_event(what, {}, count);
}

void report_violation(std::string_view invariant, std::string_view detail) {
  journal_has_violations = true;
  flush_log();
  fmt::print(stderr, "{}{}: {} [{}]\n", kViolationPrefix, invariant, detail, journal_time());
}

bool has_violations() { return journal_has_violations; }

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
  flush_log();
  return read_journal(STDERR_FILENO, begin);
}

}  // namespace braid::broker
