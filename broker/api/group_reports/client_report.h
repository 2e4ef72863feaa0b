#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/json/object.hpp>

#include "broker/api/group_reports/group_report.h"

namespace braid::broker {

/// The reports of the kinds kClients and kClientSeries, on the clients that push their metrics to this broker. They are
/// empty without Describe on the cluster. The arguments must outlive the call. Lane only; a worker builds the report.
boost::asio::awaitable<boost::json::object> report_local_clients(const Node& node, const Permissions& permissions,
                                                                 const GroupReportQuery& query);

/// Whether a report from another broker has the members that the explorer reads, with their types.
bool is_client_report(const boost::json::object& report, GroupReportQuery::Kind kind);

}  // namespace braid::broker
