#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

#include "protocol/base/bytes.h"

namespace braid::storage {

/// A smaller batch is copied at once, because lending it costs about as much as the copy.
inline constexpr std::size_t kLentBatchBytesMin = 2048;

/// Copies that the lane has decided on and leaves to other threads. The thread that received the bytes runs them when
/// it comes by, and the writer runs whatever is left before it writes. Any thread.
class CopyQueue {
 public:
  /// `to` must stay valid until a later finish() returns. `owner` is released after the copy. Never waits for a copy.
  void add(std::byte* to, protocol::ByteView from, std::shared_ptr<const void> owner);
  /// Runs the queued copies, unless another thread is doing so.
  void help();
  /// Returns when every copy that was added before the call is complete.
  void finish();

 private:
  struct Copy {
    std::byte* to = nullptr;
    protocol::ByteView from;
    std::shared_ptr<const void> owner;
  };

  void run();

  std::mutex running_mutex_;
  std::vector<Copy> running_;
  std::mutex queued_mutex_;
  std::vector<Copy> queued_;
};

/// Lets the lane pass a batch on by reference, to the log and to replication streams, instead of copying it.
struct BatchLoan {
  std::shared_ptr<const void> owner = {};  // the bytes stay valid and unchanged while it is held
  /// Set if the owner is a receive buffer, which must not be held while a peer is slow. If null, the log copies at
  /// once.
  std::shared_ptr<CopyQueue> copies = {};
};

}  // namespace braid::storage
