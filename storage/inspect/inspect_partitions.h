#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"
#include "storage/inspect/inspect_where.h"
#include "storage/segment/segment.h"

/// The inspect commands for the partition layout.
namespace braid::storage {

struct PartitionTotals {
  std::size_t partitions = 0;
  std::size_t segments = 0;
  std::int64_t bytes = 0;
};

/// The last row of a verification or a rebuild.
std::string totals_row(InspectFormat format, const std::string& verb, const PartitionTotals& totals,
                       std::uint64_t findings);

/// The shard's directory, if `path` is a data directory or a shard of the partition layout.
std::optional<std::string> find_partition_shard(FileSystem& files, std::string_view path);

/// Checks the catalog, every batch and every index entry. Never writes. Returns nullopt if recovery fails.
std::optional<PartitionTotals> verify_partitions(FileSystem& files, const std::string& shard, InspectOutput& out);
/// Follows an offset to its segment, batch and record. Never writes.
void locate_in_partitions(FileSystem& files, const std::string& shard, const WhereInspection& options,
                          InspectOutput& out);
/// The first step of that.
void report_partition(const PartitionView& view, const std::string& label, InspectOutput& out);
/// The last steps of that, for any segments. Their paths are shown below `shard`.
void locate_in_segments(const SegmentList& segments, const std::string& shard, Offset offset, InspectOutput& out);
/// Rebuilds all indexes of the shard in the root of `files`, which must not be in use.
void rebuild_partitions(FileSystem& files, InspectOutput& out);

}  // namespace braid::storage
