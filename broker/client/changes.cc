#include "broker/client/changes.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

namespace braid::client {

std::int32_t timeout_ms_of(const Deadline& deadline) {
  constexpr double kTimeoutSecondsMax = 3600;
  return static_cast<std::int32_t>(std::clamp(deadline.seconds_left(), 1.0, kTimeoutSecondsMax) * 1000);
}

Outcome<> require_changed(std::string_view action, protocol::ErrorCode code, std::optional<std::string_view> message) {
  using protocol::ErrorCode;
  // Kafka's message for this denial is a dump of the request.
  if (code == ErrorCode::kClusterAuthorizationFailed) message.reset();
  const Outcome<> outcome = require_no_error(action, code, message);
  if (outcome.has_value()) return {};
  Failure failure = outcome.error();
  failure.retriable = code == ErrorCode::kNotController || code == ErrorCode::kThrottlingQuotaExceeded;
  if (code == ErrorCode::kRequestTimedOut) failure.message += kOutcomeUnknown;
  return failure;
}

Outcome<> await_on_brokers(Cluster& cluster, const std::function<Outcome<bool>(Connection&)>& has_change,
                           const Deadline& deadline, std::optional<std::int32_t> only_broker) {
  const std::vector<std::int32_t> ids = only_broker ? std::vector{*only_broker} : cluster.live_brokers();
  for (const std::int32_t id : ids) {
    const auto is_settled = [&] -> Outcome<bool> {
      const auto broker = cluster.broker(id, deadline.within(kMetadataSecondsMax));
      if (broker.has_error()) return true;
      const Outcome<bool> shown = has_change(**broker);
      return shown.has_error() || *shown;
    };
    TRY_DO(deadline.poll(fmt::format("broker {} to show the change", id), is_settled));
  }
  return {};
}

}  // namespace braid::client
