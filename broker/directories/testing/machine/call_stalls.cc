#include "broker/directories/testing/machine/call_stalls.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <cstdlib>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

constexpr std::array kDiskCallNames = {
    "open",           "read", "write",  "write_back",  "sync",           "truncate",         "allocate",
    "punch_hole",     "size", "rename", "remove_file", "make_directory", "remove_directory", "list",
    "sync_directory", "space"};
static_assert(kDiskCallNames.size() == static_cast<std::size_t>(DiskCall::kSpace) + 1);

/// Stalls are spread over a part of an episode, and last long enough for files to be freed and reused meanwhile.
constexpr std::uint64_t kStallDelayMsMax = 2000;
constexpr std::uint64_t kStallMsMin = 800;
constexpr std::uint64_t kStallMsMax = 4000;

}  // namespace

FileRole role_of_path(std::string_view path) {
  if (path.starts_with("commitlog")) return FileRole::kCommitLog;
  return path.starts_with("relocated") || path.ends_with(".log") ? FileRole::kSegment : FileRole::kOther;
}

void CallStalls::arm(std::uint64_t count) {
  for (; count > 0; --count) {
    const auto call = static_cast<DiskCall>(random_.below(kDiskCallNames.size()));
    for (const FileRole role : {FileRole::kCommitLog, FileRole::kSegment, FileRole::kOther})
      armed_.try_emplace({call, role}, virtual_now() + std::chrono::milliseconds(random_.below(kStallDelayMsMax)));
  }
}

bool CallStalls::set_enabled(bool is_enabled) {
  if (!is_enabled) wake_threads(this);
  return std::exchange(is_enabled_, is_enabled);
}

void CallStalls::enter(std::uint64_t disk, DiskCall call, std::string_view path) {
  static const char* const traced = std::getenv("BRAID_TRACED_PATH");
  if (traced != nullptr && path.starts_with(traced))
    trace_event(fmt::format("{} {} on {}", kDiskCallNames.at(static_cast<std::size_t>(call)), path, own_thread_name()));
  if (!is_enabled_ || stalled_disks_.contains(disk)) return;
  const auto found = armed_.find({call, role_of_path(path)});
  // Some calls are passed over, or only the first of a job's several calls could stall.
  if (found == armed_.end() || virtual_now() < found->second || random_.chance(1, 4)) return;
  armed_.erase(found);
  stalled_disks_.insert(disk);
  const std::uint64_t duration_ms = kStallMsMin + random_.below(kStallMsMax - kStallMsMin);
  count_event(fmt::format("stalls of {}", kDiskCallNames.at(static_cast<std::size_t>(call))),
              fmt::format("{} on {} for {} ms", path, own_thread_name(), duration_ms));
  block_on(this, std::chrono::milliseconds(duration_ms));
  stalled_disks_.erase(disk);
}

}  // namespace braid::broker
