#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "storage/relocation/relocated_files.h"
#include "storage/relocation/relocation_entry.h"

namespace braid::storage {

/// Appends batches to a partition's relocated segments. Readers see none of it until the caller has synced the result
/// of finish() and committed it to the catalog. After an error the writer is discarded.
class RelocatedWriter {
 public:
  /// Continues the segments of `entry`. Both references must outlive the writer. Segments grow with the partition,
  /// which has `other_bytes` besides them.
  RelocatedWriter(RelocatedFiles& files, const RelocationEntry& entry, std::int64_t segment_bytes_max,
                  std::int64_t other_bytes = 0);

  Result<void> append(ByteView batch);
  /// Returns all segments of the partition, old and new.
  Result<std::vector<RelocatedSegment>> finish();
  std::int64_t written_bytes() const { return written_bytes_; }

 private:
  bool fits_last_segment(const BatchSummary& batch) const;
  Result<void> open_segment(const BatchSummary& first);
  Result<void> write_buffer();
  Result<void> close_segment();

  RelocatedFiles& files_;
  const RelocationEntry& entry_;
  const std::int64_t segment_bytes_max_;
  std::vector<RelocatedSegment> segments_;
  std::shared_ptr<Segment> open_;  // the last of segments_
  Bytes buffer_;                   // whole batches for open_
  std::int64_t earlier_bytes_ = 0;
  std::int64_t written_bytes_ = 0;
};

}  // namespace braid::storage
