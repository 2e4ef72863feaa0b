#include "tools/cli/client/session.h"

#include <boost/json/serialize.hpp>
#include <csignal>
#include <cstdio>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/security/sasl/sasl_client.h"
#include "protocol/base/printable.h"
#include "protocol/base/utf8.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {

namespace {

constexpr std::uint16_t kDefaultKafkaPort = 9092;

struct ClientSettings {
  std::vector<client::Address> servers;
  client::ClusterOptions cluster;
};

void print_note(const SessionOptions& options, std::string_view message) {
  std::fprintf(stderr, "%s: %s\n", options.command.c_str(), protocol::printable(message).c_str());
}

/// Whether the chosen security.protocol reads the key. A login may use ssl.* to reach its token endpoint.
bool uses_security_key(const ClientSecurity& security, std::string_view key) {
  if (key.starts_with("sasl.")) return security.sasl != nullptr;
  if (key.starts_with("ssl.")) return security.tls != nullptr || security.sasl != nullptr;
  return key == "security.protocol" || key.starts_with("config.providers");
}

Outcome<> apply_command_config(const SessionOptions& options, ClientSettings& settings) {
  const Outcome<ClientSecurity> security = load_client_security(options.command_config);
  if (security.has_error()) return security.error();
  if (security->sasl != nullptr)
    for (const std::string& warning : security->sasl->warnings) print_note(options, "warning: " + warning);
  const ConfigFile file = load_config_file(options.command_config);
  if (!file.problem.empty()) return Failure{file.problem};
  for (const ConfigEntry& entry : file.entries) {
    if (entry.key == "bootstrap.servers") {
      if (!options.servers.empty()) continue;
      TRY(settings.servers, client::parse_addresses(entry.value));
    } else if (entry.key == "client.id") {
      if (entry.value.size() > client::kStringBytesMax) return Failure{"client.id is too long"};
      settings.cluster.client_id = trimmed(entry.value);
    } else if (!uses_security_key(*security, entry.key)) {
      const bool needs_protocol = entry.key.starts_with("ssl.") || entry.key.starts_with("sasl.");
      print_note(options, "warning: " + excerpt(entry.key) + " in --command-config has no effect" +
                              (needs_protocol ? "; check security.protocol" : ""));
    }
  }
  for (client::Address& server : settings.servers) server.security = *security;
  return {};
}

/// Ends the program as a write to a closed pipe does by default, so that `| head` shows no error.
void end_on_broken_pipe() {
  std::signal(SIGPIPE, SIG_DFL);
  std::raise(SIGPIPE);
}

}  // namespace

Outcome<> write_output(std::string_view text) {
  if (std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0) return {};
  const int error = errno;
  if (error == EPIPE) end_on_broken_pipe();
  return client::system_failure("cannot write to standard output", error);
}

Outcome<client::TopicMetadata> ClientSession::find_topic(const std::string& name) const {
  const client::Deadline limit = deadline();
  return cluster.retry(limit, [&] { return cluster.topic(name, client::IfMissing::kFail, limit); });
}

Outcome<> ClientSession::report(std::string_view text, const boost::json::value& json) const {
  if (!options.json) return write_output(text);
  // Group and client ids are any bytes that some client sent.
  return write_output(protocol::to_valid_utf8(boost::json::serialize(json), SIZE_MAX) + "\n");
}

void ClientSession::note(std::string_view message) const { print_note(options, message); }

int run_session(const SessionOptions& options, const std::function<Outcome<>(ClientSession&)>& command) {
  constexpr int kExitSignalBase = 128;
  ClientSettings settings{options.servers, {}};
  if (settings.servers.empty()) settings.servers.push_back({.port = kDefaultKafkaPort});
  if (!options.command_config.empty()) {
    if (const Outcome<> applied = apply_command_config(options, settings); applied.has_error()) {
      print_note(options, "--command-config: " + applied.error().message);
      return kExitUsage;
    }
  }
  client::Cluster cluster(settings.cluster);
  SessionOptions resolved = options;
  resolved.servers = settings.servers;
  ClientSession session{resolved, cluster};
  Outcome<> outcome = cluster.connect(settings.servers, session.deadline());
  if (outcome.has_value()) outcome = command(session);
  if (outcome.has_error()) session.note(outcome.error().message);
  if (client::interrupt_signal() != 0) return kExitSignalBase + client::interrupt_signal();
  return outcome.has_error() ? kExitFailure : session.exit_code;
}

}  // namespace braid::broker
