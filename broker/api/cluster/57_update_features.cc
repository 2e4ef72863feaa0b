// UpdateFeatures, key 57, versions 0-2: raises or lowers feature levels, all of them or none.
//
// - The response is sent once the levels are durable and in force on this broker. validate_only changes nothing.
// - INVALID_UPDATE_VERSION for the whole request, with the reason: an unknown feature or upgrade type, an unsupported
//   level, a direction that contradicts the type, or a cluster in which a broker cannot read the record.
// - No level of Braid loses data when it is lowered, so a safe and an unsafe downgrade are the same.
// - Beside metadata.version, level 1 of kraft.version and eligible.leader.replicas.version is accepted and changes
//   nothing, because `kafka-features.sh upgrade --release-version` always asks for both.
// - 0 has no type and only raises: Kafka ignores its allow_downgrade too. Up to 1 a success names each feature.
#include "broker/api/handlers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/response_deadline.h"
#include "broker/config/excerpt.h"
#include "broker/metadata/cluster_records.h"
#include "broker/metadata/features.h"
#include "protocol/messages/57_update_features.h"

namespace braid::broker {
namespace {
namespace update_features_api {

using protocol::ErrorCode;
using Request = KeptRequest<protocol::UpdateFeaturesRequest>;
using Response = protocol::UpdateFeaturesResponse;
using Update = protocol::UpdateFeaturesRequest::FeatureUpdateKey;

/// By Kafka's numbers; a client may send others.
enum class UpgradeType : std::int8_t { kUpgrade = 1, kSafeDowngrade = 2, kUnsafeDowngrade = 3 };

struct Plan {
  std::string error = {};  // empty: the records may be committed
  MetadataDecision records = {};
};

std::string_view why_not_served(std::string_view name) {
  if (name == "braid.version") return "It rises by itself once all registered brokers are upgraded.";
  if (name == "kraft.version") return "Braid has no KRaft quorum.";
  if (name == "eligible.leader.replicas.version") return "Braid always tracks eligible leader replicas.";
  return "This broker does not support this feature.";
}

bool is_implied_by_release(const Update& update) {
  return update.max_version_level == 1 &&
         (update.feature == "kraft.version" || update.feature == "eligible.leader.replicas.version");
}

/// Why the update is invalid, or nothing.
std::string defect_of(const Update& update, const MetadataImage& image) {
  const auto type = UpgradeType{update.upgrade_type};
  if (type < UpgradeType::kUpgrade || type > UpgradeType::kUnsafeDowngrade) return "The upgrade type is unknown.";
  const Feature* const feature = find_feature(update.feature);
  if (feature == nullptr) return std::string(why_not_served(update.feature));
  const std::int16_t level = update.max_version_level;
  if (level < feature->level_min || level > feature->level_max)
    return fmt::format("This broker only supports versions {}-{}.", feature->level_min, feature->level_max);

  const std::int16_t current = finalized_level(image, *feature);
  if (level < current && type == UpgradeType::kUpgrade) return "Lowering a level needs a safe or unsafe downgrade.";
  if (level > current && type != UpgradeType::kUpgrade) return "A downgrade cannot raise a level.";
  const bool is_default = level == current && level == feature->level_max;
  if (!is_default && !all_brokers_support(image, FeatureLevel::kFaultRecovery))
    return "A registered broker runs an earlier release. Upgrade or unregister it first.";
  return {};
}

Plan plan_updates(std::span<const Update> updates, const MetadataImage& image) {
  std::map<std::string_view, std::int16_t> levels;  // the last update of a feature wins
  const bool names_release = std::ranges::count(updates, std::string_view("metadata.version"), &Update::feature) > 0;
  for (const Update& update : updates) {
    if (names_release && is_implied_by_release(update)) continue;
    if (const std::string defect = defect_of(update, image); !defect.empty()) {
      return {
          fmt::format("The update failed for all features since the following feature had an error: "
                      "Invalid update version {} for feature {}. {}",
                      update.max_version_level, excerpt(update.feature), defect)};
    }
    levels[update.feature] = update.max_version_level;
  }
  Plan plan;
  for (const auto& [name, level] : levels) {
    if (level == finalized_level(image, *find_feature(name))) continue;
    plan.records.push_back(record_of_feature(name, level, image.cluster->feature_update_count + 1));
  }
  return plan;
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  if (!request->client.permissions.authorize(AclOperation::kAlter, kClusterResource))
    co_return request->reply(Response{0, ErrorCode::kClusterAuthorizationFailed, kClusterDenied});
  const ResponseDeadline timeout = response_deadline<Response>(node, *request);
  Plan plan;
  const auto decide = [&] {
    plan = plan_updates(request->message.feature_updates, *node.metadata.state().image());
    if (request->message.validate_only) plan.records.clear();
    return plan.records;
  };
  auto committing = node.metadata.commit(decide);
  const auto committed = co_await std::move(committing);
  if (committed.has_error()) {
    const std::string message = commit_error_message(committed.error());
    co_return request->reply(Response{0, commit_error_code(committed.error()), message});
  }
  if (!plan.error.empty()) co_return request->reply(Response{0, ErrorCode::kInvalidUpdateVersion, plan.error});

  std::vector<Response::UpdatableFeatureResult> results;
  for (const Update& update : request->message.feature_updates)
    results.push_back({update.feature, ErrorCode::kNone, "NONE"});  // the message that Kafka sends
  request->reply(Response{0, ErrorCode::kNone, std::nullopt, results});
}

}  // namespace update_features_api
}  // namespace

protocol::Result<Answer> answer_update_features(RequestContext& context) {
  return answer_later<protocol::UpdateFeaturesRequest>(context, update_features_api::serve);
}

}  // namespace braid::broker
