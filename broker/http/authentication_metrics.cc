#include <string>

#include "broker/http/metrics_parts.h"
#include "broker/security/sasl/authentication.h"

namespace braid::broker {

void add_authentication(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  if (snapshot.authentication == nullptr || snapshot.authentication->secured_listeners().empty()) return;
  const Authentication::Listeners& listeners = snapshot.authentication->secured_listeners();
  using Counters = AuthenticationCounters;
  const auto add = [&](const std::string& name, const char* help, std::atomic<std::uint64_t> Counters::* counter) {
    page.counter("kafka_server_socket_server_metrics_" + name, help);
    for (const auto& [listener, security] : listeners)
      page.add((security.counters.*counter).load(), {{"listener", listener}});
  };
  add("successful_authentication_total", "completed logins", &Counters::successful);
  add("failed_authentication_total", "failed TLS handshakes and SASL logins", &Counters::failed);
  add("successful_reauthentication_total", "renewed SASL sessions", &Counters::successful_reauthentications);
  add("failed_reauthentication_total", "failed renewals of SASL sessions", &Counters::failed_reauthentications);
  add("expired_connections_killed_count", "connections closed because their SASL session expired",
      &Counters::expired_connections);
  page.gauge("braid_tls_certificate_expiry_timestamp_seconds", "when the listener's certificate expires, in Unix time");
  for (const auto& [listener, security] : listeners)
    if (security.tls) page.add(security.tls->current()->expires_at->milliseconds / 1000, {{"listener", listener}});
}

}  // namespace braid::broker
