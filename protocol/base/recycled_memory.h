#pragma once

#include <cstddef>
#include <new>
#include <type_traits>
#include <utility>
#include <vector>

namespace braid::protocol {

/// Memory that a thread uses again and again: a block that is given back is the next one's of its size, so that what
/// comes and goes with each request asks the heap for nothing once it has warmed up. Each thread has its own, bounded
/// by kRecycledBytesMax; what does not fit there goes to the BlockSource. A block may be given back on another
/// thread than it was taken on.
void* take_recycled(std::size_t bytes);
void give_recycled(void* block, std::size_t bytes) noexcept;

/// For containers and std::allocate_shared. Bytes are not set to zero when a container grows by them: they are there to
/// be written.
template <class T>
struct RecyclingAllocator {
  using value_type = T;

  RecyclingAllocator() = default;
  template <class Other>
  explicit(false) RecyclingAllocator(const RecyclingAllocator<Other>& /*other*/) {}

  T* allocate(std::size_t count) { return static_cast<T*>(take_recycled(count * sizeof(T))); }
  void deallocate(T* block, std::size_t count) noexcept { give_recycled(block, count * sizeof(T)); }
  template <class U, class... Arguments>
  void construct(U* place, Arguments&&... arguments) {
    if constexpr (std::is_same_v<U, std::byte> && sizeof...(Arguments) == 0) {
      ::new (static_cast<void*>(place)) U;
    } else {
      ::new (static_cast<void*>(place)) U(std::forward<Arguments>(arguments)...);
    }
  }
  bool operator==(const RecyclingAllocator& /*other*/) const = default;
};

template <class T>
using RecycledVector = std::vector<T, RecyclingAllocator<T>>;
using RecycledBytes = RecycledVector<std::byte>;

}  // namespace braid::protocol
