#pragma once

#include <chrono>
#include <functional>

namespace braid::storage {

/// Blocks the calling thread for a duration. It is only for waits whose end no event signals.
using Pause = std::function<void(std::chrono::nanoseconds)>;

/// The Pause that takes real time.
void block_this_thread(std::chrono::nanoseconds duration);

}  // namespace braid::storage
