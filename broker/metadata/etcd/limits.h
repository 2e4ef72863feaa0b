#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// The sizes of the metadata history in etcd. Tests shrink them.
struct HistoryLimits {
  /// Larger payloads are stored in parts, so that reading `entries_per_read` entries returns at most 2 MiB.
  std::size_t inline_bytes_max = std::size_t{32} << 10;
  std::int64_t entries_per_read = 64;
  /// etcd accepts requests of 1.5 MiB by default.
  std::size_t part_bytes = std::size_t{512} << 10;
  /// A broker writes a snapshot after it appended an entry whose index is a multiple of this, or this many bytes.
  std::int64_t snapshot_interval = 1024;
  std::size_t snapshot_after_bytes = std::size_t{16} << 20;
  /// How many deleted entries keep their 8-byte hash. A broker that is further behind cannot verify its history.
  std::int64_t hashes_max = 4'000'000;
};

/// One snapshot deletes at most this many entries, so that their hashes fit into its request.
inline constexpr std::int64_t kDeletedEntriesMax = 16'384;
/// Queued decisions join an entry until it has this size.
inline constexpr std::size_t kMetadataEntryBytesTarget = std::size_t{256} << 10;
/// A broker that catches up applies about this much at a time.
inline constexpr std::size_t kMetadataEntriesReadBytes = std::size_t{4} << 20;

/// A broker that loses the race for the head asks the winner to pause. The pause doubles with every loss.
inline constexpr std::chrono::milliseconds kAppendPauseMin{20};
inline constexpr std::chrono::milliseconds kAppendPauseMax{2000};
/// Once a commit has timed out, later ones wait only this long until etcd is back: they hold up their connections.
inline constexpr std::chrono::milliseconds kCommitTimeoutDuringOutage{1000};
/// A disk that takes longer than this to fsync an entry counts as hung.
inline constexpr std::chrono::seconds kMetadataApplyTimeMax{30};

/// A restore raises every epoch by this much, and skips this many producer ids. No broker's copy of the
/// metadata is expected to be that far ahead of another's, and a broker that joins checks it.
inline constexpr std::int32_t kRestoreEpochMargin = 1'000'000;
inline constexpr std::int64_t kRestoreProducerIdMargin = std::int64_t{1} << 32;

}  // namespace braid::broker
