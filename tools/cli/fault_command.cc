#include "tools/cli/fault_command.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "broker/api/fault.h"
#include "broker/client/configs.h"
#include "tools/cli/client/text_table.h"
#include "tools/cli/client_subcommands.h"

namespace braid::broker {
namespace {

struct FaultOptions {
  std::vector<std::string> names;
  boost::json::object definition;
  bool if_exists = false;
};

std::string fault_key(std::string_view name) { return std::string(kFaultKeyPrefix).append(name); }

Outcome<> alter_faults(ClientSession& session, const client::ConfigEdits& edits, bool validate_only = false) {
  return client::alter_configs(session.cluster, client::ConfigResourceType::kBroker, "", edits, validate_only,
                               session.deadline());
}

/// The faults that the options name, or else all.
Outcome<boost::json::array> fault_rows(ClientSession& session, const FaultOptions& options) {
  TRY(const client::ConfigValues values,
      client::describe_configs(session.cluster, client::ConfigResourceType::kBroker, "", session.deadline()));
  for (const std::string& name : options.names)
    if (!options.if_exists && !values.contains(fault_key(name))) return Failure{"there is no fault " + excerpt(name)};
  boost::json::array rows;
  for (const auto& [key, config] : values) {
    const auto hits = values.find(key + std::string(kFaultHitsSuffix));
    if (!key.starts_with(kFaultKeyPrefix) || hits == values.end()) continue;
    const std::string name = key.substr(kFaultKeyPrefix.size());
    if (!options.names.empty() && std::ranges::find(options.names, name) == options.names.end()) continue;
    boost::system::error_code malformed;
    const boost::json::value definition = boost::json::parse(config.value.value_or(""), malformed);
    const std::optional<std::int64_t> count = parse_integer(hits->second.value.value_or(""));
    if (malformed || !count) return Failure{"the broker's description of " + excerpt(key) + " is malformed"};
    rows.push_back(boost::json::object{{"name", name}, {"hits", *count}, {"definition", definition}});
  }
  return rows;
}

Outcome<> report_faults(const ClientSession& session, const boost::json::array& rows) {
  boost::json::array shown = rows;
  for (boost::json::value& row : shown) row.at("definition") = boost::json::serialize(row.at("definition"));
  return session.report(text_table(shown, {"name", "hits", "definition"}), rows);
}

Outcome<> run_fault_list(ClientSession& session, const FaultOptions& options) {
  TRY(const boost::json::array rows, fault_rows(session, options));
  return report_faults(session, rows);
}

Outcome<> run_fault_set(ClientSession& session, const FaultOptions& options) {
  const std::string key = fault_key(options.names.front());
  // Kafka would store the key like any unknown one, and inject nothing.
  if (alter_faults(session, {{key, "invalid"}}, true).has_value())
    return Failure{"this cluster does not inject faults; they need `braid serve --dev`"};
  TRY_DO(alter_faults(session, {{key, boost::json::serialize(options.definition)}}));
  const boost::json::object row{{"name", options.names.front()}, {"hits", 0}, {"definition", options.definition}};
  return report_faults(session, boost::json::array(1, row));
}

Outcome<> run_fault_clear(ClientSession& session, const FaultOptions& options) {
  TRY(const boost::json::array rows, fault_rows(session, options));
  client::ConfigEdits edits;
  for (const boost::json::value& row : rows) edits[fault_key(row.at("name").get_string())] = std::nullopt;
  if (!edits.empty()) TRY_DO(alter_faults(session, edits));
  return report_faults(session, rows);
}

Outcome<> check_fault_set(const FaultOptions& options) {
  TRY_DO(check_fault_name(options.names.front()));
  TRY_DO(parse_fault(boost::json::serialize(options.definition)));
  return {};
}

void describe_fault_set(CLI::App& command, FaultOptions& options) {
  boost::json::object& fields = options.definition;
  const auto take_field = [&fields](const char* field) -> TakeText {
    return [&fields, field](const std::string& text) {
      fields[field] = text;
      return std::string();
    };
  };
  add_parsed(command, "NAME", "", "any name; it replaces the fault with that name", take_string(options.names))
      ->required();
  add_parsed(command, "--api", "{Produce,Fetch,OffsetCommit,EndTxn}", "the type of request", take_field("api"))
      ->required();
  add_parsed(command, "--topic", "NAME", "only requests for this topic", take_field("topic"));
  add_parsed(command, "--group", "NAME", "only the commits of this group", take_field("group"));
  add_parsed(command, "--client-id", "ID", "only the requests of this client", take_field("client_id"));
  add_parsed(command, "--count", "N", "only the next N requests; default: until it is cleared",
             [&fields](const std::string& text) { return take_integer<std::int32_t>(fields["count"], 1)(text); });
  CLI::App& action = *add_choice_group(command, "Action").require_option(1);
  add_parsed(action, "--error", "ERROR", "respond with this Kafka error, by name or number", take_field("error"));
  add_parsed(action, "--delay", "DURATION", "hold the response back, such as 500ms",
             [&fields](const std::string& text) {
               const Outcome<std::int64_t> delay_ms = parse_duration_ms(text);
               if (delay_ms.has_error()) return delay_ms.error().message;
               fields["delay_ms"] = *delay_ms;
               return std::string();
             });
  action.add_flag_callback(
      "--disconnect", [&fields] { fields["disconnect"] = true; }, "close the connection before the request is handled");
  action.add_flag_callback(
      "--lose-response", [&fields] { fields["lose_response"] = true; },
      "close the connection after the request has taken effect");
  command.footer("Example:\n  braid fault set lost-ack --api Produce --topic orders --lose-response --count 1");
}

void describe_fault_list(CLI::App& command, FaultOptions& options) {
  add_words(command, "NAME", "default: all faults", take_string(options.names));
}

void describe_fault_clear(CLI::App& command, FaultOptions& options) {
  describe_fault_list(command, options);
  command.add_flag("--if-exists", options.if_exists, "ignore names that are not set");
}

}  // namespace

void add_fault_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& parent = *app.add_subcommand("fault", "make requests to a test broker fail");
  parent.footer(
      "Needs a broker that runs with --dev. See docs/guides/testing.md.\n"
      "Exit codes: 0 success, 1 failure, 2 invalid usage, 130 interrupted.");
  ClientSubcommands fault(parent, chosen, ClientSubcommands::Errors::kAlsoInJson);
  fault.add("set", "inject a fault", describe_fault_set, run_fault_set, check_fault_set);
  fault.add("list", "show the faults, and how often each has struck", describe_fault_list, run_fault_list);
  fault.add("clear", "remove faults", describe_fault_clear, run_fault_clear);
}

}  // namespace braid::broker
