#include "tools/cli/client_subcommands.h"

#include <CLI/CLI.hpp>

#include "broker/client/connection_settings.h"
#include "tools/cli/arguments.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {
namespace {

constexpr double kClientTimeoutSecondsMax = 7 * 24 * 3600;

void add_session_options(CLI::App& command, SessionOptions& options) {
  command.option_defaults()->group("Common options");
  add_connection_options(command, options, "$BRAID_BOOTSTRAP_SERVER, or 127.0.0.1:9092");
  add_parsed(command, "--timeout", "SECONDS", "how long to retry an operation; default: 60",
             take_seconds(options.timeout_seconds));
  command
      .add_option_function<std::string>(
          "-o,--format", [&options](const std::string& format) { options.json = format == "json"; }, "output format")
      ->check(CLI::IsMember({"text", "json"}))
      ->default_str("text");
}

/// A forgotten option must not turn its value into the name of a topic, as in `topic create orders 3`.
Outcome<> check_topic_names(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (names.size() > 1 && name.find('=') != std::string::npos)
      return Failure{fmt::format("{} is not the name of a topic; each setting needs its own -c", excerpt(name))};
    if (parse_integer(name) && !parse_integer(names.front()))
      return Failure{fmt::format(
          "{0} looks like a count; write -p {0} for partitions, or name the topic {0} in a command of its own", name)};
  }
  return {};
}

}  // namespace

void add_connection_options(CLI::App& command, SessionOptions& options, const std::string& default_servers) {
  add_parsed(command, kBootstrapOptionNames, "HOST[:PORT]", "brokers, separated by commas; default: " + default_servers,
             [&options](const std::string& text) -> std::string {
               const auto servers = client::parse_servers(text);
               if (servers.has_error()) return servers.error().message;
               options.servers.insert(options.servers.end(), servers->begin(), servers->end());
               return {};
             })
      ->take_all();
  add_parsed(command, "--command-config", "FILE",
             "properties of a Java or librdkafka client; default: $BRAID_COMMAND_CONFIG",
             take_string(options.command_config));
}

TakeText take_seconds(double& seconds) {
  return [&seconds](const std::string& text) -> std::string {
    seconds = parse_number(text).value_or(0);
    if (const auto with_unit = parse_duration_ms(text); with_unit.has_value())
      seconds = static_cast<double>(*with_unit) / 1000;
    if (seconds > 0 && seconds <= kClientTimeoutSecondsMax) return {};
    return fmt::format("{} is not a number above 0 and up to {}", excerpt(text), kClientTimeoutSecondsMax);
  };
}

std::optional<std::vector<std::int32_t>> parse_id_list(std::string_view text, char separator) {
  std::vector<std::int32_t> ids;
  while (true) {
    const std::size_t end = text.find(separator);
    const std::int64_t id = parse_integer(text.substr(0, end)).value_or(-1);
    if (id < 0 || id > INT32_MAX) return std::nullopt;
    ids.push_back(static_cast<std::int32_t>(id));
    if (end == std::string_view::npos) return ids;
    text.remove_prefix(end + 1);
  }
}

CLI::Option* add_parsed(CLI::App& command, const std::string& name, const std::string& type, const std::string& help,
                        const TakeText& take) {
  return command.add_option(name)->description(help)->type_name(type)->check(take);
}

// With allow_extra_args(), CLI11 would read the name "[a,b]" as the two names a and b. It also fills an argument up to
// its expected count, which take_all() does not enforce.
CLI::Option* add_words(CLI::App& command, const std::string& name, const std::string& help, const TakeText& take) {
  constexpr int kWordsMax = 1 << 20;  // more than fit on a command line
  return add_parsed(command, name, "", help, take)->expected(kWordsMax, kWordsMax)->take_all();
}

CLI::App& add_choice_group(CLI::App& command, const std::string& title) {
  CLI::App& group = *command.add_option_group(title);
  group.set_help_flag();
  return group;
}

void add_name(CLI::App& command, const std::string& what, std::string& name) {
  add_parsed(command, upper_case(what), "", "the name of the " + what, take_string(name))->required();
}

CLI::Option* add_topic_partitions(CLI::App& command, std::vector<ResetOffsetsOptions::Topic>& topics) {
  return add_parsed(command, "--topic", "TOPIC[:0,1]", "a topic, or some of its partitions; may be repeated",
                    [&topics](const std::string& text) -> std::string {
                      const std::size_t colon = text.find(':');
                      ResetOffsetsOptions::Topic& topic = topics.emplace_back();
                      if (colon != std::string::npos) {
                        topic.partitions = parse_id_list(std::string_view(text).substr(colon + 1), ',');
                        if (!topic.partitions) return "expected TOPIC or TOPIC:0,1,2";
                      }
                      return take_string(topic.name)(text.substr(0, colon));
                    })
      ->take_all();
}

ClientSubcommands::ClientSubcommands(CLI::App& parent, ClientCommand& chosen, Errors errors)
    : parent_(parent), chosen_(chosen), errors_(errors) {
  parent_.require_subcommand(1);
}

void ClientSubcommands::add_bound_for_each(const std::string& name, const std::string& help,
                                           const std::function<void(CLI::App&)>& describe, const RunBatch& run) {
  const auto names = std::make_shared<std::vector<std::string>>();
  const std::string what = parent_.get_name();
  add_bound(
      name, help,
      [&](CLI::App& command) {
        add_words(command, upper_case(what), fmt::format("the names of the {}s", what), take_string(*names))
            ->required();
        describe(command);
      },
      [names, run](ClientSession& session) {
        return run_in_batches(session, *names, [&](client::Names batch) { return run(session, batch); });
      },
      [names, what] { return what == "topic" ? check_topic_names(*names) : Outcome<>(); });
}

void ClientSubcommands::add_bound(const std::string& name, const std::string& help,
                                  const std::function<void(CLI::App&)>& describe,
                                  const std::function<Outcome<>(ClientSession&)>& run,
                                  const std::function<Outcome<>()>& validate) {
  const auto options = std::make_shared<SessionOptions>();
  options->command = fmt::format("braid {} {}", parent_.get_name(), name);
  options->has_json_errors = errors_ == Errors::kAlsoInJson;
  options->reports_conflicts = options->command == "braid cluster describe";
  CLI::App& command = *parent_.add_subcommand(name, help);
  describe(command);
  add_session_options(command, *options);
  command.callback([&chosen = chosen_, options, run, validate] {
    chosen = [options, run, validate] {
      const Outcome<> valid = validate();
      if (valid.has_value()) return run_session(*options, run);
      print_note(*options, valid.error().message);
      return kExitUsage;
    };
  });
}

}  // namespace braid::broker
