#pragma once

#include <cstddef>
#include <string>
#include <string_view>

/// What a simulated run reports. It is written to standard error, between the lines of the broker's log, and the
/// process that started the run reads it from there.
namespace braid::broker {

inline constexpr std::string_view kCountedPrefix = "simulation counts: ";
inline constexpr std::string_view kViolationPrefix = "simulation violation: ";

/// Records a fault or another event. `what` is a plural noun, and `detail` is only for the reader.
void count_event(std::string_view what, std::string_view detail = {}, std::size_t count = 1);
/// Counts an event that is too frequent for a line of its own. write_tallies() records the sums.
void tally_event(const std::string& what);
void write_tallies();
/// Writes a line without changing the course of the run. It may overtake lines of the broker's log.
void trace_event(std::string_view text);
void report_violation(std::string_view invariant, std::string_view detail);
bool has_violations();
/// All that was written to a file from `begin` on.
std::string read_journal(int descriptor, std::size_t begin = 0);
/// The same for this process's standard error, with every line that the broker has logged so far.
std::string own_journal(std::size_t begin = 0);

}  // namespace braid::broker
