#pragma once

#include <chrono>
#include <cstddef>

/// Bounds of a page of metrics, with their reasons; that of clients' names is in broker/limits.h.
namespace braid::broker {

/// Partitions or committed offsets that are looked at in one turn of the lane: some 100 us.
inline constexpr std::size_t kFiguresAtOnceMax = 1000;

/// Committed offsets that have lines of their own: some 250 bytes each. Beyond them, groups are told of by topic.
inline constexpr std::size_t kGroupOffsetsShownMax = 100'000;

/// A page is rendered and sent in parts of about this size, so a connection holds one part and not the page.
inline constexpr std::size_t kMetricsPartBytes = 128 * 1024;

/// Samples that are rendered together. A part exceeds its size by at most these, and a group's name may have 32 KiB.
inline constexpr std::size_t kMetricsSamplesAtOnceMax = 32;

/// No further page is begun while those in progress hold this fraction of the memory limit, or this many bytes.
inline constexpr std::size_t kMetricsMemoryDivisor = 32;
inline constexpr std::size_t kMetricsMemoryBytesMax = 64 << 20;

/// What a page counts as besides its topics, partitions and groups: the broker's own series, and one part.
inline constexpr std::size_t kMetricsPageBaseBytes = 1 << 20;

/// How long a request waits for its turn and for memory. It is below the usual scrape timeout of 10 s.
inline constexpr std::chrono::seconds kMetricsWaitMax{8};
inline constexpr std::chrono::milliseconds kMetricsWaitStep{10};

/// A page that has waited this long for its reader in total is abandoned if another request needs its memory.
inline constexpr std::chrono::seconds kMetricsReaderDelayMax{3};

/// What detail=summary lists besides the series that fire an alert. A topic has up to 34 series and a lag has four,
/// each of about 100 bytes.
inline constexpr std::size_t kSummaryTopicsMax = 100;
inline constexpr std::size_t kSummaryLagsMax = 500;

/// The traffic that ranks those topics counts half after this time, so that the list changes slowly enough for rate().
inline constexpr std::chrono::minutes kTopicActivityHalfLife{1};

/// How long a connection must have been idle before a new one may replace it: time for a client to send its request.
inline constexpr std::chrono::milliseconds kHttpEvictionGrace{250};

}  // namespace braid::broker
