#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/api/group_reports/remote_group_report.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/metadata/features.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/together.h"

namespace braid::broker {
namespace {

static_assert(kPageItemsMax <= kGroupReportItemsMax);

/// One broker's part of a list of groups.
struct CoordinatorCall {
  std::int32_t broker = 0;
  GroupReportQuery query = {};
  std::optional<json::object> report = {};  // none: the broker cannot be reached
};

boost::asio::awaitable<void> call_coordinator(const ExplorerSources& sources, CoordinatorCall& call) {
  const Node& node = sources.node;
  if (call.broker == node.metadata.image()->node_id) {
    call.report = co_await report_local_groups(node, sources.permissions, call.query);
    co_return;
  }
  const GroupViewer viewer{sources.principal, sources.address};
  call.report = co_await report_remote_groups(node, call.broker, viewer, call.query);
}

boost::asio::awaitable<void> call_coordinators(const ExplorerSources& sources, std::vector<CoordinatorCall>& calls) {
  const auto call = [&](std::size_t i) { return call_coordinator(sources, calls[i]); };
  co_await together(sources.node.lane.loop(), calls.size(), call);
}

bool can_ask_other_coordinators(const ExplorerSources& sources) {
  return all_brokers_support(*sources.node.metadata.image(), FeatureLevel::kScheduling);
}

/// The first names of all coordinators.
struct GroupNames {
  std::map<std::string, std::int32_t> brokers = {};  // by name
  std::int64_t total = 0;
  bool loading = false;
};

boost::asio::awaitable<GroupNames> merge_group_names(const std::vector<CoordinatorCall>& calls) {
  GroupNames names;
  Pacer pacer;
  for (const CoordinatorCall& call : calls) {
    if (!call.report) continue;
    names.total += call.report->at("total").get_int64();
    names.loading = names.loading || call.report->at("loading").get_bool();
    for (const json::value& name : call.report->at("items").get_array()) {
      // Two brokers may list a group while its coordinator moves.
      if (!names.brokers.emplace(std::string(name.get_string()), call.broker).second) --names.total;
      if (pacer.due()) co_await pacer.yield();
    }
  }
  co_return names;
}

/// The calls that summarize the groups with the indexes [begin, end) in the order of names.
std::vector<CoordinatorCall> summary_calls(const GroupNames& names, const std::optional<std::string>& topic,
                                           std::int64_t begin, std::int64_t end) {
  std::vector<CoordinatorCall> calls;
  std::map<std::int32_t, std::size_t> last_calls;  // by broker
  std::int64_t index = 0;
  for (const auto& [name, broker] : names.brokers) {
    if (index == end) break;
    if (index++ < begin) continue;
    if (!last_calls.contains(broker) || std::ssize(calls[last_calls[broker]].query.groups) == kGroupReportItemsMax) {
      last_calls[broker] = calls.size();
      calls.push_back({broker, {.kind = GroupReportQuery::Kind::kSummaries, .topic = topic}});
    }
    calls[last_calls[broker]].query.groups.push_back(name);
  }
  return calls;
}

/// Higher ranks come first. A lag that is unknown may be the largest, and a group without offsets has none.
std::int64_t lag_rank(const json::object& summary) {
  const auto number = [&](std::string_view name) -> std::int64_t {
    const json::value* const value = summary.if_contains(name);
    boost::system::error_code not_a_number;  // null counts as 0 here, and the next field tells
    return value != nullptr ? value->to_number<std::int64_t>(not_a_number) : 0;
  };
  if (number("lag") > 0) return number("lag");
  const bool is_of_earlier_release = !summary.contains("partitions_unknown");
  if (number(is_of_earlier_release ? "partitions_uncommitted" : "partitions_unknown") > 0 ||
      number("partitions_unavailable") > 0)
    return INT64_MAX;
  return number("topics") > 0 ? 0 : -1;
}

/// By name, or the page's part of them by lag.
json::array sorted_summaries(std::vector<CoordinatorCall>& calls, const ListPage& page, bool is_by_lag) {
  std::vector<std::tuple<std::int64_t, std::string_view, json::value*>> order;
  for (CoordinatorCall& call : calls) {
    if (!call.report) continue;
    for (json::value& item : call.report->at("items").get_array())
      order.emplace_back(is_by_lag ? -lag_rank(item.get_object()) : 0, item.at("name").get_string(), &item);
  }
  std::ranges::sort(order);
  json::array items;
  for (std::int64_t index = is_by_lag ? page.begin() : 0; index < std::min<std::int64_t>(page.end(), std::ssize(order));
       ++index)
    items.push_back(std::move(*std::get<json::value*>(order[static_cast<std::size_t>(index)])));
  return items;
}

}  // namespace

// The coordinators first list names, so that in their order only the groups of one page need their lag computed.
boost::asio::awaitable<HttpReply> get_groups(const ExplorerSources& sources, UrlQuery query) {
  const ListPage page(query);
  const std::string order = query.text("sort").value_or("name");
  if (order != "name" && order != "lag") query.reject("parameter sort must be name or lag");
  const std::int64_t names_end = order == "lag" ? std::max(page.end(), kGroupsByLagMax) : page.end();
  const GroupReportQuery listing{.filter = query.text("filter").value_or(""),
                                 .topic = query.text("topic"),
                                 .begin = names_end - (page.end() - page.begin()),
                                 .end = names_end};
  if (const auto rejection = sources.validate(query, listing.topic)) co_return *rejection;

  json::object body = coordinators_json(sources, kOffsetsTopic);
  const bool asks_others = can_ask_other_coordinators(sources);
  std::vector<CoordinatorCall> listings;
  listings.push_back({sources.node.metadata.image()->node_id, listing});
  if (asks_others) {
    for (const json::value& broker : body["other_coordinators"].get_array())
      listings.push_back({static_cast<std::int32_t>(broker.get_int64()), listing});
  }
  co_await call_coordinators(sources, listings);
  const GroupNames names = co_await merge_group_names(listings);
  const bool is_by_lag = order == "lag" && names.total <= kGroupsByLagMax;
  std::vector<CoordinatorCall> summaries =
      summary_calls(names, listing.topic, is_by_lag ? 0 : page.begin(), is_by_lag ? names.total : page.end());
  co_await call_coordinators(sources, summaries);

  std::set<std::int32_t> unreachable;
  for (const CoordinatorCall& call : listings)
    if (!call.report) unreachable.insert(call.broker);
  for (const CoordinatorCall& call : summaries)
    if (!call.report) unreachable.insert(call.broker);
  body["unreachable_brokers"] = json::array(unreachable.begin(), unreachable.end());
  if (asks_others) body["other_coordinators"] = json::array(unreachable.begin(), unreachable.end());
  body["loading"] = names.loading;
  body["total"] = names.total;
  body["sort"] = is_by_lag ? "lag" : "name";
  body["items"] = sorted_summaries(summaries, page, is_by_lag);
  co_return page.finish_selected(std::move(body));
}

boost::asio::awaitable<HttpReply> get_offsets(const ExplorerSources& sources, UrlQuery query) {
  const ListPage page(query);
  const std::string name = query.text("group").value_or("");  // the empty string is a valid group id
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);
  if (const auto denied = sources.denial(AclOperation::kDescribe, group_resource(name))) co_return *denied;

  const auto image = sources.node.metadata.image();
  const TopicImage* const topic = image->find(kOffsetsTopic);
  CoordinatorCall call{image->node_id,
                       {.kind = GroupReportQuery::Kind::kOffsets, .begin = page.begin(), .end = page.end()}};
  call.query.groups.push_back(name);
  if (topic != nullptr) call.broker = image->leader(*topic, coordinator_partition(name, topic->partition_count));
  const std::string group = "group '" + name + "'";
  const std::string elsewhere = group + " is coordinated by broker " + std::to_string(call.broker);
  if (call.broker < 0) co_return error_response(HttpStatus::kUnavailable, group + " has no coordinator; try again");
  if (call.broker != image->node_id && !can_ask_other_coordinators(sources))
    co_return error_response(HttpStatus::kNotFound,
                             elsewhere + ", which cannot be asked until all brokers are upgraded");

  co_await call_coordinator(sources, call);
  if (!call.report) co_return error_response(HttpStatus::kUnavailable, elsewhere + ", which cannot be reached");
  const bool is_loading = call.report->at("loading").get_bool();
  call.report->erase("loading");
  if (call.report->contains("group")) co_return page.finish_selected(*std::move(call.report));
  if (is_loading) co_return error_response(HttpStatus::kUnavailable, "groups are still loading; try again");
  co_return error_response(HttpStatus::kNotFound, group + " does not exist");
}

}  // namespace braid::broker
