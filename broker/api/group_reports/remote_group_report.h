#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/api/group_reports/group_report.h"

namespace braid::broker {

/// The user whose ACLs the other broker applies.
struct GroupViewer {
  std::string principal = {};
  std::string address = {};
};

/// The result of report_local_groups() or report_local_clients() on another broker, which must support
/// kGroupReportApiKey. None if that broker does not answer within a few seconds. The arguments must outlive the call.
/// Lane only.
boost::asio::awaitable<std::optional<boost::json::object>> report_remote_groups(const Node& node, std::int32_t broker,
                                                                                const GroupViewer& viewer,
                                                                                const GroupReportQuery& query);

}  // namespace braid::broker
