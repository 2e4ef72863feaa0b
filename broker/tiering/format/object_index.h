#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/partition/remote/spanning_transaction.h"
#include "broker/runtime/outcome.h"
#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/offsets/aborted_transaction.h"
#include "storage/types.h"

/// The description of an object's batches, which follows them in the object (docs/internals/formats/remote_object.md).
namespace braid::broker {

/// What a manifest records of an object, besides its key. It locates the index, and its checksum identifies the
/// content.
struct ObjectSummary {
  storage::Offset begin;  // the object holds all batches of the offsets [begin, end)
  storage::Offset end;
  std::uint64_t batch_bytes = 0;  // also the position of the index
  std::uint32_t index_bytes = 0;  // with the trailer
  std::uint32_t index_crc = 0;
  std::int64_t max_timestamp = -1;
  storage::LeaderEpoch last_epoch;  // of the offset before `end`

  std::uint64_t size_bytes() const { return batch_bytes + index_bytes; }
  bool operator==(const ObjectSummary&) const = default;
};

inline constexpr std::size_t kObjectSummaryBytes = 44;
void write_summary(const ObjectSummary& summary, protocol::Writer& out);
/// Fails the reader if no object can have this summary.
ObjectSummary read_summary(protocol::Reader& in);

/// Consecutive whole batches, which are the unit of reading and verifying.
struct ObjectBlock {
  storage::Offset end;  // after its last batch
  std::uint64_t position = 0;
  std::uint32_t size_bytes = 0;
  std::uint32_t crc = 0;  // unlike a batch's own, it also covers base offsets, lengths and leader epochs
  std::int64_t max_timestamp = -1;

  bool operator==(const ObjectBlock&) const = default;
};

struct ObjectIndex {
  storage::Offset begin;  // the first batch may begin below it
  storage::Offset end;
  std::vector<ObjectBlock> blocks = {};                   // empty if compaction has removed all batches
  std::vector<storage::EpochStart> epochs = {};           // rising; the first starts at `begin`
  std::vector<storage::AbortedTransaction> aborted = {};  // those that overlap the object, by first offset
  std::vector<SpanningTransaction> open = {};             // at `end`, by producer id

  /// The first block that ends after `offset` and has a timestamp of at least `timestamp_min`, or blocks.size().
  std::size_t find_block(storage::Offset offset, std::int64_t timestamp_min = INT64_MIN) const;
  /// The aborted transactions that overlap [from, to), by first offset.
  std::vector<storage::AbortedTransaction> find_aborted(storage::Offset from, storage::Offset to) const;
  bool operator==(const ObjectIndex&) const = default;
};

/// The last bytes of an object. They hold the size of the index, so that it can also be found without a manifest.
inline constexpr std::size_t kObjectTrailerBytes = 16;

/// The bytes that follow the batches: the index and the trailer.
protocol::Bytes encode_object_index(const ObjectIndex& index);
/// Accepts only what encode_object_index() returns for a consistent index. The failure says what is wrong.
Outcome<ObjectIndex> decode_object_index(protocol::ByteView encoded);
/// `encoded` is the encoding of `index`.
ObjectSummary summarize_object(const ObjectIndex& index, protocol::ByteView encoded);

}  // namespace braid::broker
