#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/env/file_system.h"

namespace braid::broker {

/// Reports a thread that reads or writes in bulk without being paced, while the log of the same store is being synced.
/// The thread that does the I/O calls it. For deterministic threads only.
class PacingWatch {
 public:
  void note_sync();
  void note_transfer(const storage::File& file, std::string_view path, std::uint64_t bytes);

 private:
  struct Burst {
    protocol::Instant began_at;
    std::uint64_t bytes = 0;
  };

  protocol::Instant log_synced_at_;
  std::map<std::string, Burst> bursts_;  // by the name of the thread
};

}  // namespace braid::broker
