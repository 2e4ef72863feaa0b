#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/cluster/controller/leadership.h"
#include "broker/cluster/model/cluster_image.h"
#include "broker/cluster/model/partition_image.h"
#include "broker/metadata/image.h"
#include "broker/metadata/records.h"
#include "protocol/wire/reader.h"

/// The metadata records of a cluster: docs/internals/formats/metadata_log.md.
namespace braid::broker {

/// Adds or replaces a registration.
MetadataRecord record_of_broker(const BrokerRegistration& broker);
MetadataRecord record_of_broker_removal(BrokerId broker);
MetadataRecord record_of_controller(const ClusterImage& cluster, BrokerId controller);
MetadataRecord record_of_feature_level(FeatureLevel level);
MetadataRecord record_of_feature(std::string_view name, std::int16_t level, std::int64_t update_count);
MetadataRecord record_of_replication_defaults(const ReplicationPolicy& defaults);

using IndexedPartition = std::pair<std::int32_t, const PartitionImage*>;

/// Appends the records that set these partitions. A state that several of them have is written once.
void append_partition_records(const protocol::Uuid& topic, std::span<const IndexedPartition> partitions,
                              std::vector<MetadataRecord>& records);
/// Appends the records that restore the brokers and partitions of `image`. They must follow those of its topics.
void append_cluster_records(const MetadataImage& image, std::vector<MetadataRecord>& records);

/// Applies the body of a record about a broker, the controller, the feature level or the replication defaults.
protocol::Result<void> replay_membership(MetadataType type, protocol::Reader& in, MetadataImage& image);
/// Returns the topic as the body of a kPartitions record changes it, or nothing if the topic was deleted.
protocol::Result<std::optional<TopicImage>> replay_partitions(protocol::Reader& in, const MetadataImage& image);

}  // namespace braid::broker
