#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "protocol/base/clock.h"
#include "storage/env/split_mix.h"

namespace braid::broker {

enum class DiskCall : std::uint8_t {
  kOpen,
  kRead,
  kWrite,
  kWriteBack,
  kSync,
  kTruncate,
  kAllocate,
  kPunchHole,
  kSize,
  kRename,
  kRemoveFile,
  kMakeDirectory,
  kRemoveDirectory,
  kList,
  kSyncDirectory,
  kSpace,
};

/// What a path in a data directory belongs to.
enum class FileRole : std::uint8_t { kCommitLog, kSegment, kOther };
FileRole role_of_path(std::string_view path);

/// Stalls one call of a disk at a time for seconds, so that all other work overtakes it. For deterministic threads
/// only.
class CallStalls {
 public:
  explicit CallStalls(std::uint64_t seed) : random_(seed) {}

  /// Draws `count` kinds of call, each with the same probability, and stalls one future call of each kind for each role
  /// of a file. That stays armed until the call comes, so a rare call is as likely to stall as a frequent one.
  void arm(std::uint64_t count);
  /// Stalls happen only while they are enabled, and disabling ends the current ones. Returns the earlier setting.
  bool set_enabled(bool is_enabled);
  bool is_stalled(std::uint64_t disk) const { return stalled_disks_.contains(disk); }
  /// Blocks if this call is one to stall. It traces the call if the path begins with BRAID_TRACED_PATH.
  void enter(std::uint64_t disk, DiskCall call, std::string_view path);

 private:
  storage::SplitMix random_;
  std::map<std::pair<DiskCall, FileRole>, protocol::Instant> armed_;  // from when on
  std::set<std::uint64_t> stalled_disks_;
  bool is_enabled_ = false;
};

}  // namespace braid::broker
