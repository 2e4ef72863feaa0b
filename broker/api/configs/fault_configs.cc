#include "broker/api/configs/fault_configs.h"

#include <algorithm>
#include <set>

#include "broker/api/fault_set.h"
#include "broker/api/limits.h"
#include "broker/config/excerpt.h"

namespace braid::broker {
namespace {

constexpr ConfigKey kFaultConfigKey = {.name = kFaultKeyPrefix,
                                       .type = ConfigType::kString,
                                       .default_value = std::nullopt,
                                       .rule = "",
                                       .importance = Importance::kLow,
                                       .update_mode = UpdateMode::kClusterWide,
                                       .effect = Effect::kActs,
                                       .sensitive = false,
                                       .internal = false,
                                       .own = true,
                                       .about = "An injected fault, or how often it has struck"};

bool clears_fault(const ConfigChange& change) {
  return change.operation == ConfigOperation::kDelete || change.value.value_or("").empty();
}

Outcome<> check_fault_change(const ConfigChange& change) {
  TRY_DO(check_fault_name(change.key.substr(kFaultKeyPrefix.size())));
  if (change.operation != ConfigOperation::kSet && change.operation != ConfigOperation::kDelete)
    return Failure{"a fault can only be set or deleted"};
  if (clears_fault(change)) return {};
  if (change.value->size() > kFaultDefinitionBytesMax) return Failure{"the definition is too long"};
  TRY_DO(parse_fault(*change.value));
  return {};
}

}  // namespace

std::vector<ConfigChange> take_fault_changes(const FaultSet* faults, ConfigWish& change) {
  std::vector<ConfigChange> taken;
  if (change.type != ConfigResource::kBroker) return taken;
  const auto is_fault = [faults](const ConfigChange& each) {
    return each.key.starts_with(kFaultKeyPrefix) && (faults != nullptr || each.operation != ConfigOperation::kDelete);
  };
  std::ranges::copy_if(change.changes, std::back_inserter(taken), is_fault);
  std::erase_if(change.changes, is_fault);
  return taken;
}

ApiError check_fault_changes(const FaultSet* faults, const std::vector<ConfigChange>& changes) {
  constexpr auto kInvalid = protocol::ErrorCode::kInvalidConfig;
  if (changes.empty()) return {};
  if (faults == nullptr) return {kInvalid, "Faults need a broker that runs with --dev and without etcd."};
  std::set<std::string> keys;
  for (const auto& entry : faults->entries()) keys.insert(std::string(kFaultKeyPrefix) + entry->name);
  for (const ConfigChange& change : changes) {
    if (const Outcome<> checked = check_fault_change(change); checked.has_error())
      return {kInvalid, "Invalid " + excerpt(change.key) + ": " + checked.error().message + "."};
    if (!clears_fault(change)) keys.emplace(change.key);
    if (keys.size() > kFaultsMax)
      return {kInvalid, "A broker holds at most " + std::to_string(kFaultsMax) + " faults; clear some."};
  }
  return {};
}

void apply_fault_changes(FaultSet* faults, const std::vector<ConfigChange>& changes) {
  for (const ConfigChange& change : changes) {
    const std::string_view name = change.key.substr(kFaultKeyPrefix.size());
    if (clears_fault(change)) {
      faults->clear(name);
    } else {
      faults->set(name, *change.value, *parse_fault(*change.value));
    }
  }
}

std::vector<ConfigLine> fault_lines(const FaultSet& faults, std::string_view broker_name) {
  const ConfigSource source = broker_name.empty() ? ConfigSource::kDynamicDefaultBroker : ConfigSource::kDynamicBroker;
  std::vector<ConfigLine> lines;
  for (const auto& entry : faults.entries()) {
    const std::string key = std::string(kFaultKeyPrefix) + entry->name;
    lines.push_back({key, &kFaultConfigKey, entry->definition, source, false, {}});
    lines.push_back(
        {key + std::string(kFaultHitsSuffix), &kFaultConfigKey, std::to_string(entry->hits.load()), source, true, {}});
  }
  std::ranges::sort(lines, {}, &ConfigLine::name);
  return lines;
}

}  // namespace braid::broker
