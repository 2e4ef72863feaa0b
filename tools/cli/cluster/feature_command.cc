#include <fmt/core.h>

#include <algorithm>

#include "broker/client/changes.h"
#include "broker/config/suggestion.h"
#include "tools/cli/cluster/cluster_commands.h"
#include "tools/cli/cluster/cluster_output.h"
#include "tools/rebalance/requests/change_requests.h"

namespace braid::rebalance {
namespace {

Outcome<std::vector<FeatureUpdate>> needed_updates(const std::vector<FeatureState>& features,
                                                   const FeatureOptions& options) {
  std::vector<FeatureUpdate> updates;
  for (const auto& [name, level] : options.levels) {
    const auto feature = std::ranges::find(features, name, &FeatureState::name);
    if (feature == features.end()) {
      std::vector<std::string_view> names;
      names.reserve(features.size());
      for (const FeatureState& each : features) names.emplace_back(each.name);
      return Failure{"the cluster has no feature " + name + broker::did_you_mean(name, names)};
    }
    const auto downgrade = options.unsafe ? FeatureUpdate::Type::kUnsafeDowngrade : FeatureUpdate::Type::kSafeDowngrade;
    if (level != feature->level)
      updates.push_back({name, level, level > feature->level ? FeatureUpdate::Type::kUpgrade : downgrade});
  }
  return updates;
}

}  // namespace

Outcome<> run_features(ClientSession& session, const FeatureOptions& options) {
  const client::Deadline deadline = session.deadline();
  TRY(const auto features, session.cluster.retry(deadline, [&] -> Outcome<std::vector<FeatureState>> {
    TRY(client::Connection* const live, session.cluster.any_broker(deadline));
    return describe_features_on(*live, deadline);
  }));
  json::array rows = feature_rows(features);
  if (options.levels.empty()) {
    return session.report(section(rows, {"feature", "level", "min_level", "max_level"}),
                          json::object{{"executed", false}, {"features", rows}});
  }
  TRY(const auto updates, needed_updates(features, options));
  if (!updates.empty()) {
    TRY_DO(session.cluster.retry(
        deadline, [&] { return update_features(session.cluster, updates, !options.execute, deadline); }));
  }
  if (options.execute) {
    const auto has_levels = [&](client::Connection& connection) -> Outcome<bool> {
      TRY(const auto shown, describe_features_on(connection, deadline));
      TRY(const auto missing, needed_updates(shown, options));
      return missing.empty();
    };
    TRY_DO(client::await_on_brokers(session.cluster, has_levels, deadline));
  }
  for (std::size_t i = 0; i < features.size(); ++i) {
    const auto wanted = options.levels.find(features[i].name);
    rows[i].as_object()["new_level"] = wanted == options.levels.end() ? features[i].level : wanted->second;
  }
  std::string text = section(rows, {"feature", "level", "new_level"});
  if (options.execute || updates.empty()) {
    text += fmt::format("Changed {} of the levels.\n", updates.size());
  } else {
    text += "Nothing was changed. Add --execute to carry it out.\n";
  }
  return session.report(text, json::object{{"executed", options.execute}, {"features", rows}});
}

}  // namespace braid::rebalance
