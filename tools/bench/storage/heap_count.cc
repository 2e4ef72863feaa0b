#include "tools/bench/storage/heap_count.h"

#include <pthread.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <new>
#include <string_view>

namespace braid::storage {
namespace {

std::atomic<std::uint64_t> on_the_way{0};
std::atomic<std::uint64_t> of_maintenance{0};

/// Asked first when the thread has its name: nothing is allocated before that.
bool this_is_maintenance() {
  thread_local const bool answer = [] {
    std::array<char, 16> name{};
    return ::pthread_getname_np(::pthread_self(), name.data(), name.size()) == 0 &&
           (std::string_view(name.data()) == "braid-maint" || std::string_view(name.data()) == "braid-alloc");
  }();
  return answer;
}

void* counted(std::size_t size) {
  (this_is_maintenance() ? of_maintenance : on_the_way).fetch_add(1, std::memory_order_relaxed);
  if (void* const memory = std::malloc(size == 0 ? 1 : size)) return memory;
  throw std::bad_alloc();
}

}  // namespace

HeapAllocations heap_allocations() {
  return {on_the_way.load(std::memory_order_relaxed), of_maintenance.load(std::memory_order_relaxed)};
}

}  // namespace braid::storage

void* operator new(std::size_t size) { return braid::storage::counted(size); }
void* operator new[](std::size_t size) { return braid::storage::counted(size); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete[](void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }
void operator delete[](void* memory, std::size_t) noexcept { std::free(memory); }
