#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "protocol/messages/api_key.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// The broker configuration key `fault.NAME` defines a fault, and `fault.NAME.hits` reports how often it has struck.
inline constexpr std::string_view kFaultKeyPrefix = "fault.";
inline constexpr std::string_view kFaultHitsSuffix = ".hits";

/// A failure that a test asks for, and the requests that it applies to. See docs/guides/testing.md.
struct Fault {
  enum class Action { kError, kDelay, kDisconnect, kLoseResponse };

  protocol::ApiKey api{};
  Action action = Action::kError;
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::chrono::milliseconds delay{};
  std::optional<std::string> topic;
  std::optional<std::string> group;
  std::optional<std::string> client_id;
  std::optional<std::int64_t> count;  // none: until it is cleared
};

/// Parses the JSON object that defines a fault. It rejects a filter that could never match.
Outcome<Fault> parse_fault(std::string_view definition);
Outcome<> check_fault_name(std::string_view name);

}  // namespace braid::broker
