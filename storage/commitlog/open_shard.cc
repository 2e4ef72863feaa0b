#include "storage/commitlog/open_shard.h"

#include <algorithm>
#include <utility>

#include "storage/commitlog/read/log_reader.h"

namespace braid::storage {

OpenShard::OpenShard(FileSystem& directory, const CommitLogOptions& chosen, const Identity& stored,
                     RecoveredShard& recovered)
    : files(directory, {stored.file_bytes}),
      options(chosen),
      identity(stored),
      opened_at(recovered.end),
      report(recovered.report),
      state(std::move(recovered.state)),
      reader(std::make_unique<LogReader>(
          LogReader::Options{geometry, identity.seed, std::min(geometry.entry_bytes_max(), identity.unsynced_bytes_max),
                             opened_at},
          tail, files.cached(), queues)) {}

OpenShard::~OpenShard() = default;

}  // namespace braid::storage
