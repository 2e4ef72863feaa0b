#pragma once

#include <cstddef>

#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// A base class for objects that are created for each request. They are allocated from recycled memory.
struct Recycled {
  static void* operator new(std::size_t bytes) { return protocol::take_recycled(bytes); }
  static void operator delete(void* block, std::size_t bytes) noexcept { protocol::give_recycled(block, bytes); }
};

}  // namespace braid::broker
