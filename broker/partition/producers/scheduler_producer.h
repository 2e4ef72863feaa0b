#pragma once

#include <cstdint>

/// The producer ids with which schedule topics write to their targets. The range lies above every id that is issued to
/// a client. A partition never expires such a producer, and lets its sequence skip forward.
namespace braid::broker {

inline constexpr std::int64_t kSchedulerProducerCount = std::int64_t{1} << 46;
inline constexpr std::int64_t kSchedulerProducerFirst = 0x7FFF'8000'0000'0000;

constexpr bool is_scheduler_producer(std::int64_t producer_id) {
  return producer_id >= kSchedulerProducerFirst && producer_id < kSchedulerProducerFirst + kSchedulerProducerCount;
}

}  // namespace braid::broker
