#pragma once

#include <boost/json/array.hpp>
#include <span>
#include <string>
#include <vector>

#include "broker/mirror/status/finding.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// The options with which the commands of findings reach the broker that this session uses.
std::string connection_arguments(const SessionOptions& options);

/// Groups the findings by kind, status and message. Unless `is_complete`, it shows the first few of each group, and
/// counts the others. The lines are printable.
std::vector<std::string> finding_lines(std::span<const Finding> findings, const std::string& connection,
                                       bool is_complete);

boost::json::array findings_json(std::span<const Finding> findings, const std::string& connection);
/// One row for each kind, with the number of items in each status.
boost::json::array finding_counts(std::span<const Finding> findings);

}  // namespace braid::broker
