#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "protocol/base/clock.h"
#include "storage/log_store.h"

namespace braid::storage {

/// What a step of the writer found to do.
enum class Step : std::uint8_t {
  kIdle,
  kWorked,
  kGathering,  // the GroupCommit waits for more writes; only after ConcurrentWork::set_concurrent(true)
};

/// Something that maintenance should do; made and finished on the lane, done elsewhere.
class Chore {
 public:
  virtual ~Chore() = default;
  /// Maintenance thread; may wait for the disk.
  virtual void run() = 0;
};

class ConcurrentWork;

/// The side of a store that its writer and its maintenance drive. StoreThreads calls it, or a tool that has no threads.
class BackgroundWork {
 public:
  virtual ~BackgroundWork() = default;

  /// Writer thread: writes what has gathered as one group, syncs when due. kIdle: nothing to do until the next
  /// append, request_sync, or the interval of async mode. An error is final: see Progress::failed.
  virtual Result<Step> write_out(protocol::Instant now) = 0;
  /// Writer thread, after kIdle or kGathering: when to call write_out() again if nothing is appended before.
  virtual std::optional<protocol::Instant> next_write_out() const = 0;
  /// Any thread: something is not written yet, or a sync is asked for; write_out() should come soon.
  virtual bool wants_write_out() const = 0;

  /// Lane, often: takes note of progress, and says what maintenance should do next. One chore at a time: null while one
  /// is out.
  virtual std::unique_ptr<Chore> next_chore(protocol::Instant now) = 0;
  /// An error is fatal like a failed write; a full disk is not an error here.
  virtual Result<void> finish(std::unique_ptr<Chore> chore) = 0;
  /// Work that should run beside the writer and maintenance, or null if the store has none.
  virtual ConcurrentWork* concurrent_work() { return nullptr; }
};

}  // namespace braid::storage
