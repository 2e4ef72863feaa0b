#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cli/cluster/cluster_commands.h"
#include "tools/rebalance/requests/observation.h"

/// The rows and tables that several subcommands print.
namespace braid::rebalance {

namespace json = boost::json;

json::array id_array(const BrokerIds& ids);
json::value id_or_null(BrokerId id);
json::array string_array(const std::vector<std::string>& texts);
json::object partition_row(const PartitionId& id);
json::array partition_id_rows(const std::vector<PartitionId>& ids);
json::array move_rows(const std::vector<Move>& moves);
json::array feature_rows(const std::vector<FeatureState>& features);

/// A table with a blank line after it, or nothing if there are no rows. A column is made readable if its member holds
/// bytes: "free" shows `free_bytes`. Unless `all` is set, it has only the first few rows.
std::string section(const json::array& rows, std::initializer_list<std::string_view> columns, bool all = true);
std::string move_section(const std::vector<Move>& moves, bool all);
/// Each on a line of its own, with control characters escaped.
std::string as_lines(const std::vector<std::string>& sentences);

}  // namespace braid::rebalance
