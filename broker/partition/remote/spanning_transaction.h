#pragma once

#include <cstdint>

#include "storage/types.h"

namespace braid::broker {

/// A transaction that began before the end of an object, and whose marker comes after it.
struct SpanningTransaction {
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  storage::Offset first;
  bool is_committed = false;

  bool operator==(const SpanningTransaction&) const = default;
};

}  // namespace braid::broker
