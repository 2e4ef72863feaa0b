#pragma once

#include <fmt/core.h>

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "broker/client/host_clock.h"
#include "broker/config/excerpt.h"
#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "tools/cli/client/reset_offsets.h"
#include "tools/cli/client/session.h"
#include "tools/cli/client_options.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class Option;
}

// What the subcommands that are Kafka clients use to declare their options.
namespace braid::broker {

inline constexpr const char* kClientFooter =
    "Works with any Kafka-compatible cluster.\n"
    "Exit codes: 0 success, 1 failure, 2 invalid usage, 130 interrupted.";

/// Stores the text of an option. Returns why it is invalid, or nothing.
using TakeText = std::function<std::string(const std::string&)>;

template <class Target>
TakeText take_string(Target& target) {
  return [&target](const std::string& text) -> std::string {
    if (text.empty()) return "the text is empty; is a shell variable unset?";
    if (text.size() > client::kStringBytesMax) return fmt::format("longer than {} bytes", client::kStringBytesMax);
    if constexpr (std::is_same_v<Target, std::vector<std::string>>) {
      target.push_back(text);
    } else {
      target = text;
    }
    return {};
  };
}

template <class Integer, class Target>
TakeText take_integer(Target& target, std::int64_t least) {
  return [&target, least](const std::string& text) -> std::string {
    constexpr std::int64_t kMost = std::numeric_limits<Integer>::max();
    const auto value = parse_integer(text);
    if (!value || *value < least || *value > kMost)
      return fmt::format("{} is not a whole number from {} to {}", excerpt(text), least, kMost);
    target = static_cast<Integer>(*value);
    return {};
  };
}

template <class Target>
TakeText take_time(Target& target, TimeDirection direction = TimeDirection::kPast) {
  return [&target, direction](const std::string& text) -> std::string {
    const auto time = parse_time_ms(text, client::wall_time_ms(), direction);
    if (time.has_error()) return time.error().message;
    if (*time < 0) return excerpt(text) + " is before 1970";
    target = *time;
    return {};
  };
}

/// Parses "1,2,3" with any separator. None unless all are ids or partition numbers.
std::optional<std::vector<std::int32_t>> parse_id_list(std::string_view text, char separator);

CLI::Option* add_parsed(CLI::App& command, const std::string& name, const std::string& type, const std::string& help,
                        const TakeText& take);
/// Any number of positional arguments, each taken literally.
CLI::Option* add_words(CLI::App& command, const std::string& name, const std::string& help, const TakeText& take);
/// Options of which some number is required.
CLI::App& add_choice_group(CLI::App& command, const std::string& title);
/// The required name of a topic or a group.
void add_name(CLI::App& command, const std::string& what, std::string& name);
/// `--bootstrap-server` and `--command-config`.
void add_connection_options(CLI::App& command, SessionOptions& options, const std::string& default_servers);
/// Stores a number of seconds, or a duration with a unit.
TakeText take_seconds(double& seconds);
/// `--topic TOPIC[:0,1]`, which may be repeated.
CLI::Option* add_topic_partitions(CLI::App& command, std::vector<ResetOffsetsOptions::Topic>& topics);

/// The subcommands of a command such as `braid topic`. Each gets the connection options.
class ClientSubcommands {
 public:
  enum class Errors { kOnStandardError, kAlsoInJson };
  using RunBatch = std::function<std::vector<Outcome<>>(ClientSession&, client::Names)>;

  ClientSubcommands(CLI::App& parent, ClientCommand& chosen, Errors errors = Errors::kOnStandardError);

  /// `describe` adds the options and the footer, and `run` gets what they parsed. A failure of `validate` is invalid
  /// usage, and is reported before connecting.
  template <class Options>
  void add(const std::string& name, const std::string& help, void (*describe)(CLI::App&, Options&),
           Outcome<> (*run)(ClientSession&, const Options&), Outcome<> (*validate)(const Options&) = nullptr) {
    const auto parsed = std::make_shared<Options>();
    add_bound(
        name, help, [&](CLI::App& command) { describe(command, *parsed); },
        [parsed, run](ClientSession& session) { return run(session, *parsed); },
        [parsed, validate] { return validate == nullptr ? Outcome<>() : validate(*parsed); });
  }

  /// The same for a subcommand that takes the names of several topics or groups. `run` is a BatchCommand.
  template <class Options>
  void add_for_each(const std::string& name, const std::string& help, void (*describe)(CLI::App&, Options&),
                    std::vector<Outcome<>> (*run)(ClientSession&, const Options&, client::Names)) {
    const auto parsed = std::make_shared<Options>();
    add_bound_for_each(
        name, help, [&](CLI::App& command) { describe(command, *parsed); },
        [parsed, run](ClientSession& session, client::Names names) { return run(session, *parsed, names); });
  }
  /// For one without options of its own.
  void add_for_each(const std::string& name, const std::string& help, const RunBatch& run) {
    add_bound_for_each(name, help, [](CLI::App& /*command*/) {}, run);
  }

 private:
  void add_bound_for_each(const std::string& name, const std::string& help,
                          const std::function<void(CLI::App&)>& describe, const RunBatch& run);
  void add_bound(const std::string& name, const std::string& help, const std::function<void(CLI::App&)>& describe,
                 const std::function<Outcome<>(ClientSession&)>& run, const std::function<Outcome<>()>& validate);

  CLI::App& parent_;
  ClientCommand& chosen_;
  const Errors errors_;
};

}  // namespace braid::broker
