#pragma once

#include <string>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
class ParseError;
}  // namespace CLI

namespace braid::broker {

/// `braid help [COMMAND…]`: prints the help of the command that `words` name. Returns the exit code.
int print_help(const CLI::App& app, const std::vector<std::string>& words);

/// Explains a parse error on standard error. If a subcommand is missing or unknown, it lists the subcommands.
void report_usage_error(const CLI::App& app, const CLI::ParseError& error);

}  // namespace braid::broker
