#pragma once

#include <chrono>

#include "storage/env/pause.h"

namespace braid::storage {

inline constexpr std::chrono::milliseconds kDescriptorRetryInterval{10};
/// As long as the clients' default request timeout. A longer shortage is unlikely to end by itself.
inline constexpr std::chrono::milliseconds kDescriptorWaitMax = std::chrono::seconds(30);

/// While it exists, the calling thread repeats an open that fails with EMFILE or ENFILE, for up to kDescriptorWaitMax
/// in each shortage. It is for a store's writer and its background threads, which take an error for a failed disk or a
/// damaged file. Readers and the lane fail at once, because clients retry.
class DescriptorWait {
 public:
  explicit DescriptorWait(Pause pause = block_this_thread);
  ~DescriptorWait();
  DescriptorWait(const DescriptorWait&) = delete;
  DescriptorWait& operator=(const DescriptorWait&) = delete;

  /// Takes the errno value of an open, or 0. Returns true if it has paused, and the open should be repeated.
  static bool pause_after(int error);

 private:
  const Pause pause_;
  std::chrono::milliseconds waited_{0};  // since the last open that found a descriptor
};

}  // namespace braid::storage
