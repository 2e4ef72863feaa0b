#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "broker/config/java_regex.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// What a client metrics subscription can select clients by.
enum class ClientSelector : std::uint8_t { kInstanceId, kClientId, kSoftwareName, kSoftwareVersion, kAddress, kPort };

/// A client matches if each pattern matches the whole of its attribute.
using ClientMatch = std::map<ClientSelector, JavaRegex>;

/// Parses the value of `match`, a list of KEY=PATTERN. As in Kafka, the last pattern of a repeated key applies.
Outcome<ClientMatch> parse_client_match(std::string_view text);

}  // namespace braid::broker
