#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <type_traits>
#include <utility>

#include "broker/bench/client/admin.h"
#include "broker/bench/client/frames.h"

namespace braid::bench {

// Short forms for these measures, in which any failure ends the program.

template <class T>
T must(Outcome<T> outcome) {  // NOLINT(performance-unnecessary-value-param): moved from unless T is void
  if (outcome.has_error()) {
    std::fprintf(stderr, "bench_broker: %s\n", outcome.error().message.c_str());
    std::exit(1);
  }
  if constexpr (!std::is_void_v<T>) return *std::move(outcome);
}

inline Deadline patience() { return Deadline(600); }

template <class Response>
Response decode_answer(ByteView frame, std::int16_t version, protocol::Arena& arena) {
  return must(decode_response<Response>(frame, version, arena));
}

inline Topic create_topic(std::uint16_t port, const std::string& name, std::int32_t partitions,
                          const Settings& configs = {}) {
  Admin admin;
  must(admin.connect({.port = port}, patience()));
  return must(admin.create_topic({name, partitions, configs}, patience()));
}

/// The same topic on another server.
inline Topic served_by(Topic topic, std::uint16_t port) {
  topic.leaders.front().address.port = port;
  return topic;
}

inline Offsets zero_offsets(const Topic& topic) { return Offsets(static_cast<std::size_t>(topic.partition_count)); }

}  // namespace braid::bench
