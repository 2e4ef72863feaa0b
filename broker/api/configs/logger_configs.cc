#include "broker/api/configs/logger_configs.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "broker/config/excerpt.h"
#include "broker/logging/log.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

constexpr std::string_view kRoot = "root";
constexpr ConfigKey kKey = {.name = kRoot,
                            .type = ConfigType::kString,
                            .default_value = std::nullopt,
                            .rule = "[TRACE, DEBUG, INFO, WARN, ERROR, FATAL]",
                            .importance = Importance::kMedium,
                            .update_mode = UpdateMode::kClusterWide,
                            .effect = Effect::kActs,
                            .sensitive = false,
                            .internal = false,
                            .own = false,
                            .about = "The lowest level that is logged"};

struct LevelName {
  std::string_view name;
  LogLevel level;
};
/// The first of each level is the one that is shown.
constexpr std::array<LevelName, 6> kLevels = {{{"DEBUG", LogLevel::kDebug},
                                               {"INFO", LogLevel::kInfo},
                                               {"WARN", LogLevel::kWarning},
                                               {"ERROR", LogLevel::kError},
                                               {"TRACE", LogLevel::kDebug},
                                               {"FATAL", LogLevel::kError}}};

ApiError objection_to(const ConfigChange& change) {
  if (change.operation == ConfigOperation::kAppend || change.operation == ConfigOperation::kSubtract)
    return {ErrorCode::kInvalidRequest, "A log level cannot be appended to or subtracted from."};
  if (change.key != kRoot)
    return {ErrorCode::kInvalidConfig, "Logger " + excerpt(change.key) + " does not exist; the only logger is root."};
  if (change.operation != ConfigOperation::kSet)
    return {ErrorCode::kInvalidRequest, "Removing the log level of the root logger is not allowed."};
  if (std::ranges::find(kLevels, change.value.value_or(""), &LevelName::name) == kLevels.end())
    return {ErrorCode::kInvalidConfig, "The log level must be TRACE, DEBUG, INFO, WARN, ERROR or FATAL."};
  return {};
}

}  // namespace

std::vector<ConfigLine> lines_of_loggers() {
  ConfigLine line;
  line.name = kRoot;
  line.key = &kKey;
  line.value = std::string(std::ranges::find(kLevels, log_level(), &LevelName::level)->name);
  line.source = ConfigSource::kBrokerLogger;
  return {line};
}

ApiError alter_loggers(const ConfigWish& wish, bool validate_only) {
  if (wish.replaces) return {ErrorCode::kInvalidRequest, "Use IncrementalAlterConfigs to change a log level."};
  for (const ConfigChange& change : wish.changes)
    if (ApiError no = objection_to(change); !no.ok()) return no;
  if (validate_only) return {};
  for (const ConfigChange& change : wish.changes)
    set_log_level(std::ranges::find(kLevels, *change.value, &LevelName::name)->level);
  return {};
}

}  // namespace braid::broker
