#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace braid::broker {

/// Where a record is in its partition.
struct RecordPlace {
  std::int64_t offset = 0;
  std::int64_t bytes_before = 0;  // the size of the batches before its own, counted from the start of the load
};

/// The latest record of a key. A state machine derives the state of that key from it.
struct LiveRecord : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  RecordPlace place;
  std::int64_t bytes = 0;
};

/// The records that a state machine still needs, in log order. Everything before the first can be trimmed. It does not
/// own the records.
class LiveRecords {
 public:
  /// `record` was just replayed at `place`. `size_bytes` is the size of its key and value.
  void put_last(LiveRecord& record, RecordPlace place, std::size_t size_bytes) {
    constexpr std::int64_t kRecordHeaderBytes = 8;  // what a batch adds to a small record
    remove(record);
    record.place = place;
    record.bytes = kRecordHeaderBytes + static_cast<std::int64_t>(size_bytes);
    bytes_ += record.bytes;
    records_.push_back(record);
  }
  /// `to` takes over the place of `from`, which is removed.
  void transfer(LiveRecord& from, LiveRecord& to) {
    remove(to);
    to.place = from.place;
    to.bytes = std::exchange(from.bytes, 0);
    to.swap_nodes(from);
  }
  /// Call it before destroying `record`.
  void remove(LiveRecord& record) {
    bytes_ -= std::exchange(record.bytes, 0);
    record.unlink();
  }

  /// The size that they would have in one batch.
  std::int64_t bytes() const { return bytes_; }
  std::optional<RecordPlace> first() const {
    return records_.empty() ? std::nullopt : std::optional(records_.front().place);
  }
  auto begin() const { return records_.begin(); }
  auto end() const { return records_.end(); }

 private:
  boost::intrusive::list<LiveRecord, boost::intrusive::constant_time_size<false>> records_;
  std::int64_t bytes_ = 0;
};

}  // namespace braid::broker
