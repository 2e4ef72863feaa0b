#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/coordinator_partitions.h"

namespace braid::broker {

/// Routes keys to the logs of one coordinator. `Log` is the subclass of CoordinatorLog that the factory creates.
template <class Log>
class CoordinatorRuntime final : public CoordinatorPartitions {
 public:
  using CoordinatorPartitions::CoordinatorPartitions;

  struct Access {
    std::shared_ptr<Log> log = {};  // null if there is an error
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
  };

  /// The log of a key, ready for one decision, which the caller must make before it suspends. Fails with
  /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS or COORDINATOR_NOT_AVAILABLE, the last also at the deadline.
  boost::asio::awaitable<Access> access(std::string_view key, protocol::Instant deadline) {
    const std::shared_ptr<CoordinatorLog> found = find(key);
    protocol::ErrorCode error = protocol::ErrorCode::kNotCoordinator;
    if (found != nullptr) error = co_await found->available_by(deadline);
    co_return access_to(found, error);
  }
  /// The same, or nothing if access() would wait.
  std::optional<Access> access_now(std::string_view key) {
    const std::shared_ptr<CoordinatorLog> found = find(key);
    const auto error = found == nullptr ? protocol::ErrorCode::kNotCoordinator : found->availability();
    return error ? std::optional(access_to(found, *error)) : std::nullopt;
  }
  /// The logs that this broker leads, loaded or not, in partition order.
  std::vector<std::shared_ptr<Log>> logs() const {
    std::vector<std::shared_ptr<Log>> all;
    for (const auto& each : led()) all.push_back(std::static_pointer_cast<Log>(each));
    return all;
  }

 private:
  static Access access_to(const std::shared_ptr<CoordinatorLog>& found, protocol::ErrorCode error) {
    return {error == protocol::ErrorCode::kNone ? std::static_pointer_cast<Log>(found) : nullptr, error};
  }
};

}  // namespace braid::broker
