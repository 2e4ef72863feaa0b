#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "broker/tiering/format/limits.h"
#include "broker/tiering/format/object_index.h"
#include "broker/tiering/store/object_store.h"
#include "storage/log_store.h"

namespace braid::broker {

/// Reads one partition like LogStore::plan_read() followed by LogStore::read(), without mappings. It may block.
using BatchSource = std::function<protocol::Result<storage::ReadBatches>(const storage::ReadRequest&)>;

/// The range to upload, and what the partition knows about it. The lists may cover more than the range.
struct ObjectContent {
  storage::Offset begin;
  storage::Offset end;                   // a batch boundary; fsynced, and not above the last stable offset
  std::uint64_t bytes_max = UINT64_MAX;  // the object ends earlier, with the batch that brings it to this size
  std::vector<storage::EpochStart> epochs = {};
  std::vector<storage::AbortedTransaction> aborted = {};  // at least all that overlap the range
  std::vector<SpanningTransaction> open = {};             // ObjectIndex::open of the object that ends at `begin`
  std::size_t block_bytes = kObjectBlockBytes;
};

/// Streams a range of a partition as an object. Each pass reads the log again, and fails before the index if the
/// batches have changed, so one writer never completes two different objects. One thread at a time.
class ObjectWriter final : public ObjectSource {
 public:
  /// Reads the range once to build the index. The range must not be empty.
  static Outcome<std::unique_ptr<ObjectWriter>> measure(const ObjectContent& content, BatchSource source);
  ObjectWriter(ObjectIndex index, BatchSource source);

  const ObjectIndex& index() const { return index_; }
  const ObjectSummary& summary() const { return summary_; }

  std::uint64_t size_bytes() const override { return summary_.size_bytes(); }
  void rewind() override { pass_ = {index_.begin}; }
  Outcome<protocol::ByteView> next() override;

 private:
  struct Pass {
    storage::Offset next;
    std::size_t block = 0;
    std::uint64_t block_bytes = 0;  // yielded so far
    std::uint32_t block_crc = 0;
    bool has_ended = false;
    protocol::RecycledBytes piece = {};
  };

  /// Returns false if the batch is not the one that was measured.
  bool add_to_pass(protocol::ByteView batch);

  const ObjectIndex index_;
  const protocol::Bytes encoded_index_;
  const ObjectSummary summary_;
  const BatchSource source_;
  Pass pass_;
};

}  // namespace braid::broker
