#pragma once

#include <cstdint>
#include <memory>

#include "storage/commitlog/format/identity.h"
#include "storage/commitlog/recovery/recovery.h"
#include "storage/commitlog/state/log_files.h"
#include "storage/commitlog/write/control_log.h"
#include "storage/commitlog/write/page_cache_bypass.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/consumequeue/limits.h"
#include "storage/env/open_files.h"
#include "storage/errors.h"
#include "storage/flush_policy.h"
#include "storage/limits.h"

namespace braid::storage {

class LogReader;

struct CommitLogOptions {
  Identity new_store;  // ids, seed and file size of a store that is made; an existing one keeps its own
  std::int64_t tail_bytes = std::int64_t{64} << 20;  // commitlog.tail.bytes
  AsyncBounds bounds;
  bool from_log_only = false;  // build everything derived anew
  bool raises_epochs = true;   // after a torn tail; in a cluster only the metadata raises epochs
  std::size_t open_queue_files_max = kOpenQueueFilesMax;
  std::size_t queue_copy_files_max = 0;  // consumequeue.copy.files.max
  std::int64_t reserve_bytes_min = 0;    // of the reserve file, however small the log is

  // Sizes that tests make small.
  std::int64_t slab_bytes = kSlabBytes;
  std::int64_t prepared_piece_bytes = kPreparedPieceBytes;
  std::int64_t prepared_bytes_min = kPreparedBytesMin;
  std::int64_t prepared_bytes_max = kPreparedBytesMax;
  std::int64_t essential_bytes = kEssentialBytes;
  std::size_t pooled_files_max = kPooledFilesMax;
  std::int64_t checkpoint_interval_bytes = kCheckpointIntervalBytes;
  std::size_t checkpoint_piece_bytes = kCheckpointPieceBytes;
  std::size_t queue_memory_bytes = kQueueMemoryBytes;
  std::size_t queue_round_bytes = kQueueRoundBytes;
  std::size_t queues_checked_at_open = kQueuesCheckedAtOpenMax;
  std::int64_t queue_rebuild_step_bytes = kQueueRebuildStepBytes;
  std::int64_t queue_seek_bytes = kQueueSeekBytes;
  PageCacheBypass::Options page_cache_bypass = {};
};

/// The log and the queues of an open CommitLogStore, which its LogStore calls and its maintenance share. The members
/// belong to the lane, except where their classes say otherwise.
struct OpenShard {
  /// The file system must outlive this object. Takes the state out of `recovered`.
  OpenShard(FileSystem& directory, const CommitLogOptions& chosen, const Identity& stored, RecoveredShard& recovered);
  ~OpenShard();
  OpenShard(const OpenShard&) = delete;
  OpenShard& operator=(const OpenShard&) = delete;

  LogFiles files;  // the whole directory
  const CommitLogOptions options;
  const Identity identity;
  const LogGeometry geometry{identity.file_bytes};
  const LogPosition opened_at;  // the end of the recovered log
  RecoveryReport report;
  ShardState state;
  Tail tail{geometry, {options.slab_bytes, options.tail_bytes}};
  LogProgress progress{opened_at};
  LogRoom room{{geometry, options.tail_bytes, options.essential_bytes}, opened_at};
  LogAppender appender{{geometry, identity.seed, state.incarnation() + 1}, tail, progress, room, files};
  ControlLog control{appender, progress, state};
  OpenFiles queue_files{files, options.open_queue_files_max};
  ConsumeQueueFiles queues{files, queue_files, "consumequeue"};
  const std::unique_ptr<LogReader> reader;
};

}  // namespace braid::storage
