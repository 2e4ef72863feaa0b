#pragma once

#include <cstdint>

namespace braid::broker {

/// What was done with one topic, or with all of them, since the start; Kafka's BrokerTopicMetrics. The lane's.
struct TopicCounters {
  std::uint64_t messages_in = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t bytes_rejected = 0;    // of batches that were too large
  std::uint64_t produce_requests = 0;  // one a partition of a request
  std::uint64_t fetch_requests = 0;
  std::uint64_t failed_produce_requests = 0;
  std::uint64_t failed_fetch_requests = 0;
  std::uint64_t invalid_crc = 0;  // batches, from here on
  std::uint64_t invalid_magic = 0;
  std::uint64_t without_key = 0;  // of a compacted topic
  std::uint64_t out_of_sequence = 0;
  std::uint64_t remote_fetch_bytes = 0;  // read from the object store, from here on
  std::uint64_t remote_fetch_requests = 0;
  std::uint64_t remote_fetch_errors = 0;

  bool operator==(const TopicCounters&) const = default;
};

/// A topic's recent traffic, as sums that decay. It is updated by scrapes, so that requests do no work for it.
struct TopicActivity {
  std::uint64_t counted_bytes = 0;
  std::uint64_t counted_remote_errors = 0;
  float bytes = 0;  // in and out
  float remote_errors = 0;

  /// Multiplies the sums by `decay`, and adds what was counted since the previous call.
  void update(const TopicCounters& counters, float decay) {
    const std::uint64_t all_bytes = counters.bytes_in + counters.bytes_out;
    bytes = bytes * decay + static_cast<float>(all_bytes - counted_bytes);
    remote_errors = remote_errors * decay + static_cast<float>(counters.remote_fetch_errors - counted_remote_errors);
    counted_bytes = all_bytes;
    counted_remote_errors = counters.remote_fetch_errors;
  }
};

}  // namespace braid::broker
