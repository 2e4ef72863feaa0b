#include "tools/cli/usage.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <string_view>

#include "broker/config/excerpt.h"
#include "broker/config/suggestion.h"
#include "protocol/base/printable.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

/// CLI11 keeps option groups as subcommands without a name.
std::vector<const CLI::App*> subcommands_of(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App* subcommand) { return !subcommand->get_name().empty(); });
}

/// "braid topic create"; empty for null.
std::string command_path(const CLI::App* command) {
  std::string path;
  for (; command != nullptr; command = command->get_parent())
    path = fmt::format("{}{}{}", command->get_name(), path.empty() ? "" : " ", path);
  return path;
}

/// `given` are the words that stand where a subcommand should.
void list_subcommands(const CLI::App& command, const std::vector<std::string>& given) {
  const std::string path = command_path(&command);
  std::vector<std::string_view> names;
  std::string listing;
  for (const CLI::App* const subcommand : subcommands_of(command)) {
    names.emplace_back(subcommand->get_name());
    listing += fmt::format("  {:<18}{}\n", subcommand->get_name(), subcommand->get_description());
  }
  std::string problem = "a subcommand is required";
  if (!given.empty())
    problem = "unknown subcommand " + protocol::printable(excerpt(given.front())) + did_you_mean(given.front(), names);
  std::cerr << fmt::format(
      "{0}: {1}\n\nUsage: {0} SUBCOMMAND [ARGUMENTS]\n\nSubcommands:\n{2}\nRun `{0} SUBCOMMAND --help` for details.\n",
      path, problem, listing);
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
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  if (!subcommands_of(*command).empty()) return list_subcommands(*command, command->remaining());
  std::cerr << protocol::printable(error.what()) << "\n";
  if (const CLI::App* const parent = command->get_parent(); parent != nullptr && !parent->remaining().empty())
    std::cerr << "Arguments and options must follow `" << command_path(command) << "`.\n";
  std::cerr << "Run with --help for more information.\n";
}

}  // namespace braid::broker
