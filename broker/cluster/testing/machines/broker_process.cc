#include "broker/cluster/testing/machines/broker_process.h"

#include <fmt/format.h>

#include <array>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/broker.h"
#include "broker/cluster/testing/machines/socket_calls.h"
#include "broker/config/resource_plan.h"
#include "broker/directories/testing/machine/journal.h"
#include "broker/logging/log.h"
#include "broker/runtime/descriptors.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/stop_signals.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/authentication.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

void require_valid_config(const ConfigProblems& problems) {
  for (const std::string& problem : problems) trace_event(problem);
  protocol::check(problems.empty(), "the simulated configuration is valid");
}

Config config_from(const BrokerProperties& properties) {
  ConfigLayers layers;
  for (const auto& [key, value] : properties)
    layers.command_line.push_back({key, value, ConfigOrigin::kCommandLine, "simulation"});
  LoadedConfig loaded = load_config(std::move(layers));
  require_valid_config(loaded.problems);
  return std::move(loaded.config);
}

BrokerProcess& own_broker_process() { return *static_cast<BrokerProcess*>(SimulatedProcess::own()); }

}  // namespace

BrokerProcess::BrokerProcess(MemoryNetwork& network, HostId id, Volumes& volumes, BrokerProperties properties,
                             std::function<void()> exited)
    : SimulatedProcess(fmt::format("broker {}", id), network, id), volumes_(volumes) {
  start_thread([this, given = std::move(properties), on_exit = std::move(exited)] { serve(given, on_exit); });
}

void BrokerProcess::prepare_program(std::int64_t cpu_count) {
  start_socket_calls();
  start_logging(LogFormat::kText, LogLevel::kInfo, false);  // so that the log's thread belongs to no broker
  static_cast<void>(raise_descriptor_limit());              // a killed broker leaks the descriptors of its loops
  adopt_resource_plan(plan_resources(Config(), {.cpu_count = cpu_count}));
}

bool BrokerProcess::request_stop() {
  if (!stop_handler_) return false;
  stop_handler_();
  return true;
}

/// The process exits without the broker's destructor, which could wait for a hung disk.
void BrokerProcess::serve(const BrokerProperties& properties, const std::function<void()>& exited) {
  const Config config = config_from(properties);
  DerivedSettings derived = derive_settings(config, "simulated");
  require_valid_config(derived.problems);
  const SystemClock clock;
  Authentication authentication(clock);
  protocol::check(authentication.load(config, derived.settings.listeners).has_value(), "plaintext needs no files");
  Broker broker(std::move(derived.settings), config, authentication, clock);
  if (const std::string problem = broker.open(std::nullopt); !problem.empty()) {
    count_event("failed starts", fmt::format("{}: {}", name(), problem));
  } else if (broker.run() != 0) {
    count_event("exits with an error", name());
  }
  exited();
  is_paused = true;
  pass_time({});
}

// The linker sends the broker's calls of these three functions here. CMakeLists.txt has the same names.

Volumes& simulated_volumes() __asm__("__wrap__ZN5braid6broker13posix_volumesEv");
Volumes& simulated_volumes() { return own_broker_process().volumes(); }

void construct_real_stop_signals(
    StopSignals* self, boost::asio::io_context& loop,
    std::function<void(int)>
        asked) __asm__("__real__ZN5braid6broker11StopSignalsC1ERN5boost4asio10io_contextESt8functionIFviEE");
void construct_stop_signals(StopSignals* self, boost::asio::io_context& loop, std::function<void(int)> asked) __asm__(
    "__wrap__ZN5braid6broker11StopSignalsC1ERN5boost4asio10io_contextESt8functionIFviEE");
void construct_stop_signals(StopSignals* self, boost::asio::io_context& loop, std::function<void(int)> asked) {
  own_broker_process().handle_stop_with([&loop, asked] { post_to(loop, [asked] { asked(1); }); });
  construct_real_stop_signals(self, loop, std::move(asked));
}

void log_to_journal(LogLevel level, std::string_view component, std::string_view message, std::initializer_list<LogField> fields) __asm__(
    "__wrap__ZN5braid6broker3logENS0_8LogLevelESt17basic_string_viewIcSt11char_traitsIcEES5_St16initializer_listINS0_"
    "8LogFieldEE");
void log_to_journal(LogLevel level, std::string_view component, std::string_view message,
                    std::initializer_list<LogField> fields) {
  constexpr std::array kLevelNames = {"debug", "info", "warning", "error"};
  if (!log_is_on(level)) return;
  const SimulatedProcess* const process = SimulatedProcess::own();
  trace_event(fmt::format("{} {} {}", process == nullptr ? "simulation" : process->name(),
                          kLevelNames.at(static_cast<std::size_t>(level)),
                          render_fields(LogFormat::kText, component, message, {fields.begin(), fields.size()})));
}

}  // namespace braid::broker
