#pragma once

#include <string>
#include <string_view>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace braid::broker {

/// "braid topic create"; empty for null.
std::string command_path(const CLI::App* command);

/// "; did you mean …?" for a word that is no subcommand of `command`: a subcommand of another command, the word that
/// another tool uses, or a typing error. Empty if it is none of those.
std::string subcommand_hint(const CLI::App& command, std::string_view word);

}  // namespace braid::broker
