#pragma once

#include <cstddef>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/records/codec.h"
#include "storage/env/split_mix.h"
#include "tools/bench/client/ledger.h"

namespace braid::bench {

struct BatchShape {
  std::size_t record_bytes = 1024;  // of one value
  std::size_t batch_bytes = 16384;  // of all values before compression; a batch has at least one record
  protocol::Codec codec = protocol::Codec::kNone;
};

/// Distinct record batches, built and compressed before a measurement. Half of each value is random and half is zeros.
/// Equal shapes give the same sequence of values, so every broker gets the same data.
class BatchPool {
 public:
  struct Batch {
    protocol::Bytes bytes;
    Fingerprint fingerprint;
  };

  explicit BatchPool(const BatchShape& shape);

  /// A pseudo-random batch, which lives as long as the pool.
  const Batch& pick() { return batches_[random_.below(batches_.size())]; }
  /// The size of each batch before compression.
  std::size_t uncompressed_bytes() const { return uncompressed_bytes_; }

 private:
  storage::SplitMix random_{1};
  std::vector<Batch> batches_;
  std::size_t uncompressed_bytes_ = 0;
};

}  // namespace braid::bench
