#include "broker/mirror/groups/group_config_plan.h"

#include <utility>
#include <vector>

#include "broker/config/excerpt.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {
namespace {

std::optional<std::string> group_config_value(const OwnConfigs& configs, const std::string& key) {
  const auto found = configs.find(key);
  return found == configs.end() ? std::nullopt : std::optional(found->second);
}

void take_source_value(const OwnConfigs& source, const std::string& key, LocalGroupConfig& local) {
  for (OwnConfigs* const configs : {&local.configs, &local.copied}) {
    configs->erase(key);
    if (const auto found = source.find(key); found != source.end()) configs->insert(*found);
  }
}

}  // namespace

GroupConfigPlan plan_group_config(const OwnConfigs& source, const LocalGroupConfig& local, bool has_moved,
                                  const GroupConfigObjection& objection) {
  GroupConfigPlan plan{local};
  OwnConfigs keys = source;
  if (!has_moved) keys.insert(local.copied.begin(), local.copied.end());
  std::vector<std::string> changed;
  for (const auto& entry : keys) {
    const std::string& key = entry.first;
    const std::optional<std::string> copied = group_config_value(local.copied, key);
    if (group_config_value(source, key) == copied) continue;
    if (group_config_value(local.configs, key) == copied) {
      changed.push_back(key);
    } else if (!source.contains(key)) {
      plan.wanted.copied.erase(key);
    }
  }
  LocalGroupConfig all = plan.wanted;
  for (const std::string& key : changed) take_source_value(source, key, all);
  if (changed.empty() || !objection(all.configs)) return {std::move(all)};

  // One key may be valid only after another, as a heartbeat interval after a longer session timeout.
  std::string refused;
  for (std::size_t before = 0; before != changed.size();) {
    before = changed.size();
    refused.clear();
    for (const std::string& key : std::exchange(changed, {})) {
      LocalGroupConfig next = plan.wanted;
      take_source_value(source, key, next);
      if (const std::optional<std::string> why = objection(next.configs)) {
        refused.append(refused.empty() ? "" : "; ")
            .append("cannot copy ")
            .append(excerpt(key))
            .append(": ")
            .append(*why);
        changed.push_back(key);
      } else {
        plan.wanted = std::move(next);
      }
    }
  }
  if (!refused.empty()) plan.error = mirror_error(MirrorCause::kCannotCreate, refused);
  return plan;
}

}  // namespace braid::broker
