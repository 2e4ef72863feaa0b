#pragma once

#include <cstddef>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/offsets/aborted_transaction.h"

namespace braid::broker {

/// The aborted transactions of one partition, in the order of their markers. Entries are delta-encoded in small blocks,
/// so each takes a few bytes and a snapshot is a plain copy.
class AbortedIndex {
 public:
  /// The marker must follow all earlier ones.
  void add(const storage::AbortedTransaction& aborted);
  /// The transactions that begin below `end` and whose marker is at or above `begin`, by first offset.
  std::vector<storage::AbortedTransaction> find(storage::Offset begin, storage::Offset end) const;
  /// Removes the transactions whose marker is below `offset`.
  void remove_below(storage::Offset offset);

  std::size_t size() const { return size_; }
  /// -1 if the index is empty.
  storage::Offset last_marker() const { return blocks_.empty() ? storage::Offset{-1} : blocks_.back().last_marker; }

  /// docs/internals/formats/producer_state.md.
  std::size_t encoded_bytes() const;
  void encode(protocol::Writer& out) const;
  /// Fails the reader if the bytes are invalid.
  static AbortedIndex decode(protocol::Reader& in);

 private:
  struct Block {
    storage::Offset previous_marker;  // the base of the first delta
    storage::Offset last_marker;
    storage::Offset first_min;  // no transaction in this or a later block begins below it
    protocol::Bytes entries = {};
  };

  std::vector<Block> blocks_;
  std::size_t size_ = 0;
};

}  // namespace braid::broker
