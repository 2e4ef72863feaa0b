#pragma once

#include <string>
#include <vector>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace braid::broker {

/// The names of the option for the bootstrap servers. The help shows the first two.
inline constexpr const char* kBootstrapOptionNames =
    "-b,--bootstrap-server,--brokers,--bootstrap-servers,--broker-list";

/// Rewrites the habits of other Kafka tools into what the parser expects. The connection and format options move from
/// before the subcommand to after it, and `--topic NAME` or `--group NAME` becomes the argument TOPIC or GROUP of a
/// subcommand that has no such option. A format string becomes the value of `--format-string`.
/// `words` does not include the program's name.
std::vector<std::string> normalize_arguments(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace braid::broker
