#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"
#include "storage/consumequeue/compact_queue_files.h"
#include "storage/consumequeue/consume_queue.h"
#include "storage/consumequeue/consume_queue_format.h"
#include "storage/consumequeue/queue_name.h"
#include "storage/consumequeue/run_encoder.h"
#include "storage/consumequeue/topic_directory.h"
#include "storage/env/file_system.h"
#include "storage/env/open_files.h"
#include "storage/env/sync_tracker.h"
#include "storage/types.h"

namespace braid::storage {

/// The offsets [from, end) of a queue, of which the caller expects to need about `bytes_wanted` bytes of batches.
struct QueueScan {
  Offset from;
  Offset end;
  std::size_t bytes_wanted = 0;
};

/// The files of all consume queues of a shard, in both formats, as docs/internals/formats/consume_queue.md describes
/// them. It knows no queue by itself: callers say which, and up to where its files count; what lies beyond is never
/// read.
///
/// Reads: any thread. Everything else: maintenance, one call at a time, and only for what the log is synced beyond.
/// Nothing is durable before sync(). Errors of the machine come as they are: no_space_on_device from write() leaves the
/// queue as it was, any other is final.
class ConsumeQueueFiles {
 public:
  /// `files` and `open_files` outlive it. `directory` is that of all queues, such as "shard-0/consumequeue"; it exists.
  ConsumeQueueFiles(FileSystem& files, OpenFiles& open_files, std::string directory);

  /// Puts units into the files, making files and directories as needed. A topic's directory that carries another id is
  /// stale: it is removed first, with all its queues.
  Result<void> write(const QueueName& name, const QueueWrite& units);

  /// Makes one file hold exactly these units, and writes only what differs. The queue must have no units that count in
  /// files. sync() ignores the file until a write() takes it over, and no error is final.
  Result<void> write_copy(const QueueName& name, const QueueWrite& units);
  /// Deletes the files of such a queue, except those that a repair is writing. No error is final.
  Result<void> clear_copy(const QueueName& name);
  /// Also deletes the queue's directory and then the topic's, if they are empty.
  Result<void> remove_copy(const QueueName& name);

  /// Replaces the tag hashes of units that are in the files. Fails with corrupt if those cannot be read.
  /// A compact queue has no hashes, and stays as it is.
  Result<void> write_tags(const QueueName& name, Offset first, std::span<const std::int64_t> hashes);

  /// Fills `into` from `from` on; the caller knows that all these units are in the files. StorageErrc::corrupt when one
  /// is not there, or is no locator of an entry: that queue has to be rebuilt.
  Result<void> read(const QueueName& name, Offset from, std::span<QueueUnit> into);

  /// Visits the CommitLog entry of each batch in order, until `visit` returns false. A batch may be visited twice in a
  /// row. Fails like read(), after visiting the batches before the failure.
  Result<void> scan(const QueueName& name, const QueueScan& range, const std::function<bool(const Extent&)>& visit);

  /// The begin of the first page at or behind that of `from` that may hold a batch with this timestamp or a later one
  /// (or `from` itself in its own page); nullopt when none below `end` does. `end` is the queue's written_end.
  /// In a compact queue, each batch is a page.
  Result<std::optional<Offset>> find_time_page(const QueueName& name, std::int64_t timestamp, Offset from, Offset end);

  /// Makes all changes since the last call durable. Every error is final.
  Result<void> sync() { return files_.sync_changes(); }

  /// Renames the staged files, which must be durable, over the current ones.
  Result<void> commit_staged(const QueueName& name);

  /// Removes the files of which all units are below `begin`.
  Result<void> trim(const QueueName& name, Offset begin);
  /// Removes the file that holds `begin` if all its units are below that.
  Result<void> remove_if_passed(const QueueName& name, Offset begin);
  /// After a write(), turns the units below `begin` in its file into a hole and one filler unit, if the file system
  /// can. RocketMQ takes a hole for the end of the queue, so this is a last resort.
  Result<void> punch_below(const QueueName& name, Offset begin);
  /// Removes one queue, or a topic with all its queues; one that is not there is removed already.
  Result<void> remove_queue(const QueueName& name);
  Result<void> remove_topic(std::string_view topic);
  /// Removes the queue's files of `name.format` only.
  Result<void> remove_format(const QueueName& name);
  /// Whether the queue has a directory of `name.format`.
  bool has_format(const QueueName& name) const;
  /// Whether it certainly has none. After an I/O error, both functions return false.
  bool lacks_directory(const QueueName& name) const;

  std::string queue_directory(const QueueName& name) const;
  CompactQueueFiles& compact() { return compact_; }

  /// Which topics have a directory, and whose each is: for finding stale ones.
  const TopicDirectories& topics() const { return topics_; }

 private:
  std::string unit_path(const QueueName& name, std::int64_t file_number) const;
  std::string time_path(const QueueName& name, std::int64_t file_number) const;

  /// The topic's directory is there and carries its id.
  Result<void> own_directory(const QueueName& name);
  Result<std::unique_ptr<File>> open_to_write(FileSystem& files, const QueueName& name, const std::string& path);
  /// Reads at least one and at most `count` units from one file into `buffer`.
  Result<ByteView> load_units(const QueueName& name, Offset from, std::int64_t count, MutableBytes buffer);
  Result<void> scan_units(const QueueName& name, const QueueScan& range,
                          const std::function<bool(const Extent&)>& visit);
  Result<void> read_compact(const QueueName& name, Offset from, std::span<QueueUnit> into);
  Result<void> write_in_one_file(const QueueName& name, Offset first, Offset end, RunEncoder& units, bool omits_filler);
  Result<void> write_times(const QueueName& name, const QueueWrite& units);
  Result<void> remove_file(const std::string& path);

  FileSystem& untracked_;  // for copies
  mutable SyncTracker files_;
  OpenFiles& open_files_;
  const std::string directory_;
  const TopicDirectories topics_;
  CompactQueueFiles compact_;
  // Maintenance's.
  protocol::Bytes buffer_;   // for units on their way
  std::string owned_topic_;  // whose directory was found, or made, with owned_id_ last; "": of none
  TopicId owned_id_;
  std::set<std::string, std::less<>> tracked_topics_;  // whose id file this process has synced, or is about to
};

}  // namespace braid::storage
