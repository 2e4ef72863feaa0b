#pragma once

#include <cstdint>

namespace braid::broker {

enum class DiskState : std::uint8_t {
  kHealthy,
  kFull,        // records are refused; deletions and metadata still fit
  kUnwritable,  // so full that nothing can be written
  kHung,
};

}  // namespace braid::broker
