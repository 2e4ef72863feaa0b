// Gives the Python runner the parts of `braid compare` that both must share: Kafka's launch, settings and warm-up, the
// network namespace, the probe, and the decisions about rounds. method.py is its only caller.

#include <fmt/core.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <span>
#include <string>
#include <vector>

#include "tools/bench/compare/jvm_warm_up.h"
#include "tools/bench/compare/kafka_launch.h"
#include "tools/bench/host/loopback.h"
#include "tools/bench/host/machine.h"
#include "tools/bench/host/machine_load.h"
#include "tools/bench/report/rounds.h"

namespace braid::bench {
namespace {

using Words = std::span<char* const>;

constexpr const char* kLabUsage =
    "usage: bench_lab isolate REFUSAL PROGRAM [ARGUMENT ...]\n"
    "       bench_lab kafka HOME INDEX CLIENT_PORT CONTROLLER_PORT [CLIENT_PORT CONTROLLER_PORT ...]\n"
    "       bench_lab warm-up SERVERS COMMAND_CONFIG REPLICATION_FACTOR SECONDS\n"
    "       bench_lab steady [RATE ...]\n"
    "       bench_lab probe DIRECTORY [DISK MEMORY LOOPBACK]\n"
    "       bench_lab decide cache|disk DISK_BYTES_PER_BYTE ATTEMPT";

template <class Number = double>
Number number_in(const char* word) {
  return static_cast<Number>(std::strtod(word, nullptr));
}

/// Replaces this process with the program, and describes the conditions in its environment.
Outcome<std::string> isolate(Words words) {
  ::setenv("BRAID_BENCH_LOOPBACK", prepare_loopback(words[0]).text().c_str(), 1);
  ::setenv("BRAID_BENCH_LOAD", load_warning(measure_foreign_cores(), foreign_cores_max()).c_str(), 1);
  ::execv(words[1], &words[1]);
  return system_failure(fmt::format("cannot run {}", words[1]));
}

/// Each line has a kind, a space, and a setting or one word of a command.
Outcome<std::string> describe_kafka(Words words) {
  std::vector<KafkaNode> nodes;
  for (std::size_t i = 2; i + 1 < words.size(); i += 2)
    nodes.push_back({{.port = number_in<std::uint16_t>(words[i])}, {.port = number_in<std::uint16_t>(words[i + 1])}});
  const auto index = number_in<std::size_t>(words[1]);
  if (index >= nodes.size()) return Failure{kLabUsage};
  TRY(const Launch launch, plan_kafka(words[0], nodes, index));
  std::string text;
  for (const Settings* settings : {&launch.tuning, &launch.placement})
    for (const auto& [key, value] : *settings) text += fmt::format("setting {}={}\n", key, value);
  for (const std::string& word : launch.setup_command) text += fmt::format("setup {}\n", word);
  for (const std::string& word : launch.start_command) text += fmt::format("start {}\n", word);
  return text;
}

/// Prints whether the rates became steady, and then those rates.
Outcome<std::string> warm_up_kafka(Words words) {
  constexpr double kOverrunSecondsMax = 120;
  const double seconds = number_in(words[3]);
  const Deadline deadline(seconds + kOverrunSecondsMax);
  tune_load_generator();
  TRY(const std::vector<Address> plain, client::parse_addresses(words[0]));
  TRY(const std::vector<Address> servers, with_security(plain, words[1], [](const std::string&) {}));
  Admin admin;
  TRY_DO(admin.connect_to_any(servers, deadline));
  TRY(const WarmUp warm_up, warm_up_jvm(admin, number_in<std::int16_t>(words[2]), seconds, deadline));
  std::string text = warm_up.steady ? "steady" : "rising";
  for (const double rate : warm_up.rates) text += fmt::format(" {}", rate);
  return text;
}

/// Prints the figures, and on a second line how they differ from the given ones.
Outcome<std::string> probe_and_compare(Words words) {
  TRY(const Probe now, probe_machine(words[0]));
  const Probe before = words.size() == 4 ? Probe{number_in(words[1]), number_in(words[2]), number_in(words[3])} : now;
  return fmt::format("{} {} {}\n{}", now.disk, now.memory, now.loopback, machine_change(before, now));
}

std::string decide(Words words) {
  const ReadSource expected = std::string_view(words[0]) == "disk" ? ReadSource::kDisk : ReadSource::kPageCache;
  const RoundDecision decision = decide_round(expected, number_in(words[1]), number_in<int>(words[2]));
  if (decision == RoundDecision::kKeep) return "keep";
  return decision == RoundDecision::kRepeat ? "repeat" : "mark";
}

Outcome<std::string> perform(std::string_view action, Words words) {
  if (action == "isolate" && words.size() >= 2) return isolate(words);
  if (action == "kafka" && words.size() >= 4) return describe_kafka(words);
  if (action == "warm-up" && words.size() == 4) return warm_up_kafka(words);
  if (action == "probe" && !words.empty()) return probe_and_compare(words);
  if (action == "decide" && words.size() == 3) return decide(words);
  if (action != "steady") return Failure{kLabUsage};
  std::vector<double> rates;
  for (const char* const word : words) rates.push_back(number_in(word));
  return std::string(has_stopped_rising(rates) ? "steady" : "rising");
}

}  // namespace
}  // namespace braid::bench

int main(int count, char** words) {
  const std::span<char* const> all(words, static_cast<std::size_t>(count));
  const auto text = count < 2 ? braid::bench::perform("", {}) : braid::bench::perform(all[1], all.subspan(2));
  if (text.has_error()) std::fprintf(stderr, "%s\n", text.error().message.c_str());
  if (text.has_value()) std::fputs(text->c_str(), stdout);
  return text.has_value() ? 0 : 1;
}
