#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// A larger step of the wall clock is a jump. NTP's ordinary corrections are far smaller.
inline constexpr std::int64_t kClockStepMsMax = 60'000;
/// A longer downtime is a gap, because a start cannot tell it from a wrong clock.
inline constexpr std::int64_t kOrdinaryDowntimeMsMax = std::int64_t{24} * 60 * 60 * 1000;
/// After the clock was set back, new timestamps follow the earlier clock for at least this much uptime. That deletes
/// nothing and delays no expiry, so a short grace period does not end it.
inline constexpr std::int64_t kSetbackWaitMsMin = std::int64_t{24} * 60 * 60 * 1000;
/// How many jumps are kept, and how many corrections. Together they fit into one block of the file system.
inline constexpr std::size_t kClockJumpsMax = 48;
/// Stored times and offsets are within about 140,000 years, so their sums cannot overflow.
inline constexpr std::int64_t kClockValueMsMax = std::int64_t{1} << 52;
/// A longer gap stands for the wait of a cluster member for its peers. An old cleaner-state can have a gap of half the
/// range, which does not.
inline constexpr std::int64_t kMeasuredGapMsMax = kClockValueMsMax / 8 * 5;
inline constexpr std::int64_t kUnmeasuredGapMs = kClockValueMsMax / 8 * 6;
/// A new member of a cluster normally hears its peers within a second. Its wait is logged only after this.
inline constexpr std::int64_t kUnreportedPeerWaitMs = 60'000;

/// How often the clock is saved. A crash adds at most this much to the next downtime.
inline constexpr std::int64_t kClockSaveIntervalMs = std::int64_t{10} * 60 * 1000;
/// During a wait, the interval is a sixteenth of the time waited, within these bounds. A crash repeats that much.
inline constexpr std::int64_t kWaitSaveIntervalMsMin = 1000;
inline constexpr std::int64_t kWaitSaveIntervalMsMax = 10'000;
inline constexpr std::uint64_t kCleanerStateBytesMax = std::uint64_t{64} << 20;

}  // namespace braid::storage
