#include "tools/cli/client/session.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <csignal>
#include <cstdio>
#include <utility>

#include "broker/client/connection_settings.h"
#include "broker/client/limits.h"
#include "protocol/base/control_characters.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/cluster_identity.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {

namespace {

/// Ends the program as a write to a closed pipe does by default, so that `| head` shows no error.
void end_on_broken_pipe() {
  std::signal(SIGPIPE, SIG_DFL);
  std::raise(SIGPIPE);
}

Outcome<> connect_session(ClientSession& session) {
  // A silent bootstrap server delays every command by up to this time.
  constexpr double kIdentitySecondsMax = 2;
  const SessionOptions& options = session.options;
  TRY_DO(session.cluster.connect(options.servers, session.deadline()));
  const double seconds = options.reports_conflicts ? client::kConnectSecondsMax : kIdentitySecondsMax;
  TRY(session.conflicts, check_cluster_identity(session.cluster, options.servers, session.deadline().within(seconds)));
  if (options.reports_conflicts) return {};
  for (const std::string& conflict : session.conflicts) session.note("warning: " + conflict);
  return {};
}

}  // namespace

void print_note(const SessionOptions& options, std::string_view message) {
  std::fprintf(stderr, "%s: %s\n", options.command.c_str(), protocol::printable(message).c_str());
}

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
  has_reported = true;
  if (!options.json) return write_output(text);
  if (collected != nullptr) {
    collected->push_back(json);
    return {};
  }
  // Group and client ids are any bytes that some client sent.
  return write_output(protocol::printable_json(boost::json::serialize(json)) + "\n");
}

void ClientSession::note(std::string_view message) const { print_note(options, message); }

std::vector<client::Names> batches_of(client::Names names) {
  std::vector<client::Names> batches;
  for (std::size_t first = 0; first < names.size(); first += kNamesPerBatch)
    batches.push_back(names.subspan(first, std::min(kNamesPerBatch, names.size() - first)));
  return batches;
}

Outcome<> run_in_batches(ClientSession& session, client::Names names, const BatchCommand& command) {
  if (names.size() == 1) return command(names).front();
  boost::json::array results;
  session.collected = &results;
  std::string failures;
  for (const client::Names batch : batches_of(names))
    for (const Outcome<>& outcome : command(batch))
      if (outcome.has_error()) failures.append(failures.empty() ? "" : "; ").append(outcome.error().message);
  session.collected = nullptr;
  TRY_DO(session.report("", results));
  if (!failures.empty()) return Failure{failures};
  return {};
}

int run_session(const SessionOptions& options, const std::function<Outcome<>(ClientSession&)>& command) {
  constexpr int kExitSignalBase = 128;
  const auto settings = client::resolve_connection(options.servers, options.command_config);
  if (settings.has_error()) {
    print_note(options, settings.error().message);
    return kExitUsage;
  }
  for (const std::string& warning : settings->warnings) print_note(options, "warning: " + warning);
  client::ClusterOptions cluster_options;
  if (settings->client_id) cluster_options.client_id = *settings->client_id;
  client::Cluster cluster(std::move(cluster_options));
  SessionOptions resolved = options;
  resolved.servers = settings->servers;
  resolved.command_config = settings->command_config;
  ClientSession session{resolved, cluster};
  Outcome<> outcome = connect_session(session);
  if (outcome.has_value()) outcome = command(session);
  if (outcome.has_error()) session.note(outcome.error().message);
  if (outcome.has_error() && options.json && options.has_json_errors && !session.has_reported) {
    const Outcome<> printed = session.report("", boost::json::object{{"error", outcome.error().message}});
    if (printed.has_error()) session.note(printed.error().message);
  }
  if (client::interrupt_signal() != 0) return kExitSignalBase + client::interrupt_signal();
  return outcome.has_error() ? kExitFailure : session.exit_code;
}

}  // namespace braid::broker
