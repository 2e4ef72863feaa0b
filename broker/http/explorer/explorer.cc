#include "broker/http/explorer/explorer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/value.h"
#include "broker/http/explorer/host_check.h"
#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/logging/log.h"
#include "broker/metadata/security_image.h"
#include "broker/security/acl/authorizer.h"
#include "broker/security/sasl/authentication.h"
#include "embedded/braid_explorer_assets.h"

namespace braid::broker {
namespace {

enum class RouteAccess {
  kDescribeCluster,  // the response may name any topic
  kPerResource,      // the handler authorizes or filters everything that it shows
};

struct Route {
  std::string_view path;
  RouteHandler* handler;
  RouteAccess access = RouteAccess::kDescribeCluster;
};

constexpr std::array kRoutes{
    Route{"/api/v1/broker", get_broker, RouteAccess::kPerResource},
    Route{"/api/v1/brokers", get_brokers, RouteAccess::kPerResource},
    Route{"/api/v1/replicas", get_replicas, RouteAccess::kPerResource},
    Route{"/api/v1/topics", get_topics, RouteAccess::kPerResource},
    Route{"/api/v1/configs", get_configs, RouteAccess::kPerResource},
    Route{"/api/v1/partitions", get_partitions, RouteAccess::kPerResource},
    Route{"/api/v1/segments", get_segments, RouteAccess::kPerResource},
    Route{"/api/v1/segments/batches", get_segment_batches, RouteAccess::kPerResource},
    Route{"/api/v1/commitlog/files", get_log_files},
    Route{"/api/v1/commitlog/entries", get_log_entries},
    Route{"/api/v1/records", get_records, RouteAccess::kPerResource},
    Route{"/api/v1/waiting", get_waiting, RouteAccess::kPerResource},
    Route{"/api/v1/trace", get_trace, RouteAccess::kPerResource},
    Route{"/api/v1/transactions", get_transactions, RouteAccess::kPerResource},
    Route{"/api/v1/groups", get_groups, RouteAccess::kPerResource},
    Route{"/api/v1/offsets", get_offsets, RouteAccess::kPerResource},
    Route{"/api/v1/clients", get_clients},
    Route{"/api/v1/clients/metrics", get_client_metrics},
    Route{"/api/v1/mirror", get_mirror},
};

constexpr std::string_view kExplorerNeedsPasswords =
    "the explorer is disabled because clients must authenticate, and its login needs a listener with PLAIN or SCRAM, "
    "or with GSSAPI and a key for HTTP/HOST (see http.kerberos.keytab), that does not require a client certificate";

struct Asset {
  std::string_view path;
  const std::string_view* content;
  std::string_view type = "text/javascript; charset=utf-8";
};

constexpr std::array kAssets{
    Asset{"/", &embedded::kExplorerPage, "text/html; charset=utf-8"},
    Asset{"/assets/style.css", &embedded::kExplorerStyle, "text/css; charset=utf-8"},
    Asset{"/assets/logo.svg", &embedded::kExplorerLogo, "image/svg+xml"},
    Asset{"/assets/api.js", &embedded::kExplorerApi},
    Asset{"/assets/app.js", &embedded::kExplorerApp},
    Asset{"/assets/clients.js", &embedded::kExplorerClients},
    Asset{"/assets/cluster.js", &embedded::kExplorerCluster},
    Asset{"/assets/components.js", &embedded::kExplorerComponents},
    Asset{"/assets/format.js", &embedded::kExplorerFormat},
    Asset{"/assets/transactions.js", &embedded::kExplorerTransactions},
    Asset{"/assets/groups.js", &embedded::kExplorerGroups},
    Asset{"/assets/labels.js", &embedded::kExplorerLabels},
    Asset{"/assets/map_controls.js", &embedded::kExplorerMapControls},
    Asset{"/assets/log_map.js", &embedded::kExplorerLogMap},
    Asset{"/assets/map.js", &embedded::kExplorerMap},
    Asset{"/assets/mirror.js", &embedded::kExplorerMirror},
    Asset{"/assets/payload.js", &embedded::kExplorerPayload},
    Asset{"/assets/record_table.js", &embedded::kExplorerRecordTable},
    Asset{"/assets/records.js", &embedded::kExplorerRecords},
    Asset{"/assets/segment_map.js", &embedded::kExplorerSegmentMap},
    Asset{"/assets/storage.js", &embedded::kExplorerStorage},
    Asset{"/assets/topics.js", &embedded::kExplorerTopics},
    Asset{"/assets/trace.js", &embedded::kExplorerTrace},
};

std::string_view path_of(std::string_view target) { return target.substr(0, target.find('?')); }

HttpReply asset_response(std::string_view path) {
  const auto* const asset = std::ranges::find(kAssets, path, &Asset::path);
  if (asset != kAssets.end()) return {.content_type = asset->type, .body = std::string(*asset->content)};
  std::string message = "unknown path; the API routes are";
  for (const Route& route : kRoutes) message.append(" ").append(route.path);
  return error_response(HttpStatus::kNotFound, message);
}

bool is_enabled(const Config& config, bool on_loopback) {
  const auto setting = config.value("http.explorer.enable");
  return setting ? equal_ignoring_case(*setting, "true") : on_loopback;
}

}  // namespace

Explorer::Explorer(const ExplorerSources& sources, bool on_loopback)
    : sources_(sources),
      login_(sources.node),
      enabled_(is_enabled(sources.node.config, on_loopback) && login_.is_possible()) {
  if (!enabled_ && is_enabled(sources.node.config, on_loopback))
    log(LogLevel::kWarning, "http", kExplorerNeedsPasswords);
  if (enabled_ && !on_loopback && sources.node.authentication.required() && !sources.node.authentication.http_tls())
    log(LogLevel::kWarning, "http",
        "explorer logins are not encrypted; set http.ssl.keystore.location, or use a TLS proxy");
  for (const std::string_view name : sources.node.config.list("http.explorer.hosts")) allowed_hosts_.emplace_back(name);
}

ExplorerSources Explorer::sources_for(std::string principal, const HttpRequest& request) const {
  ExplorerSources sources = sources_;
  sources.principal = std::move(principal);
  sources.address = request.address;
  sources.node.authorizer.refresh(sources.permissions, sources.node.metadata.image()->security->acls, sources.principal,
                                  request.address, "Explorer");
  return sources;
}

bool Explorer::handles(const HttpRequest& request) {
  const std::string_view path = path_of(request.target);
  return path == "/" || path.starts_with("/assets/") || path.starts_with("/api/");
}

boost::asio::awaitable<std::optional<HttpReply>> Explorer::require_login(const HttpRequest& request) {
  ExplorerLogin::Outcome login = co_await login_.identify(request);
  if (auto* const rejection = std::get_if<HttpReply>(&login)) co_return std::move(*rejection);
  const ExplorerSources sources = sources_for(std::get<std::string>(std::move(login)), request);
  co_return sources.denial(AclOperation::kDescribe, kClusterResource);
}

boost::asio::awaitable<HttpReply> Explorer::respond(const HttpRequest& request) {
  if (!login_.is_possible()) co_return error_response(HttpStatus::kNotFound, kExplorerNeedsPasswords);
  if (!enabled_) co_return error_response(HttpStatus::kNotFound, "the explorer is disabled; see http.explorer.enable");
  if (!is_allowed_host(request.host, allowed_hosts_))
    co_return error_response(HttpStatus::kForbidden,
                             "the Host header must be localhost, an IP address or a name in http.explorer.hosts");
  ExplorerLogin::Outcome login = co_await login_.identify(request);
  if (auto* const rejection = std::get_if<HttpReply>(&login)) co_return std::move(*rejection);
  const std::string_view target = request.target;
  const std::string_view path = path_of(target);
  const auto* const route = std::ranges::find(kRoutes, path, &Route::path);
  if (route == kRoutes.end()) co_return asset_response(path);
  if (std::cmp_greater(in_progress_.use_count(), kExplorerRequestsMax))
    co_return error_response(HttpStatus::kUnavailable, "too many concurrent API requests; try again");

  const ExplorerSources sources = sources_for(std::get<std::string>(std::move(login)), request);
  if (route->access == RouteAccess::kDescribeCluster)
    if (const auto denied = sources.denial(AclOperation::kDescribe, kClusterResource)) co_return *denied;
  std::shared_ptr<const void> ticket = in_progress_;
  auto responding = route->handler(sources, UrlQuery(target.substr(std::min(path.size() + 1, target.size()))));
  HttpReply response = co_await std::move(responding);
  response.ticket = std::move(ticket);
  co_return response;
}

}  // namespace braid::broker
