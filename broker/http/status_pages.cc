#include "broker/http/status_pages.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/http/metrics_page.h"
#include "broker/limits.h"
#include "broker/runtime/process_figures.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

constexpr unsigned kUnavailable = 503;
constexpr unsigned kNotFound = 404;
constexpr std::string_view kMetricsText = "text/plain; version=0.0.4; charset=utf-8";

/// A page on its way through the threads.
struct Page {
  explicit Page(asio::io_context& loop) : made(loop) {}
  std::string text;
  Timer made;  // never expires; cancelled when the text is there
};

bool query_has(std::string_view query, std::string_view parameter) {
  while (!query.empty()) {
    const std::size_t end = std::min(query.find('&'), query.size());
    if (query.substr(0, end) == parameter) return true;
    query.remove_prefix(std::min(end + 1, query.size()));
  }
  return false;
}

/// A member of a JSON object, with a comma before it. The items are constants or numeric addresses, so nothing needs
/// escaping.
std::string json_list_member(std::string_view name, const auto& items) {
  std::string member = std::string(",\"").append(name).append("\":[");
  for (const auto& item : items) member.append(member.ends_with('[') ? "\"" : ",\"").append(item).append("\"");
  return member.append("]");
}

}  // namespace

asio::awaitable<HttpReply> StatusPages::answer(const std::string& target) {
  const std::string_view path = std::string_view(target).substr(0, target.find('?'));
  const std::string_view query = std::string_view(target).substr(std::min(path.size() + 1, target.size()));
  if (path == "/healthz") co_return health();
  if (path == "/readyz") co_return readiness(query);
  const bool is_public = path == "/public_metrics";
  if (!is_public && path != "/metrics")
    co_return HttpReply{.status = kNotFound, .body = "served here: /healthz /readyz /metrics /public_metrics\n"};
  MetricsDetail detail = is_public ? MetricsDetail::kBroker : MetricsDetail::kTopics;
  if (!is_public && query_has(query, "detail=partition")) detail = MetricsDetail::kPartitions;
  auto answering = metrics(detail, !is_public && query_has(query, "detail=clients"));
  HttpReply reply = co_await std::move(answering);
  co_return reply;
}

HttpReply StatusPages::health() const {
  if (source_.alive()) return {.body = "ok\n"};
  return {.status = kUnavailable, .body = "the storage has failed\n"};
}

HttpReply StatusPages::readiness(std::string_view query) const {
  const auto reasons = source_.unready_reasons();
  std::string body = reasons.empty() ? R"({"ready":true)" : R"({"ready":false)";
  body += json_list_member("reasons", reasons);
  // A single broker stays ready, or a load balancer would keep away the clients that can free space.
  if (source_.is_disk_full()) body += json_list_member("warnings", std::array{"the disk is full"});
  if (query_has(query, "detail=listeners")) body += json_list_member("listeners", source_.listener_addresses());
  if (query_has(query, "detail=restart")) body += json_list_member("restart_risks", source_.restart_risks());
  return {.status = reasons.empty() ? 200U : kUnavailable, .content_type = "application/json", .body = body + "}\n"};
}

asio::awaitable<HttpReply> StatusPages::metrics(MetricsDetail detail, bool with_clients) {
  if (*pages_ >= kMetricsPagesMax)
    co_return HttpReply{.status = kUnavailable, .body = "too many concurrent metrics requests; retry later\n"};
  ++*pages_;
  std::shared_ptr<const void> ticket(this, [pages = pages_](const void*) { --*pages; });
  const auto page = std::make_shared<Page>(loop_);
  source_.gather(detail, with_clients, [this, page](std::shared_ptr<const MetricsSnapshot> gathered) {
    const GrowingFigures before = growth_.before(gathered->growing);
    workers_.run([page = page, &loop = loop_, before, snapshot = std::move(gathered)]() mutable {
      page->text = metrics_page(*snapshot, before, process_figures());
      post_to(loop, [back = std::move(page)] { back->made.cancel(); });
    });
  });
  co_await page->made.wait();
  co_return HttpReply{.content_type = kMetricsText, .body = std::move(page->text), .ticket = std::move(ticket)};
}

}  // namespace braid::broker
