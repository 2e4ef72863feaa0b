#include "tools/cli/usage.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <string_view>

#include "broker/config/excerpt.h"
#include "broker/config/suggestion.h"
#include "broker/config/value.h"
#include "protocol/base/printable.h"
#include "tools/cli/command_hints.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/help_text.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

/// `given` are the words that stand where a subcommand should.
void list_subcommands(const CLI::App& command, const std::vector<std::string>& given) {
  const std::string path = command_path(&command);
  std::string listing;
  for (const CLI::App* const subcommand : subcommands_of(command))
    listing += fmt::format("  {:<18}{}\n", subcommand->get_name(), subcommand->get_description());
  std::string problem = "a subcommand is required";
  if (!given.empty())
    problem =
        "unknown subcommand " + protocol::printable(excerpt(given.front())) + subcommand_hint(command, given.front());
  std::cerr << fmt::format(
      "{0}: {1}\n\nUsage: {0} SUBCOMMAND [ARGUMENTS]\n\nSubcommands:\n{2}\nRun `{0} SUBCOMMAND --help` for details.\n",
      path, problem, listing);
}

/// `words` are those that no option or argument of `command` has taken, in the order typed.
std::string unexpected_words_text(const CLI::App& command, const std::vector<std::string>& words) {
  std::string text = words.size() == 1 ? "this argument was not expected:" : "these arguments were not expected:";
  for (const std::string& word : words) text.append(" ").append(excerpt(word));
  std::vector<std::string> names;
  for (const CLI::Option* const option : visible_options(command))
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  const std::vector<std::string_view> known(names.begin(), names.end());
  for (const std::string& word : words) {
    const std::string name = word.substr(0, word.find('='));
    if (std::ranges::count(names, name) > 0)
      return fmt::format("{}; {} must follow `{}`", text, name, command_path(&command));
    if (const std::string hint = option_hint(command, name.starts_with("--") ? name : name.substr(0, 2)); !hint.empty())
      return text + hint;
    if (name.starts_with("--")) return text + did_you_mean(name, known);
  }
  return text;
}

/// In kcat and rpk, -o is where a consumer starts. Empty unless it was used like that.
std::string misused_format_text(const CLI::App& command) {
  const CLI::Option* const format = command.get_option_no_throw("--format");
  if (format == nullptr || command.get_option_no_throw("--offset") == nullptr || command.get_name() != "consume")
    return {};
  for (const std::string& value : format->results()) {
    if (value == "text" || value == "json") continue;
    const std::string_view meant = option_for_foreign_offset(value);
    return fmt::format("-o means --format, which is text or json, not {}; to choose where to start, use {}",
                       excerpt(value), meant.empty() ? "--offset OFFSET" : meant);
  }
  return {};
}

/// Rewords the messages of CLI11 that show its own terms.
std::string plain_parser_message(const std::string& message) {
  const std::string option = message.substr(0, message.find(':'));
  if (message.find(": 1 required ") == option.size() || message.find(": At least 1 required") == option.size())
    return option + " needs a value";
  if (message.find(": At Most 1 required") == option.size()) return option + " is given more than once";
  const std::size_t open = message.find(" from [");
  if (open == std::string::npos || (!message.starts_with("Exactly 1 ") && !message.starts_with("At least 1 ") &&
                                    !message.starts_with("Requires at most 1 ")))
    return message;
  const std::string_view listed = std::string_view(message).substr(open + 7, message.find(']', open) - open - 7);
  std::string names;
  for (const std::string_view name : split_list(listed))
    if (name.size() > 2) names.append(names.empty() ? "" : ", ").append(name);
  return fmt::format("give {} one of {}",
                     message.starts_with("At least")  ? "at least"
                     : message.starts_with("Exactly") ? "exactly"
                                                      : "at most",
                     names);
}

}  // namespace

int print_help(const CLI::App& app, const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  for (const std::string& word : words) {
    const auto subcommands = subcommands_of(*command);
    if (subcommands.empty()) break;
    const auto found = std::ranges::find(subcommands, word, &CLI::App::get_name);
    if (found == subcommands.end()) {
      list_subcommands(*command, {word});
      return kExitUsage;
    }
    command = *found;
  }
  // App::help() would describe the subcommand that was parsed, which is `help` itself.
  return print(command->get_formatter()->make_help(command, command_path(command), CLI::AppFormatMode::Normal));
}

void report_usage_error(const CLI::App& app, const CLI::ParseError& error) {
  const CLI::App* command = &app;
  // The parser skips an unknown word, such as the verb in `create topic`, and finds a subcommand behind it.
  const auto has_skipped = [](const std::vector<std::string>& rest) {
    return !rest.empty() && !rest.front().starts_with('-');
  };
  while (!command->get_subcommands().empty() && !has_skipped(command->remaining()))
    command = command->get_subcommands().front();
  if (!subcommands_of(*command).empty()) return list_subcommands(*command, command->remaining());
  // A mistyped option is the cause of most other errors, so it comes first.
  std::vector<std::string> unexpected = app.remaining(true);
  std::erase(unexpected, "--");
  std::string problem =
      unexpected.empty() ? misused_format_text(*command) : unexpected_words_text(*command, unexpected);
  if (problem.empty()) problem = plain_parser_message(error.what());
  std::cerr << fmt::format("{0}: {1}\nRun `{0} --help` for more information.\n", command_path(command),
                           protocol::printable(problem));
}

}  // namespace braid::broker
