#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/image.h"
#include "broker/metadata/records.h"

/// Which brokers get the replicas of new partitions. Everything here also holds for a single broker.
namespace braid::broker {

BrokerIds registered_brokers(const MetadataImage& image);

/// The brokers that get no new replicas of this topic, because they are cordoned. Groups and transactions must work
/// even if all active brokers are, so an internal topic then excludes none.
BrokerIds excluded_brokers(const MetadataImage& image, std::string_view name);

/// The configured replication factor of an internal topic, limited to the number of active brokers that can take it.
std::size_t internal_replication_factor(const MetadataImage& image, std::string_view name);
/// The replication factor of a new topic that does not ask for one.
std::int64_t default_replication_factor(const MetadataImage& image, std::string_view name);
/// That of the topic's first partition, once its reassignment is complete.
std::int64_t replication_factor_of(const MetadataImage& image, const TopicImage& topic);

/// Why partitions with this many replicas cannot be placed.
std::optional<std::string> replication_factor_error(const MetadataImage& image, std::int64_t factor,
                                                    const BrokerIds& excluded);
/// Why new partitions of a topic with this replication factor cannot have these replicas.
std::optional<std::string> assignments_error(const MetadataImage& image, const std::vector<BrokerIds>& assignments,
                                             std::int64_t factor, const BrokerIds& excluded);

/// The partitions [begin, end) of a topic, validated by the two functions above.
struct NewPartitions {
  std::int32_t begin = 0;
  std::int32_t end = 0;
  std::int64_t replication_factor = 1;
  const std::vector<BrokerIds>& assignments;  // one for each partition, or empty for automatic placement
};

/// Appends the records of their first state. Single brokers and views have none.
void append_new_partitions(const MetadataImage& image, const TopicImage& topic, const NewPartitions& added,
                           std::vector<MetadataRecord>& records);

}  // namespace braid::broker
