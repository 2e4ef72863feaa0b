// UpdateFeatures, key 57, versions 0-2: levels of features are raised or lowered, all of them or none.
//
// - Every feature has one level here (docs/decisions/metadata.md): an update to it succeeds and changes nothing.
// - Else INVALID_UPDATE_VERSION for the whole, with why: an unknown feature or upgrade type, another level.
// - 0 has no upgrade type: it raises. Up to 1 a success names each feature.
#include "broker/api/handlers.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/request.h"
#include "broker/config/excerpt.h"
#include "protocol/messages/57_update_features.h"

namespace braid::broker {
namespace {

using protocol::UpdateFeaturesRequest;
using protocol::UpdateFeaturesResponse;
using Update = UpdateFeaturesRequest::FeatureUpdateKey;

/// By Kafka's numbers; a client may send others.
enum class UpgradeType : std::int8_t { kUpgrade = 1, kSafeDowngrade = 2, kUnsafeDowngrade = 3 };

std::optional<std::string> objection(const Update& update, std::span<const Feature> features) {
  const auto type = static_cast<UpgradeType>(update.upgrade_type);
  if (type < UpgradeType::kUpgrade || type > UpgradeType::kUnsafeDowngrade)
    return "The controller does not support the given upgrade type.";
  const auto feature = std::ranges::find(features, update.feature, &Feature::name);
  if (feature == features.end()) return "This broker does not support this feature.";
  if (update.max_version_level != feature->finalized_level)
    return "This broker only supports version " + std::to_string(feature->finalized_level) + ".";
  return std::nullopt;
}

}  // namespace

protocol::Result<Answer> answer_update_features(RequestContext& context) {
  UpdateFeaturesRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  UpdateFeaturesResponse response;
  if (!context.client.permissions.authorize(AclOperation::kAlter, kClusterResource)) {
    response.error_code = protocol::ErrorCode::kClusterAuthorizationFailed;
    response.error_message = kClusterDenied;
    return Answer(make_reply(context.head, response));
  }
  response.error_message = std::nullopt;
  std::vector<UpdateFeaturesResponse::UpdatableFeatureResult> results;
  for (const Update& update : request.feature_updates) {
    if (const auto why = objection(update, context.broker.features)) {
      response.error_code = protocol::ErrorCode::kInvalidUpdateVersion;
      response.error_message = context.arena.copy(
          "The update failed for all features since the following feature had an error: Invalid update version " +
          std::to_string(update.max_version_level) + " for feature " + excerpt(update.feature) + ". " + *why);
      return Answer(make_reply(context.head, response));
    }
    results.push_back({update.feature, protocol::ErrorCode::kNone, "NONE"});  // as Kafka has it
  }
  response.results = results;
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
