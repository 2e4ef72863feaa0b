#pragma once

#include <cstdint>

#include "storage/cleaner/plan/directory_state.h"

// What it costs to get disk space back. Prices are in disk operations, each of which is worth kIoOperationBytes of
// sequential I/O. All functions are pure.
namespace braid::storage {

/// What moving a partition costs besides its bytes: a write, an fsync, and its share of the metadata and the catalog.
/// Its first segment costs as much again, for a directory and three files.
inline constexpr std::int64_t kOperationsPerMovedPartition = 4;
/// What it costs to keep a file: it stays in every survey and checkpoint, and may have to be emptied later.
inline constexpr std::int64_t kOperationsPerKeptFile = 512;

struct MoveCost {
  std::int64_t bytes = 0;
  std::int64_t partitions = 0;
  std::int64_t new_partitions = 0;  // those of them that have no segment yet

  /// The disk space of directories, indexes, partial blocks and catalog entries.
  std::int64_t overhead_bytes() const;
  std::int64_t space_bytes() const { return bytes + overhead_bytes(); }
  std::int64_t partition_operations() const { return kOperationsPerMovedPartition * (partitions + new_partitions); }
  /// Whether the moves fit into this much space, and leave a twentieth of the inodes.
  bool fits(std::int64_t room_bytes, const DiskPressure& disk) const;

  MoveCost operator+(const MoveCost& more) const {
    return {bytes + more.bytes, partitions + more.partitions, new_partitions + more.new_partitions};
  }
};

/// What `wanted` costs beyond `planned`. Only a prefix of a partition can move, so this includes its records in older
/// files. The count of bytes ends once it has passed `bytes_max`.
MoveCost cost_of(const Survey& survey, const Boundaries& wanted, const Boundaries& planned = {},
                 std::int64_t bytes_max = INT64_MAX);

/// Whether holes are a cheaper way to get the dead bytes of the file back than these moves, which would empty it.
/// The file must not be merged.
bool are_holes_cheaper(const FileUse& use, const MoveCost& moves);

}  // namespace braid::storage
