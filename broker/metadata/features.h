#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "broker/cluster/model/feature_level.h"

/// Kafka's feature levels, which ApiVersions lists and UpdateFeatures changes. Any thread.
namespace braid::broker {

struct MetadataImage;

struct Feature {
  std::string_view name;
  std::int16_t level_min = 0;
  std::int16_t level_max = 0;
  /// In a cluster below this level, some broker does not know the feature's records, and the feature is off.
  FeatureLevel needs = FeatureLevel::kInitial;
};

enum class KafkaFeature : std::uint8_t { kMetadata, kGroup, kTransaction, kShare, kStreams };

/// In the order of KafkaFeature.
std::span<const Feature> served_features();
/// Null if it is not served.
const Feature* find_feature(std::string_view name);

/// Whether every broker that can read this metadata has at least that level. Always true on a single broker.
bool all_brokers_support(const MetadataImage& image, FeatureLevel level);

/// The level in force: the one that UpdateFeatures set, or else the highest. 0 turns a feature off.
std::int16_t finalized_level(const MetadataImage& image, const Feature& feature);
std::int16_t finalized_level(const MetadataImage& image, KafkaFeature feature);
/// Rises whenever a finalized level changes. Clients keep the levels with the highest epoch that they have seen.
std::int64_t finalized_features_epoch(const MetadataImage& image);

}  // namespace braid::broker
