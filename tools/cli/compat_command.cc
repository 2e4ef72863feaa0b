#include "tools/cli/compat_command.h"

#include <fmt/core.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "broker/client/connection_settings.h"
#include "protocol/base/printable.h"
#include "tools/cli/arguments.h"
#include "tools/cli/client_options.h"
#include "tools/cli/client_subcommands.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {
namespace {

// Relative to the program's directory: in a package, and in a build directory.
constexpr const char* kInstalledCompatSuite = "../share/braid/braid_compat/__main__.py";
constexpr const char* kCheckoutCompatSuite = "braid_compat/__main__.py";
constexpr int kCompatJobsMax = 64;  // each job has a thread and a few connections to every broker

/// The options as they are passed on, each as "--name=VALUE" or "--name".
using CompatArguments = std::vector<std::string>;

int fail_compat_command(const std::string& message) {
  std::fprintf(stderr, "braid compat: %s\n", protocol::printable(message).c_str());
  return kExitFailure;
}

int run_compat_suite(const CompatArguments& arguments) {
  std::error_code error;
  const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) return fail_compat_command("cannot read /proc/self/exe: " + error.message());
  const std::filesystem::path installed = (program.parent_path() / kInstalledCompatSuite).lexically_normal();
  const std::filesystem::path script =
      std::filesystem::exists(installed, error) ? installed : program.parent_path() / kCheckoutCompatSuite;
  if (!std::filesystem::exists(script, error))
    return fail_compat_command(installed.string() + " is missing; it is part of Braid's packages");

  // The options keep the user's Python settings and modules out, and write nothing into the installation.
  CompatArguments words = {"python3", "-E", "-s", "-B", script.string(), "--program=" + program.string()};
  words.insert(words.end(), arguments.begin(), arguments.end());
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  ::execvp(pointers.front(), pointers.data());
  return fail_compat_command("cannot run python3, which this command needs: " +
                             std::error_code(errno, std::generic_category()).message());
}

void add_compat_options(CLI::App& command, CompatArguments& arguments) {
  const auto add_value = [&](const std::string& name, const std::string& type, const std::string& help) {
    const std::string long_name = name.substr(name.find("--"));
    return add_parsed(command, name, type, help, [&arguments, long_name](const std::string& text) -> std::string {
      arguments.push_back(long_name + "=" + text);
      return text.empty() ? "the text is empty; is a shell variable unset?" : "";
    });
  };
  const auto add_switch = [&](const std::string& name, const std::string& help) {
    return command.add_flag_callback(name, [&arguments, name] { arguments.push_back(name); }, help);
  };
  CLI::Option* const servers =
      add_parsed(command, kBootstrapOptionNames, "HOST[:PORT]", "the cluster to test; default: a temporary Braid",
                 [&arguments](const std::string& text) -> std::string {
                   const auto parsed = client::parse_servers(text);
                   if (parsed.has_error()) return parsed.error().message;
                   for (const auto& server : *parsed) arguments.push_back("--bootstrap-server=" + server.text());
                   return {};
                 })
          ->take_all();
  add_value("--command-config", "FILE", "properties of a Java or librdkafka client; default: $BRAID_COMMAND_CONFIG")
      ->needs(servers);
  add_value("--only", "PATTERN", "run the features or scenarios whose name matches, as in a shell; may be repeated")
      ->take_all();
  add_value("--level", "", "the highest level to run; default: features, or strict on a disposable cluster")
      ->check(CLI::IsMember({"core", "features", "strict"}));
  add_switch("--fail-on-strict", "run the strict level too, and let its differences affect the exit code");
  add_switch("--list", "print the features and their scenarios, and run nothing");
  add_switch("--disposable-cluster", "also run scenarios that change the whole cluster, which can delete its data")
      ->needs(servers);
  add_value("--known-differences", "FILE", "run the strict level, and fail on differences that are not in this table");
  add_value("--prefix", "TEXT", "put this text before braid-compat- in all names");
  add_value("--label", "TEXT", "the broker's name in the results, such as its product and version");
  add_value("--out", "DIR", "where to write report.html, results.json and junit.xml; default: braid-compat");
  add_value("--jobs", "N", "scenarios that run at the same time; default: 8")->check(CLI::Range(1, kCompatJobsMax));
  add_parsed(command, "--timeout", "SECONDS", "how long to wait for one response or condition; default: 30",
             [&arguments](const std::string& text) {
               double seconds = 0;
               std::string problem = take_seconds(seconds)(text);
               arguments.push_back(fmt::format("--timeout={}", seconds));
               return problem;
             });
  add_value("-o,--format", "", "format of the summary; default: text")->check(CLI::IsMember({"text", "json"}));
  add_value("--compare", "RESULT", "run nothing, and show this results.json beside the others; repeat it for each")
      ->take_all();
  add_value("--clean-up", "PREFIX", "run nothing, and remove what a killed run has left behind")->needs(servers);
}

}  // namespace

void add_compat_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& command = *app.add_subcommand("compat", "test whether any broker is compatible with Apache Kafka");
  const auto arguments = std::make_shared<CompatArguments>();
  add_compat_options(command, *arguments);
  command.callback([&chosen, arguments] { chosen = [arguments] { return run_compat_suite(*arguments); }; });
  command.footer(
      "It changes only resources whose names have the run's prefix, braid-compat-RANDOM-, and it needs\n"
      "Python 3. See docs/guides/compatibility_suite.md.\n\n"
      "Exit codes: 0 the core and the offered features pass, 10 one of them fails, 1 the core could not\n"
      "run, 2 invalid usage, 130 interrupted.");
}

}  // namespace braid::broker
