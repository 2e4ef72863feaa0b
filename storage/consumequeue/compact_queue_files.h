#pragma once

#include <functional>
#include <string>
#include <utility>

#include "storage/consumequeue/compact_format.h"
#include "storage/consumequeue/consume_queue.h"
#include "storage/consumequeue/queue_name.h"
#include "storage/env/file_system.h"
#include "storage/env/open_files.h"

namespace braid::storage {

/// The files of a shard's compact queues. Threads, durability and errors are as for ConsumeQueueFiles, which owns the
/// topics' directories.
class CompactQueueFiles {
 public:
  /// Returns false to stop.
  using Visitor = std::function<bool(const CompactEntry&)>;

  /// `files` and `open_files` must outlive this object. `directory` holds the queues of all topics.
  CompactQueueFiles(FileSystem& files, OpenFiles& open_files, std::string directory)
      : files_(files), open_files_(open_files), directory_(std::move(directory)) {}

  std::string directory(const QueueName& name) const;
  /// The path of the file that covers `offset`.
  std::string path(const QueueName& name, Offset offset) const;

  /// Replaces everything from `units.first` on. The topic's directory must exist.
  Result<void> write(const QueueName& name, const QueueWrite& units);
  /// The content of a file that holds only these units, which must lie in one file.
  static protocol::Bytes encode_file(const QueueName& name, const QueueWrite& units);
  /// Visits the entries of [from, end), cut to that range, which must lie below the written end. Fails with corrupt at
  /// the first offset without a valid entry.
  Result<void> for_each(const QueueName& name, Offset from, Offset end, const Visitor& visit);
  /// Renames the staged files, which must be durable, over the current ones.
  Result<void> commit_staged(const QueueName& name);
  /// Deletes the files that end at or below `begin`.
  Result<void> trim(const QueueName& name, Offset begin);

 private:
  Result<void> write_in_one_file(const QueueName& name, const QueueWrite& units, Offset first, Offset end);
  /// Returns the offset at which to go on, which is `end` if the visitor stopped.
  Result<Offset> visit_one_file(const QueueName& name, Offset from, Offset end, const Visitor& visit);

  FileSystem& files_;
  OpenFiles& open_files_;
  const std::string directory_;
};

}  // namespace braid::storage
