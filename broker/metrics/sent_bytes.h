#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace braid::broker {

/// How record batches reach a socket.
enum class SendPath : std::uint8_t {
  kCopy,      // through a buffer of the broker
  kGather,    // a gathered write from a file mapping, which the kernel copies
  kSplice,    // vmsplice and splice
  kSendfile,  // sendfile
};
/// Indexed by SendPath.
inline constexpr std::array<std::string_view, 4> kSendPathNames = {"copy", "gather", "splice", "sendfile"};

/// Bytes of record batches, by the path that sent them. Thread-safe.
class SentBytes {
 public:
  using Totals = std::array<std::uint64_t, kSendPathNames.size()>;

  void add(SendPath path, std::size_t bytes) {
    if (bytes > 0) bytes_[static_cast<std::size_t>(path)].fetch_add(bytes, std::memory_order_relaxed);
  }
  Totals totals() const {
    Totals result{};
    for (std::size_t i = 0; i < result.size(); ++i) result[i] = bytes_[i].load(std::memory_order_relaxed);
    return result;
  }

 private:
  std::array<std::atomic<std::uint64_t>, kSendPathNames.size()> bytes_{};
};

/// What the metrics show of reads through file mappings.
struct MappedReadStatistics {
  SentBytes::Totals fetch_bytes = {};
  SentBytes::Totals catch_up_bytes = {};
  std::uint64_t prefetched_bytes = 0;
  std::uint64_t reloads = 0;
  std::uint64_t active_mappings = 0;
  std::uint64_t idle_mappings = 0;
  std::uint64_t mapped_bytes = 0;
  std::uint64_t deleted_file_bytes = 0;
  std::uint64_t abandoned_responses = 0;
};

}  // namespace braid::broker
