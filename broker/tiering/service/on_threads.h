#pragma once

#include <cstddef>
#include <functional>

namespace braid::broker {

/// Calls `work` for the indexes below `count`, on up to `threads` threads. One of them is the caller's.
void for_each_on_threads(std::size_t count, std::size_t threads, const std::function<void(std::size_t)>& work);

}  // namespace braid::broker
