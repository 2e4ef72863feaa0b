#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/node.h"
#include "broker/security/acl/permissions.h"

namespace braid::broker {

/// The groups that one query may name, and the offsets that it may ask for: one page of the explorer.
inline constexpr std::int64_t kGroupReportItemsMax = 500;

/// What the explorer wants to know of one broker's groups or clients. The comments name the members of each report,
/// whose items are those of docs/reference/http_api.md.
struct GroupReportQuery {
  enum class Kind : std::uint8_t {
    kNames = 0,         // `total`, `loading`, and as `items` the names before `end` in sorted order
    kSummaries = 1,     // `items`: a summary of each of `groups`
    kOffsets = 2,       // `loading`; if `groups` has one that exists, also `group`, its members, `total` and `items`
    kClients = 3,       // `total`, and as `items` the clients before `end`, sorted by client id and instance id
    kClientSeries = 4,  // `total` and `items`; if `groups` has a known client instance id, also `client`
  };

  Kind kind = Kind::kNames;
  std::string filter = {};                // a part of the name
  std::optional<std::string> topic = {};  // only the groups that consume it, and their lag on it
  std::vector<std::string> groups = {};
  std::int64_t begin = 0;  // the items of a long list that are wanted
  std::int64_t end = 0;
};

/// Reports on the groups that this broker coordinates. It leaves out the groups and topics that the permissions do not
/// allow to describe. The arguments must outlive the call. Lane only.
boost::asio::awaitable<boost::json::object> report_local_groups(const Node& node, const Permissions& permissions,
                                                                const GroupReportQuery& query);

}  // namespace braid::broker
