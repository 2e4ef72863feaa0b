#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

namespace braid::broker {

/// The connections of one loop.
struct ConnectionFigures {
  std::map<std::string, std::uint64_t> by_listener;
  std::map<std::tuple<std::string, std::string, std::string>, std::uint64_t> by_software;  // listener, name, version
  std::uint64_t accepted = 0;                                                              // since the start
  std::uint64_t misbehaved = 0;  // of them, closed for what they sent
  std::uint64_t receive_buffer_bytes = 0;
  std::uint64_t reply_bytes_queued = 0;
  std::uint64_t slow_clients_disconnected = 0;  // since the start
  std::uint64_t spill_file_bytes = 0;           // of the one file that all loops share
};

}  // namespace braid::broker
