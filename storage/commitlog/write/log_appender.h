#pragma once

#include <cstdint>

#include "protocol/base/bytes.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/state/log_files.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/commitlog/write/log_room.h"
#include "storage/commitlog/write/tail.h"

namespace braid::storage {

/// Makes entries at the end of the log: gives each its place, closes a file with a filler when the next one does not
/// fit, and publishes it to the writer. The lane's.
class LogAppender {
 public:
  struct Options {
    LogGeometry geometry;
    std::uint32_t seed = 0;
    std::uint32_t incarnation = 0;
  };
  /// All outlive it.
  LogAppender(Options options, Tail& tail, LogProgress& progress, LogRoom& room, LogFiles& files)
      : options_(options), tail_(tail), progress_(progress), room_(room), files_(files) {}

  /// Room for entries of `bytes` in all. Any thread; errors as LogStore::reserve.
  Result<Reservation> reserve(std::int64_t bytes, Purpose purpose);
  /// A control entry: what `header` says of its subject, and a payload. The header as it was written.
  EntryHeader append_control(EntryHeader header, ByteView payload);
  /// A batch as it came; the header's base offset and epoch are stamped into the copy.
  EntryHeader append_batch(EntryHeader header, ByteView batch, bool wants_sync, const BatchLoan* loan);
  /// Closes the file with a filler and starts the next with a sync mark, after LogRoom::skip_to_next_file().
  EntryHeader roll(std::int64_t append_time);

 private:
  /// Fills in the entry's size and place.
  void place(EntryHeader& header, std::size_t payload_bytes);
  void close_file_early();
  void close_file(LogPosition at);
  void finish(const EntryHeader& header, bool wants_sync);

  const Options options_;
  Tail& tail_;
  LogProgress& progress_;
  LogRoom& room_;
  LogFiles& files_;
};

}  // namespace braid::storage
