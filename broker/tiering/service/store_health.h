#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "broker/logging/log_rate.h"
#include "broker/tiering/service/tiering_status.h"
#include "broker/tiering/store/object_store.h"

namespace braid::broker {

enum class StoreActivity : std::uint8_t { kProbe, kIdentity, kUpload, kDelete, kCatalog };

/// Whether an error concerns the store as a whole, rather than one object or the local log.
bool is_store_error(const ObjectError& error);

/// The latest error of each activity, until it succeeds again. It logs when one begins, changes or ends. Any thread.
class StoreHealth {
 public:
  /// The clock must outlive this object.
  explicit StoreHealth(const protocol::Clock& clock) : clock_(clock) {}

  void failed(StoreActivity activity, const ObjectError& error);
  void succeeded(StoreActivity activity);
  /// Ends the error without a message, because nothing needs the activity any more.
  void forget(StoreActivity activity);
  std::vector<TieringStatus::Problem> problems() const;

 private:
  const protocol::Clock& clock_;
  mutable std::mutex mutex_;
  // Guarded by mutex_.
  std::array<std::optional<ObjectError>, 5> errors_;
  LogRate log_rate_;
};

/// Any thread.
struct RemoteWriteCounters {
  std::atomic<std::uint64_t> copy_bytes{0};
  std::atomic<std::uint64_t> copy_requests{0};
  std::atomic<std::uint64_t> copy_errors{0};
  std::atomic<std::uint64_t> delete_requests{0};
  std::atomic<std::uint64_t> delete_errors{0};

  RemoteWriteCounts load() const { return {copy_bytes, copy_requests, copy_errors, delete_requests, delete_errors}; }
};

}  // namespace braid::broker
