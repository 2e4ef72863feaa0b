// A client pushes its metrics to any one broker, so both routes ask all brokers. After a client has moved, two brokers
// know it for a while, and the more recent values are shown.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/group_reports/client_report.h"
#include "broker/api/group_reports/remote_group_report.h"
#include "broker/cluster/model/cluster_image.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/metadata/features.h"
#include "broker/runtime/together.h"
#include "broker/telemetry/limits.h"
#include "broker/telemetry/subscriptions.h"

namespace braid::broker {
namespace {

struct BrokerClients {
  std::int32_t broker = 0;
  std::optional<json::object> report = {};  // none: the broker cannot be reached
};

boost::asio::awaitable<void> load_broker_clients(const ExplorerSources& sources, const GroupReportQuery& query,
                                                 BrokerClients& part) {
  if (part.broker == sources.node.facts.node_id) {
    part.report = co_await report_local_clients(sources.node, sources.permissions, query);
    co_return;
  }
  const GroupViewer viewer{sources.principal, sources.address};
  part.report = co_await report_remote_groups(sources.node, part.broker, viewer, query);
}

/// Returns the reports that arrived, and says in `body` which brokers they leave out.
boost::asio::awaitable<std::vector<json::object>> load_client_reports(const ExplorerSources& sources,
                                                                      const GroupReportQuery& query,
                                                                      json::object& body) {
  const auto image = sources.node.metadata.image();
  const bool asks_others = all_brokers_support(*image, FeatureLevel::kScheduling);
  std::vector<BrokerClients> parts(1);
  parts.front().broker = sources.node.facts.node_id;
  for (const auto& [id, registration] : image->cluster->brokers)
    if (asks_others && registration.status.alive && id != sources.node.facts.node_id) parts.push_back({id});
  const auto load = [&](std::size_t i) { return load_broker_clients(sources, query, parts[i]); };
  co_await together(sources.node.lane.loop(), parts.size(), load);

  std::vector<json::object> reports;
  json::array unreachable;
  for (BrokerClients& part : parts) {
    if (part.report) {
      reports.push_back(*std::move(part.report));
    } else {
      unreachable.emplace_back(part.broker);
    }
  }
  body["whole_cluster"] = asks_others;
  body["unreachable_brokers"] = std::move(unreachable);
  co_return reports;
}

bool is_more_recent_client(const json::value& summary, const json::value& other) {
  return summary.at("age_ms").get_int64() < other.at("age_ms").get_int64();
}

void merge_client_lists(std::vector<json::object>& reports, const ListPage& page, json::object& body) {
  std::map<std::pair<std::string, std::string>, json::value*> sorted;
  std::int64_t matching = 0;
  for (json::object& report : reports) {
    matching += report.at("total").get_int64();
    for (json::value& item : report.at("items").get_array()) {
      const auto text = [&item](std::string_view name) { return std::string(item.at(name).get_string()); };
      const auto [entry, is_new] = sorted.emplace(std::pair(text("client_id"), text("instance_id")), &item);
      if (is_new) continue;
      --matching;
      if (is_more_recent_client(item, *entry->second)) entry->second = &item;
    }
  }
  const std::int64_t total = std::min(matching, static_cast<std::int64_t>(kListedClientsMax));
  json::array items;
  std::int64_t index = 0;
  for (const auto& [key, item] : sorted) {
    if (index == std::min(total, page.end())) break;
    if (index++ >= page.begin()) items.push_back(std::move(*item));
  }
  body["matching"] = matching;
  body["total"] = total;
  body["items"] = std::move(items);
}

}  // namespace

boost::asio::awaitable<HttpReply> get_clients(const ExplorerSources& sources, UrlQuery query) {
  const ListPage page(query);
  const GroupReportQuery listing{
      .kind = GroupReportQuery::Kind::kClients, .filter = query.text("filter").value_or(""), .end = page.end()};
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);

  json::object body;
  body["has_subscription"] = has_client_subscription(*sources.node.metadata.image());
  std::vector<json::object> reports = co_await load_client_reports(sources, listing, body);
  merge_client_lists(reports, page, body);
  co_return page.finish_selected(std::move(body));
}

boost::asio::awaitable<HttpReply> get_client_metrics(const ExplorerSources& sources, UrlQuery query) {
  const ListPage page(query);
  query.require("instance");
  GroupReportQuery listing{.kind = GroupReportQuery::Kind::kClientSeries,
                           .filter = query.text("filter").value_or(""),
                           .begin = page.begin(),
                           .end = page.end()};
  listing.groups.push_back(query.text("instance").value_or(""));
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);

  json::object body;
  body["client"] = nullptr;
  body["total"] = 0;
  body["items"] = json::array();
  std::vector<json::object> reports = co_await load_client_reports(sources, listing, body);
  for (json::object& report : reports) {
    if (!report.contains("client")) continue;
    if (!body["client"].is_null() && !is_more_recent_client(report["client"], body["client"])) continue;
    for (auto& member : report) body[member.key()] = std::move(member.value());
  }
  co_return page.finish_selected(std::move(body));
}

}  // namespace braid::broker
