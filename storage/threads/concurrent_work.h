#pragma once

#include <memory>

#include "protocol/base/clock.h"
#include "storage/threads/background_work.h"

namespace braid::storage {

/// Two jobs that StoreThreads moves to threads of their own, so that acknowledgements do not queue behind slow calls:
/// fsyncs that no producer waits for, and block allocation. Unless it is enabled, a store does both within write_out()
/// and next_chore(), which lets a single thread drive it.
class ConcurrentWork {
 public:
  virtual ~ConcurrentWork() = default;

  /// No other thread may be using the store.
  virtual void set_concurrent(bool enabled) = 0;

  /// Any thread. Whether write_out() has left an fsync to background_sync().
  virtual bool wants_background_sync() const = 0;
  /// Sync thread. Makes everything written so far durable. An error is fatal.
  virtual Result<void> background_sync() = 0;

  /// Lane. Like BackgroundWork::next_chore(), and may run at the same time as its task. BackgroundWork::finish()
  /// completes it.
  virtual std::unique_ptr<Chore> next_allocation(protocol::Instant now) = 0;
};

}  // namespace braid::storage
