#include "broker/http/status_pages.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/http/limits.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

constexpr unsigned kUnavailable = 503;
constexpr unsigned kNotFound = 404;
constexpr std::string_view kMetricsText = "text/plain; version=0.0.4; charset=utf-8";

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
  if (!is_public && query_has(query, "detail=summary")) detail = MetricsDetail::kSummary;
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
  const std::uint64_t request = ++request_count_;
  queue_.insert(request);
  const protocol::Instant deadline = clock_.now() + kMetricsWaitMax;
  while (*queue_.begin() != request || !make_room()) {
    if (clock_.now() >= deadline) {
      queue_.erase(request);
      co_return HttpReply{.status = kUnavailable, .body = "too many concurrent metrics requests; retry later\n"};
    }
    co_await delay(kMetricsWaitStep);
  }
  auto snapshot = std::make_shared<MetricsSnapshot>();
  snapshot->detail = detail;
  snapshot->metrics_memory = {held_bytes(), memory_limit_bytes_, queue_.size() - 1};
  co_await source_.gather(snapshot, with_clients);
  const GrowingFigures before = growth_.before(snapshot->growing);
  const auto response = std::make_shared<MetricsResponse>(loop_, workers_, clock_);
  co_await response->prepare(std::move(snapshot), before);
  responses_.push_back(response);
  queue_.erase(request);
  HttpReply reply{.content_type = kMetricsText};
  reply.streamed_body = response;
  co_return reply;
}

std::size_t StatusPages::held_bytes() {
  std::erase_if(responses_, [](const auto& response) { return response.expired(); });
  std::size_t bytes = 0;
  for (const auto& response : responses_) bytes += response.lock()->held_bytes();
  return bytes;
}

/// Abandons the pages of the slowest readers if that is necessary. Returns whether another page may begin.
bool StatusPages::make_room() {
  while (held_bytes() >= memory_limit_bytes_) {
    const auto delay_of = [](const auto& response) { return response.lock()->reader_delay(); };
    const std::shared_ptr<MetricsResponse> slowest = std::ranges::max_element(responses_, {}, delay_of)->lock();
    if (slowest->reader_delay() < kMetricsReaderDelayMax) return false;
    slowest->abandon();
  }
  return true;
}

}  // namespace braid::broker
