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

/// "; use …" for an option of kcat, rpk or Kafka's scripts that `command` has under another name. Otherwise empty.
std::string option_hint(const CLI::App& command, std::string_view option);

/// The options of `braid topic consume` for a position as kcat and rpk write it, such as `beginning` or `-5`. Empty for
/// any other text.
std::string_view option_for_foreign_offset(std::string_view text);

}  // namespace braid::broker
