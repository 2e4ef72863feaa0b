#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "broker/http/metrics_parts.h"
#include "broker/limits.h"
#include "protocol/messages/api.h"

namespace braid::broker {
namespace {

using Labels = MetricFamilies::Labels;

struct Quantile {
  const char* label;  // as jmx_exporter writes Kafka's percentiles
  double share;
};
constexpr std::array kQuantiles = {Quantile{"0.50", 0.50}, Quantile{"0.75", 0.75}, Quantile{"0.95", 0.95},
                                   Quantile{"0.98", 0.98}, Quantile{"0.99", 0.99}, Quantile{"0.999", 0.999}};

struct Phase {
  RequestPhase phase;
  const char* name;
  const char* help;
};
constexpr std::array kPhases = {
    Phase{RequestPhase::kTotal, "totaltimems", "from receiving the request to sending the last response byte"},
    Phase{RequestPhase::kRequestQueue, "requestqueuetimems", "waiting behind earlier requests of the connection"},
    Phase{RequestPhase::kLocal, "localtimems", "in the request handler"},
    Phase{RequestPhase::kRemote, "remotetimems", "waiting for the disk, for records or for another event loop"},
    Phase{RequestPhase::kResponseQueue, "responsequeuetimems", "waiting behind earlier responses of the connection"},
    Phase{RequestPhase::kResponseSend, "responsesendtimems", "sending the response"}};

/// What the rules say of one API: Kafka shows fetches by who asks as well, and all of ours are consumers'.
template <class Add>
void for_each_request(const MetricsSnapshot& snapshot, const Add& add) {
  for (const auto& [key, sum] : snapshot.requests) {
    const protocol::Api* const api = protocol::find_api(key);
    if (api == nullptr) continue;
    add(std::string(api->name), sum);
    if (api->key == protocol::ApiKey::kFetch) add("FetchConsumer", sum);
  }
}

void add_times(const MetricsSnapshot& snapshot, const Phase& phase, MetricFamilies& page) {
  const std::string name = std::string("kafka_network_requestmetrics_") + phase.name;
  const auto& sum_of = [&](const RequestSum& sum) -> const LatencySum& {
    return sum.times[static_cast<std::size_t>(phase.phase)];
  };
  page.gauge(name, std::string("milliseconds over the last one to two minutes: ") + phase.help);
  for_each_request(snapshot, [&](const std::string& request, const RequestSum& sum) {
    for (const Quantile& quantile : kQuantiles)
      page.add(sum_of(sum).quantile_ms(quantile.share), {{"request", request}, {"quantile", quantile.label}});
  });
  page.counter(name + "_count", "completed requests");
  for_each_request(snapshot, [&](const std::string& request, const RequestSum& sum) {
    page.add(sum_of(sum).count, {{"request", request}});
  });
}

}  // namespace

void add_requests(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  page.counter("kafka_network_requestmetrics_requests_total", "completed requests by API and version");
  for_each_request(snapshot, [&](const std::string& request, const RequestSum& sum) {
    for (const auto& [version, count] : sum.requests)
      page.add(count, {{"request", request}, {"version", std::to_string(version)}});
  });
  page.counter("kafka_network_requestmetrics_errors_total", "error codes in responses, excluding NONE");
  for_each_request(snapshot, [&](const std::string& request, const RequestSum& sum) {
    for (const auto& [code, count] : sum.errors)
      page.add(count, {{"request", request}, {"error", std::string(name(protocol::ErrorCode(code)))}});
  });
  page.counter("braid_request_bytes_total", "bytes of completed requests");
  for_each_request(snapshot, [&](const std::string& request, const RequestSum& sum) {
    page.add(sum.request_bytes, {{"request", request}});
  });
  page.counter("braid_response_bytes_total", "bytes of responses");
  for_each_request(snapshot, [&](const std::string& request, const RequestSum& sum) {
    page.add(sum.response_bytes, {{"request", request}});
  });
  for (const Phase& phase : kPhases) add_times(snapshot, phase, page);
}

void add_connections(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  page.gauge("kafka_server_socket_server_metrics_connection_count", "open connections by listener and event loop");
  for (std::size_t loop = 0; loop < snapshot.loops.size(); ++loop) {
    for (const auto& [listener, count] : snapshot.loops[loop].by_listener)
      page.add(count, {{"listener", listener}, {"networkProcessor", std::to_string(loop)}});
  }
  page.gauge("kafka_server_socket_server_metrics_connections_software",
             "open connections by client software (unknown: not reported; others: above the label limit)");
  std::size_t listed = 0;
  for (std::size_t loop = 0; loop < snapshot.loops.size(); ++loop) {
    std::map<std::string, std::uint64_t> others;  // by listener
    const auto labels = [&](const std::string& listener, const std::string& software, const std::string& version) {
      return Labels{{"clientSoftwareName", software},
                    {"clientSoftwareVersion", version},
                    {"listener", listener},
                    {"networkProcessor", std::to_string(loop)}};
    };
    for (const auto& [client, count] : snapshot.loops[loop].by_software) {
      const auto& [listener, software, version] = client;
      if (listed++ < kClientSoftwareMax) {
        page.add(count, labels(listener, software, version));
      } else {
        others[listener] += count;
      }
    }
    for (const auto& [listener, count] : others) page.add(count, labels(listener, "others", "others"));
  }
  const auto sum = [&](std::uint64_t ConnectionFigures::* member) {
    std::uint64_t all = 0;
    for (const ConnectionFigures& loop : snapshot.loops) all += loop.*member;
    return all;
  };
  page.counter("braid_connections_accepted_total", "accepted connections").add(sum(&ConnectionFigures::accepted));
  page.counter("braid_connections_misbehaved_total", "connections closed after a protocol error")
      .add(sum(&ConnectionFigures::misbehaved));
  page.gauge("braid_receive_buffer_bytes", "memory held by incomplete or queued requests")
      .add(sum(&ConnectionFigures::receive_buffer_bytes));
  page.gauge("braid_reply_bytes_queued", "response bytes waiting to be sent")
      .add(sum(&ConnectionFigures::reply_bytes_queued));
  page.gauge("braid_spill_file_bytes", "size of the temporary file that holds the responses of slow clients")
      .add(snapshot.loops.empty() ? 0 : snapshot.loops.back().spill_file_bytes);
  page.counter("braid_slow_clients_disconnected_total",
               "connections closed because the temporary file could not hold their responses")
      .add(sum(&ConnectionFigures::slow_clients_disconnected));
}

}  // namespace braid::broker
