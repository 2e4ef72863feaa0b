#pragma once

#include <cstdint>
#include <vector>

#include "broker/partition/mirror_state.h"
#include "protocol/base/bytes.h"
#include "protocol/records/decompression.h"
#include "protocol/records/record_batch.h"
#include "protocol/records/record_errors.h"

namespace braid::broker {

/// The valid batches at the start of one partition's records in a Fetch response, with rising offsets.
struct SourceBatches {
  std::vector<protocol::RecordBatch> batches = {};  // they borrow from the response
  MirrorError error = {};                           // about the batch that follows them
};

/// Validates batches as a Produce does, but allows what a broker makes of them: offsets, transaction markers, log
/// append time, and records that compaction has removed. A topic's limits on sizes and timestamps are the source's
/// business. One thread at a time.
class SourceValidator {
 public:
  /// A batch that the response's size limit has cut is left out.
  SourceBatches validate(protocol::ByteView records);

 private:
  protocol::Result<void> check_batch(const protocol::RecordBatch& batch);
  protocol::Result<void> check_sparse_records(const protocol::RecordBatch& batch);

  protocol::Decompressor decompressor_;
  protocol::RecordErrors record_errors_;
};

/// Whether compaction has removed records from the batch.
inline bool is_sparse(const protocol::RecordBatch& batch) { return batch.record_count() <= batch.last_offset_delta(); }

}  // namespace braid::broker
