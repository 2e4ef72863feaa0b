#include "tools/cli/health.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/system/errc.hpp>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <optional>

#include "broker/client/connection_settings.h"
#include "broker/config/endpoint.h"
#include "broker/config/excerpt.h"
#include "broker/transport/http_client.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/cluster_identity.h"
#include "tools/cli/client_subcommands.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

constexpr const char* kDefaultHealthAddress = "127.0.0.1:9404";
constexpr const char* kHealthAddressVariable = "KAFKA_HTTP_LISTENER";

struct HealthAnswer {
  std::string reason = {};     // empty when the broker is ready, or safe to restart
  std::string listeners = {};  // of the broker that has answered, if it was asked for them
};

/// Empty if the body has no such list.
std::optional<std::string> list_in(const std::string& body, const char* field) {
  boost::system::error_code malformed;
  const boost::json::value parsed = boost::json::parse(body, malformed);
  const boost::json::value* const list = parsed.is_object() ? parsed.get_object().if_contains(field) : nullptr;
  if (list == nullptr || !list->is_array()) return std::nullopt;
  std::vector<std::string_view> items;
  for (const boost::json::value& each : list->get_array())
    if (each.is_string()) items.emplace_back(each.get_string());
  return join_list(items);
}

HealthAnswer ask_over_http(const Endpoint& server, bool with_listeners, bool about_restart,
                           std::chrono::milliseconds timeout) {
  constexpr unsigned kHttpOk = 200;
  constexpr std::size_t kResponseBytesMax = 1024 * 1024;
  std::string target = about_restart ? "/readyz?detail=restart" : "/readyz";
  if (with_listeners) target += about_restart ? "&detail=listeners" : "?detail=listeners";
  // A listener with TLS answers health checks without it too.
  const HttpUrl url{false, {server.host, server.port}, host_and_port(server.host, server.port), target};
  const auto response = http_request(url, nullptr, {"GET", url.target, {}, {}, kResponseBytesMax}, timeout);
  // Without IPv4, not even the loopback address exists, and `localhost` may name only that.
  if (response.has_error() && response.error() == boost::system::errc::network_unreachable &&
      is_loopback(server.host) && server.host != "::1")
    return ask_over_http({server.name, "::1", server.port}, with_listeners, about_restart, timeout);
  if (response.has_error())
    return {"no HTTP response from " + host_and_port(server.host, server.port) + ": " + response.error().message()};
  std::string reason = "HTTP " + std::to_string(response->status) + ": " + excerpt(response->body);
  if (about_restart) {
    reason =
        list_in(response->body, "restart_risks").value_or("the broker does not report it, as before 0.6.0; " + reason);
  } else if (response->status == kHttpOk) {
    reason = list_in(response->body, "warnings").value_or("");
  }
  return {reason, list_in(response->body, "listeners").value_or("")};
}

/// Each server must return metadata, and advertise an address that leads to its own cluster.
HealthAnswer ask_as_client(const std::vector<client::Address>& servers, std::chrono::milliseconds timeout) {
  for (const client::Address& server : servers) {
    const client::Deadline deadline(std::chrono::duration<double>(timeout).count());
    client::Cluster cluster;
    if (const Outcome<> connected = cluster.connect({&server, 1}, deadline); connected.has_error())
      return {connected.error().message};
    if (const auto identity = check_cluster_identity(cluster, {&server, 1}, deadline); identity.has_error())
      return {identity.error().message};
  }
  return {};
}

using HealthCheck = std::function<HealthAnswer(std::chrono::milliseconds timeout)>;

bool is_variable_set(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != '\0';
}

/// Options take precedence over variables. Fails for invalid usage.
Outcome<HealthCheck> choose_health_check(const HealthOptions& options) {
  const bool has_address_variable = is_variable_set(kHealthAddressVariable);
  if (!options.kafka.servers.empty() || !options.kafka.command_config.empty() ||
      (!options.address && !has_address_variable && !options.safe_to_restart && client::has_connection_variables())) {
    TRY(const auto settings, client::resolve_connection(options.kafka.servers, options.kafka.command_config));
    for (const std::string& warning : settings.warnings) print_note(options.kafka, "warning: " + warning);
    return HealthCheck(
        [settings](std::chrono::milliseconds timeout) { return ask_as_client(settings.servers, timeout); });
  }
  const std::string address =
      options.address.value_or(has_address_variable ? std::getenv(kHealthAddressVariable) : kDefaultHealthAddress);
  std::optional<Endpoint> server = parse_endpoint("HTTP://" + address);
  if (!server) return Failure{"the address must be HOST:PORT, not " + excerpt(address)};
  if (is_wildcard(server->host)) server->host = "localhost";
  // Several brokers on one machine share the default, and the first one to start gets it.
  const bool is_guess = !options.address && (!has_address_variable || client::has_connection_variables());
  return HealthCheck([server, is_guess, about_restart = options.safe_to_restart](std::chrono::milliseconds timeout) {
    return ask_over_http(*server, is_guess, about_restart, timeout);
  });
}

HealthAnswer await_health(const HealthCheck& check_once, const HealthOptions& options) {
  constexpr double kHealthProgressSeconds = 5;
  const std::chrono::milliseconds timeout(options.timeout_ms);
  if (options.wait_seconds == 0) return check_once(timeout);
  const client::Deadline deadline(options.wait_seconds);
  HealthAnswer answer;
  double noted_at = client::seconds_now();
  const Outcome<> ended = deadline.poll("the broker", [&] -> Outcome<bool> {
    answer = check_once(timeout);
    if (!answer.reason.empty() && client::seconds_now() > noted_at + kHealthProgressSeconds) {
      noted_at = client::seconds_now();
      print_note(options.kafka, "waiting: " + answer.reason);
    }
    return answer.reason.empty();
  });
  if (ended.has_error()) answer.reason = ended.error().message + ": " + answer.reason;
  return answer;
}

}  // namespace

CLI::App* add_health_command(CLI::App& app, HealthOptions& options) {
  constexpr int kTimeoutMsMax = 600'000;
  CLI::App* const command = app.add_subcommand("health", "check whether a broker is ready, or wait until it is");
  options.kafka.command = "braid health";
  add_parsed(*command, "-w,--wait", "SECONDS", "repeat the check until the broker is ready, for at most this time",
             take_seconds(options.wait_seconds))
      ->expected(0, 1)
      ->default_str("60");
  add_parsed(*command, "--timeout", "SECONDS", "the same as --wait SECONDS", take_seconds(options.wait_seconds));
  CLI::Option* const address = add_parsed(
      *command, "--address", "HOST:PORT",
      fmt::format("the broker's http.listener; default: ${}, or {}", kHealthAddressVariable, kDefaultHealthAddress),
      take_string(options.address));
  add_parsed(*command, "-p,--port", "N", "the same as -b 127.0.0.1:N", [&options](const std::string& text) {
    return take_integer<std::uint16_t>(options.kafka.servers.emplace_back().port, 1)(text);
  });
  add_connection_options(*command, options.kafka, "$BRAID_BOOTSTRAP_SERVER, or the check of --address");
  address->excludes("--port", "--bootstrap-server", "--command-config");
  command
      ->add_flag("--safe-to-restart", options.safe_to_restart,
                 "check instead that the other replicas of its partitions are in sync; needs its HTTP listener")
      ->excludes("--port", "--bootstrap-server", "--command-config");
  command->add_option("--timeout-ms", options.timeout_ms, "how long to wait for one response")
      ->check(CLI::Range(1, kTimeoutMsMax))
      ->capture_default_str();
  command->add_option("-o,--format", options.format, "output format")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  command->footer(
      "With -b, every named broker must serve a Kafka client. Otherwise the command queries /readyz.\n"
      "Exit codes: 0 ready or safe, 2 bad usage, 10 not ready, not safe or unreachable.");
  return command;
}

int health(const HealthOptions& options) {
  const Outcome<HealthCheck> chosen = choose_health_check(options);
  if (chosen.has_error()) {
    print_note(options.kafka, chosen.error().message);
    return kExitUsage;
  }
  const HealthAnswer answer = await_health(*chosen, options);
  if (!answer.listeners.empty())
    print_note(options.kafka, fmt::format("checked the broker that listens on {}; {} HOST:PORT selects another",
                                          excerpt(answer.listeners), options.safe_to_restart ? "--address" : "-b"));
  const std::string reason = protocol::printable(answer.reason);
  const std::string state = options.safe_to_restart ? "safe to restart" : "ready";
  std::string line = reason.empty() ? state : fmt::format("not {}: {}", state, reason);
  const char* const field = options.safe_to_restart ? "safe_to_restart" : "ready";
  if (options.format == "json")
    line = boost::json::serialize(boost::json::object{{field, reason.empty()}, {"reason", reason}});
  const int printed = print(line + "\n");
  return reason.empty() ? printed : kExitUnhealthy;
}

}  // namespace braid::broker
