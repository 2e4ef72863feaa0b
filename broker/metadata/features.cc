#include "broker/metadata/features.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/image.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kMetadataVersionOfKafka44 = 33;  // 4.4-IV2

/// Shows the cluster's FeatureLevel to clients. It rises by itself, so no request or record can name it.
constexpr std::string_view kOwnLevelFeatureName = "braid.version";

constexpr std::array kServedFeatures = {
    Feature{"metadata.version", kMetadataVersionOfKafka44, kMetadataVersionOfKafka44},
    Feature{"group.version", 0, 1},
    Feature{"transaction.version", 0, 2},
    Feature{"share.version", 0, 2, FeatureLevel::kFaultRecovery},
    Feature{"streams.version", 0, 1, FeatureLevel::kFaultRecovery},
    Feature{kOwnLevelFeatureName, 0, static_cast<std::int16_t>(kSupportedFeatureLevel)},
};

FeatureLevel common_feature_level(const MetadataImage& image) {
  return image.clustered() ? image.cluster->level : kSupportedFeatureLevel;
}

}  // namespace

std::span<const Feature> served_features() { return kServedFeatures; }

const Feature* find_feature(std::string_view name) {
  const auto* const found = std::ranges::find(kServedFeatures, name, &Feature::name);
  return found == kServedFeatures.end() || name == kOwnLevelFeatureName ? nullptr : found;
}

bool all_brokers_support(const MetadataImage& image, FeatureLevel level) {
  return common_feature_level(image) >= level;
}

std::int16_t finalized_level(const MetadataImage& image, const Feature& feature) {
  if (feature.name == kOwnLevelFeatureName) return static_cast<std::int16_t>(common_feature_level(image));
  if (!all_brokers_support(image, feature.needs)) return 0;
  const auto updated = image.cluster->updated_features.find(feature.name);
  return updated == image.cluster->updated_features.end() ? feature.level_max : updated->second;
}

std::int16_t finalized_level(const MetadataImage& image, KafkaFeature feature) {
  return finalized_level(image, kServedFeatures.at(static_cast<std::size_t>(feature)));
}

std::int64_t finalized_features_epoch(const MetadataImage& image) {
  return image.cluster->feature_update_count + static_cast<std::int64_t>(common_feature_level(image));
}

}  // namespace braid::broker
