#include "tools/cli/health.h"

#include <CLI/CLI.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <iostream>
#include <optional>

#include "broker/config/endpoint.h"
#include "broker/config/excerpt.h"
#include "broker/transport/http_client.h"
#include "protocol/base/printable.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

/// Empty when the broker is ready.
std::string unready_reason(const Endpoint& server, std::chrono::milliseconds timeout) {
  constexpr unsigned kHttpOk = 200;
  constexpr std::size_t kResponseBytesMax = 1024 * 1024;
  // A listener with TLS answers health checks without it too.
  const HttpUrl url{false, {server.host, server.port}, host_and_port(server.host, server.port), "/readyz"};
  const auto response = http_request(url, nullptr, {"GET", url.target, {}, {}, kResponseBytesMax}, timeout);
  if (response.has_error())
    return "no HTTP response from " + host_and_port(server.host, server.port) + ": " + response.error().message();
  if (response->status == kHttpOk) return {};
  return "HTTP " + std::to_string(response->status) + ": " + excerpt(response->body);
}

}  // namespace

CLI::App* add_health_command(CLI::App& app, HealthOptions& options) {
  constexpr int kTimeoutMsMax = 600'000;
  CLI::App* const command = app.add_subcommand("health", "check whether a running broker is ready");
  command->add_option("--address", options.address, "the broker's http.listener")
      ->type_name("HOST:PORT")
      ->envname("KAFKA_HTTP_LISTENER")
      ->capture_default_str();
  command->add_option("--timeout-ms", options.timeout_ms, "how long to wait for the response")
      ->check(CLI::Range(1, kTimeoutMsMax))
      ->capture_default_str();
  command->add_option("-o,--format", options.format, "output format")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  command->footer("Exit codes: 0 ready, 2 bad usage, 10 not ready or unreachable.");
  return command;
}

int health(const HealthOptions& options) {
  std::optional<Endpoint> server = parse_endpoint("HTTP://" + options.address);
  if (!server) {
    std::cerr << "braid health: the address must be HOST:PORT, not " << protocol::printable(excerpt(options.address))
              << "\n";
    return kExitUsage;
  }
  if (is_wildcard(server->host)) server->host = "localhost";

  const std::string reason =
      protocol::printable(unready_reason(*server, std::chrono::milliseconds(options.timeout_ms)));
  std::string line = reason.empty() ? "ready" : "not ready: " + reason;
  if (options.format == "json")
    line = boost::json::serialize(boost::json::object{{"ready", reason.empty()}, {"reason", reason}});
  const int printed = print(line + "\n");
  return reason.empty() ? printed : kExitUnhealthy;
}

}  // namespace braid::broker
