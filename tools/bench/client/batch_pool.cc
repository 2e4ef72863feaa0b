#include "tools/bench/client/batch_pool.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/records/record_batch_builder.h"
#include "tools/bench/client/limits.h"

namespace braid::bench {
namespace {

void fill_randomly(protocol::MutableBytes bytes, storage::SplitMix& random) {
  for (std::size_t at = 0; at < bytes.size(); at += sizeof(std::uint64_t)) {
    const std::uint64_t word = random.next();
    std::memcpy(bytes.data() + at, &word, std::min(sizeof word, bytes.size() - at));
  }
}

}  // namespace

BatchPool::BatchPool(const BatchShape& shape) {
  const std::size_t records = std::max<std::size_t>(1, shape.batch_bytes / shape.record_bytes);
  const std::int64_t timestamp = wall_time_ms();
  protocol::Bytes value(shape.record_bytes);
  protocol::RecordBatchBuilder builder;
  protocol::Compressor compressor;
  while (batches_.size() < kPoolBatchesMax && batches_.size() * uncompressed_bytes_ < kPoolBytesMax) {
    builder.start({.codec = shape.codec});
    for (std::size_t i = 0; i < records; ++i) {
      fill_randomly(protocol::MutableBytes(value).first((value.size() + 1) / 2), random_);
      builder.add({.timestamp = timestamp, .value = protocol::ByteView(value)});
    }
    uncompressed_bytes_ = builder.uncompressed_bytes();
    protocol::Bytes bytes;
    protocol::check(builder.finish(compressor, bytes, kResponseBytesMax).has_value(),
                    "the options bound the size of a batch");
    const Fingerprint fingerprint = fingerprint_of(protocol::RecordBatch(bytes));
    batches_.push_back({std::move(bytes), fingerprint});
  }
}

}  // namespace braid::bench
