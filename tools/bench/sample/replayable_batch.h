#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/records/record_batch_builder.h"
#include "tools/bench/client/frames.h"
#include "tools/bench/client/ledger.h"

namespace braid::bench {

/// A fetched batch in a form that a broker accepts from a producer any number of times.
struct ReplayableBatch {
  protocol::Bytes bytes = {};
  Fingerprint fingerprint = {};
  std::size_t uncompressed_bytes = 0;
  bool has_null_key = false;
};

/// Removes from a batch what ties it to its source: offsets, producer state, transaction and append time. Its newest
/// record gets the time `now_ms`. The compressed records stay byte for byte, unless compaction has removed some of
/// them. One thread.
class BatchRewriter {
 public:
  explicit BatchRewriter(std::int64_t now_ms) : now_ms_(now_ms) {}

  /// The batch must have records, and must not be a control batch. A failure never quotes its content.
  Outcome<ReplayableBatch> rewrite(const protocol::RecordBatch& fetched);

 private:
  protocol::Result<ReplayableBatch> rewrite_checked(const protocol::RecordBatch& fetched);
  protocol::Result<protocol::Bytes> renumber(const protocol::RecordBatch& sparse, ByteView body);

  const std::int64_t now_ms_;
  protocol::Decompressor decompressor_;
  protocol::Compressor compressor_;
  protocol::Bytes buffer_;
};

}  // namespace braid::bench
