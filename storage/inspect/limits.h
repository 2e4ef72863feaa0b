#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// A capture is repeated if a file is created or deleted during it. It takes a few calls, so that is rare.
inline constexpr int kCaptureAttemptsMax = 8;
/// How far the search for the log's end looks beyond an invalid entry. This is several times the default batch limit.
inline constexpr std::int64_t kLogEndSearchBytes = std::int64_t{8} << 20;
/// In a changing directory, a finding is reported once this many consecutive passes have made it. Two would not be
/// enough, because two different races can cause the same error message.
inline constexpr int kPassesToConfirm = 4;
/// Leaves room for a confirmation after several passes that lost a race.
inline constexpr int kInspectionPassesMax = 10;
/// The findings that one pass remembers for the next, which take a few MiB.
inline constexpr std::size_t kRememberedFindingsMax = 10'000;
/// Output up to this size is held back until its pass has succeeded, so a repeated pass can replace it.
inline constexpr std::size_t kHeldOutputBytesMax = 64 * 1024;

}  // namespace braid::storage
