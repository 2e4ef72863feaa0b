#pragma once

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::broker {

/// The options that all subcommands of `braid topic` and `braid group` share.
struct SessionOptions {
  std::string command;  // "braid topic create", for messages
  std::vector<client::Address> servers;
  std::string command_config;
  double timeout_seconds = 60;
  bool json = false;
  bool has_json_errors = false;    // a failure without a result prints {"error": …} in JSON format
  bool reports_conflicts = false;  // the command itself shows ClientSession::conflicts, which are otherwise warnings
};

/// A running subcommand: its connected cluster and its output.
struct ClientSession {
  const SessionOptions& options;
  client::Cluster& cluster;
  int exit_code = 0;  // unless the command fails
  mutable bool has_reported = false;
  std::vector<std::string> conflicts = {};  // a sentence for each bootstrap server of another cluster
  boost::json::array* collected = nullptr;  // if set, report() appends JSON results here instead of printing them

  /// The bound on one operation, from now.
  client::Deadline deadline() const { return client::Deadline(options.timeout_seconds); }
  /// Fails if the topic does not exist.
  Outcome<client::TopicMetadata> find_topic(const std::string& name) const;
  /// Prints one of the two forms of a result to standard output.
  Outcome<> report(std::string_view text, const boost::json::value& json) const;
  /// Prints a line to standard error.
  void note(std::string_view message) const;
};

/// Prints a line to standard error, after the name of the command.
void print_note(const SessionOptions& options, std::string_view message);

/// Writes to standard output and flushes it.
Outcome<> write_output(std::string_view text);

/// The topics or groups that a command handles together, with one deadline. It bounds the size of the responses.
inline constexpr std::size_t kNamesPerBatch = 1000;
std::vector<client::Names> batches_of(client::Names names);

/// Handles some names with as few requests as it can, reports each success, and returns the outcome of each, in order.
using BatchCommand = std::function<std::vector<Outcome<>>(client::Names)>;

/// Runs `command` for all names, also after one has failed. The JSON results of several names form one array.
Outcome<> run_in_batches(ClientSession& session, client::Names names, const BatchCommand& command);

/// Connects, runs `command` and reports its failure. Returns the exit code.
int run_session(const SessionOptions& options, const std::function<Outcome<>(ClientSession&)>& command);

}  // namespace braid::broker
