#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace braid::broker {

/// The scripts in packaging/completion run `braid --complete WORD...`, so they know no command themselves.
inline constexpr std::string_view kCompleteArgument = "--complete";

/// Adds `braid completion SHELL`, which prints one of those scripts. Parsing it sets `chosen`.
void add_completion_command(CLI::App& app, std::function<int()>& chosen);

/// The subcommands, options or values that complete the last of `words`, which may be empty. Each line has a candidate,
/// a tab and a description. Without candidates, the shell completes a file name.
std::string completions(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace braid::broker
