#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// API responses being built or sent. Requests share the worker threads with fetches, so more are rejected.
inline constexpr std::size_t kExplorerRequestsMax = 8;

/// Verified logins that are remembered.
inline constexpr std::size_t kExplorerLoginsMax = 256;

/// Items in one page of a list. The lane serializes the response, so a page must stay small.
inline constexpr std::int64_t kPageItemsDefault = 50;
inline constexpr std::int64_t kPageItemsMax = 500;
inline constexpr std::int64_t kPageRecordsMax = 100;

/// Partitions that a newest-first search merges. Two cursors with an offset for each must fit into a request's header.
inline constexpr std::int32_t kMergedPartitionsMax = 200;

/// Items of the lists inside an item: as many as a bar in a table can show.
inline constexpr std::size_t kSegmentsPerPartitionMax = 32;
inline constexpr std::size_t kTopicsPerFileMax = 10;

/// The map of segments has a row for each partition, with as many batches as a row of the CommitLog's map. A batch
/// takes one index lookup, or up to 32 after a gap that compaction has left. An open map repeats them every two
/// seconds.
inline constexpr std::size_t kMappedPartitionsMax = 8;
inline constexpr std::size_t kMappedBatchesMax = 48;
inline constexpr std::size_t kMappedLookupsMax = 192;

/// Reads of up to 256 KiB of the log, and of single queue units, for one page of entries. An open map repeats the
/// search every two seconds.
inline constexpr std::size_t kEntrySearchStepsMax = 32;
inline constexpr std::size_t kQueueLookupsMax = 4096;

/// Groups that can be sorted by lag, for which each request computes the lag of them all.
inline constexpr std::int64_t kGroupsByLagMax = 5000;

/// How much of a record is returned. A page of records holds at most about 1 MiB of their bytes.
inline constexpr std::size_t kListedFieldBytesMax = 1024;
inline constexpr std::size_t kTracedFieldBytesMax = 64 * 1024;
inline constexpr std::size_t kShownHeadersMax = 16;
inline constexpr std::size_t kHeaderFieldBytesMax = 256;

/// Queue units shown on either side of a traced offset.
inline constexpr std::int64_t kNeighbourUnits = 2;

}  // namespace braid::broker
