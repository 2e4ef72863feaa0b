#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Bounds of the delivery to share groups, with their reasons.
namespace braid::broker {

/// Ranges of offsets that a share partition tracks per record lock. Complete ranges pile up above a record that stays
/// locked; at this bound no new records are delivered until it is complete.
inline constexpr std::size_t kSpansPerLockMax = 4;
/// Ranges of records that can wait out a back-off in one share partition while new records are still delivered. With
/// the complete ranges between them, a snapshot of the state takes about 500 KB.
inline constexpr std::size_t kWaitingRangesMax = 10'000;
/// Ending locks and waits visits every range, so the timer that does it pauses at least this long.
inline constexpr std::chrono::milliseconds kDeliveryTimerPauseMin{10};
/// How often a share partition that is loaded only for its retries checks that its group still has this state.
inline constexpr std::chrono::seconds kIdleRevalidationInterval{60};

/// Partitions of one share session, including unknown ones. Each takes about 150 bytes.
inline constexpr std::size_t kShareSessionPartitionsMax = 100'000;
/// One fetch starts to load this many of its session's new partitions, which takes the lane a few milliseconds.
inline constexpr std::size_t kSharePartitionsAttachedAtOnceMax = 1024;
/// The idle partitions of a session that a fetch checks each time it looks for records.
inline constexpr std::size_t kIdleSharePartitionsRecheckedMax = 64;
/// Kafka's clients use 22 or 36 characters, and Kafka accepts no more.
inline constexpr std::size_t kShareMemberIdBytesMax = 36;

/// One read of a partition. Delivering it occupies the lane for less than a millisecond.
inline constexpr std::size_t kShareReadBytesMax = std::size_t{4} << 20;
/// Smaller reads are copied, which costs less than the extra trip to a worker that mapped batches need.
inline constexpr std::size_t kShareMappedBytesMin = std::size_t{128} << 10;
/// The least that is read where offsets say little about the number of records: in a view, or after compaction.
inline constexpr std::size_t kSparseReadBytesMin = std::size_t{64} << 10;

/// Records in one write to a dead-letter topic, and the bytes that are read to copy them.
inline constexpr std::int64_t kDeadLettersPerWriteMax = 1'000;
inline constexpr std::size_t kDeadLetterReadBytes = std::size_t{1} << 20;
/// How long such a write may take, and the pause before a failed one is repeated.
inline constexpr std::chrono::milliseconds kDeadLetterTimeout{10'000};
inline constexpr std::chrono::milliseconds kDeliveryRetryPause{250};

/// Producers of dead letters that are kept for their next batch. Beyond this, all are dropped, because some may belong
/// to deleted topics.
inline constexpr std::size_t kIdleDeadLetterProducersMax = 10'000;

/// Combinations of group, source and dead-letter topic for which the result of the check of copies is kept.
inline constexpr std::size_t kDeadLetterPathsCachedMax = 1024;

}  // namespace braid::broker
