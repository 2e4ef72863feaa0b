#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/state/shard_partition.h"
#include "storage/log_store.h"

namespace braid::storage {

/// The smallest batch that an entry of this size can hold. Only the entry's header states its padding.
inline std::size_t batch_bytes_min(std::int32_t entry_bytes) {
  return static_cast<std::size_t>(
      std::max<std::int64_t>(1, entry_bytes - kEntryHeaderBytes - (kEntryAlignmentBytes - 1)));
}

/// Validates the entries of one partition's read and lays their batches back to back, ready to be sent. Entries must
/// arrive in offset order. The first bad one ends the read.
class BatchCollector {
 public:
  /// Where the bytes of an entry came from. Those that never left memory need no second CRC check.
  enum class Source : std::uint8_t { kUnreadable, kDisk, kMemory };

  /// Allocates for the entries of `extents`. The identity must outlive this object.
  BatchCollector(const PartitionIdentity& identity, Offset from, std::span<const Extent> extents, std::uint32_t seed);

  /// Copies the batch out of an entry that was read from disk.
  void add(const Extent& extent, ByteView entry);
  /// Has `load`, a function from MutableBytes to Source, write the entry so that its batch needs no copy.
  template <class Load>
  void add_in_place(const Extent& extent, Load load) {
    if (failed_) return;
    const MutableBytes window = open_window(extent);
    close_window(extent, window, load(window));
  }

  bool failed() const { return failed_; }
  /// Whether the failure may be the ConsumeQueue's, so that rebuilding it could help.
  bool suspects_queue() const { return suspects_queue_; }
  ReadBatches take();

 private:
  MutableBytes open_window(const Extent& extent);
  void close_window(const Extent& extent, MutableBytes window, Source source);
  std::optional<ByteView> validate(const Extent& extent, ByteView entry, Source source);
  void append(ByteView batch);

  const PartitionIdentity* identity_;
  std::uint32_t seed_;
  Offset next_;
  ReadBatches result_;
  std::size_t used_bytes_ = 0;
  EntryHeaderBytes overlaid_ = {};  // the end of the previous batch, while an entry's header lies there
  bool failed_ = false;
  bool suspects_queue_ = false;
};

}  // namespace braid::storage
