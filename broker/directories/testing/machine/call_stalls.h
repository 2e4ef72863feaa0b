#pragma once

#include <cstdint>
#include <map>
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

/// Stalls single file system calls for seconds, while all other calls continue. For deterministic threads only.
class CallStalls {
 public:
  explicit CallStalls(std::uint64_t seed) : random_(seed) {}

  /// Draws `count` pairs of a call and a role, each with the same probability, and stalls one future call of each. A
  /// pair stays armed until its call comes, so a rare call is as likely to stall as a frequent one.
  void arm(std::uint64_t count);
  /// Stalls happen only while they are enabled, and disabling ends the current ones. Returns the earlier setting.
  bool set_enabled(bool is_enabled);
  /// Blocks if this call is one to stall.
  void enter(DiskCall call, std::string_view path);

 private:
  storage::SplitMix random_;
  std::map<std::pair<DiskCall, FileRole>, protocol::Instant> armed_;  // from when on
  bool is_enabled_ = false;
};

}  // namespace braid::broker
