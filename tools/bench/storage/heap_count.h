#pragma once

#include <cstdint>

namespace braid::storage {

/// Calls of operator new since the program began: this program's own operator new counts them.
struct HeapAllocations {
  std::uint64_t on_the_way = 0;      // of all threads but maintenance: between an append and its acknowledgement
  std::uint64_t of_maintenance = 0;  // some for each queue that is written out
};
HeapAllocations heap_allocations();

}  // namespace braid::storage
