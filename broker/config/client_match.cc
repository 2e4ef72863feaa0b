#include "broker/config/client_match.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// In the order of ClientSelector.
constexpr std::array<std::string_view, 6> kClientSelectorNames = {"client_instance_id",    "client_id",
                                                                  "client_software_name",  "client_software_version",
                                                                  "client_source_address", "client_source_port"};

Failure illegal_client_pattern(std::string_view item, const std::string& cause) {
  return {"Illegal client matching pattern: " + excerpt(item) + " (" + cause + ")"};
}

}  // namespace

Outcome<ClientMatch> parse_client_match(std::string_view text) {
  ClientMatch match;
  for (const std::string_view item : split_list(text)) {
    const std::size_t equals = item.find('=');
    const auto* const name = std::ranges::find(kClientSelectorNames, trimmed(item.substr(0, equals)));
    if (equals == std::string_view::npos || name == kClientSelectorNames.end()) {
      const std::vector<std::string_view> names(kClientSelectorNames.begin(), kClientSelectorNames.end());
      return illegal_client_pattern(item, "each item must be KEY=PATTERN, with one of the keys " + join_list(names));
    }
    JavaRegex pattern(trimmed(item.substr(equals + 1)));
    if (!pattern.problem().empty()) return illegal_client_pattern(item, pattern.problem());
    match.insert_or_assign(static_cast<ClientSelector>(name - kClientSelectorNames.begin()), std::move(pattern));
  }
  return match;
}

}  // namespace braid::broker
