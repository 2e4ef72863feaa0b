#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "broker/client/cluster.h"

namespace braid::client {

// What all administrative changes have in common. Inside Cluster::retry(), these functions never repeat a change that
// the cluster may have applied: if the response is lost, the failure says so.

inline constexpr const char* kOutcomeUnknown = "; the change may still have been applied";

/// The deadline as the timeout_ms of a request.
std::int32_t timeout_ms_of(const Deadline& deadline);

template <class Response, class Request>
Outcome<Response> send_change(Connection& broker, const Request& request, const Deadline& deadline) {
  Outcome<Response> response = broker.call<Response>(request, deadline);
  if (response.has_error() && response.error().retriable) return Failure{response.error().message + kOutcomeUnknown};
  return response;
}

/// Sends the change to the controller.
template <class Response, class Request>
Outcome<Response> send_change(Cluster& cluster, const Request& request, const Deadline& deadline) {
  TRY(Connection* const controller, cluster.controller(deadline));
  return send_change<Response>(*controller, request, deadline);
}

/// Only errors that show that nothing was changed are retriable.
Outcome<> require_changed(std::string_view action, protocol::ErrorCode code, std::optional<std::string_view> message);

template <class Result>
Outcome<> require_changed(const std::string& action, const Result& result) {
  return require_changed(action, result.error_code, result.error_message);
}

template <class Results>
Outcome<> require_one_changed(const std::string& action, const Results& results) {
  if (results.size() != 1)
    return Failure{"cannot " + action + ": the response has " + std::to_string(results.size()) + " results"};
  return require_changed(action, results.front());
}

/// Brokers learn of a change one by one, and the next command may ask any of them. This waits until `has_change` is
/// true on every live broker, or on `only_broker`. A broker that cannot be asked is passed over.
Outcome<> await_on_brokers(Cluster& cluster, const std::function<Outcome<bool>(Connection&)>& has_change,
                           const Deadline& deadline, std::optional<std::int32_t> only_broker = std::nullopt);

}  // namespace braid::client
