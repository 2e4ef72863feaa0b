#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "broker/coordinator/consumer/consumer_member.h"

namespace braid::broker {

/// The topics that a regular expression selected.
struct ResolvedPattern {
  std::string pattern;
  std::int64_t version = 0;  // of the GroupEnvironment that the names came from
  SubscribedTopics topics;
  std::string problem;  // why the expression is invalid, or empty
};

/// Selects the names that match `pattern` as a whole, in RE2/J syntax. The client determines the cost, so call it on a
/// worker.
ResolvedPattern resolve_pattern(const std::string& pattern, std::span<const std::string_view> names,
                                std::int64_t version);

}  // namespace braid::broker
