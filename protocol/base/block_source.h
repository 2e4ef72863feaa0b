#pragma once

#include <cstddef>

namespace braid::protocol {

/// Supplies and takes back the blocks that a thread's recycled memory cannot. Both functions run on any thread, and
/// their blocks must be interchangeable with those of operator new.
struct BlockSource {
  void* (*take)(std::size_t bytes);
  void (*give)(void* block, std::size_t bytes) noexcept;
};

/// Replaces the default source, the heap. Call it before other threads use recycled memory.
void set_block_source(BlockSource source);

}  // namespace braid::protocol
