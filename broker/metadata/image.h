#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/cluster/model/partition_table.h"
#include "broker/config/resource_key.h"
#include "broker/partition/topic_settings.h"
#include "broker/runtime/shared_index.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

struct SecurityImage;

struct ClusterImage;
struct ReplicationPolicy;
struct TieringImage;

/// A topic as clients see it. Immutable.
struct TopicImage {
  protocol::Uuid id;
  std::string name;
  std::int32_t partition_count = 0;
  OwnConfigs configs;  // its own
  std::shared_ptr<const TopicSettings> settings;
  PartitionTable partitions = {};  // empty on a single broker and for a view
};

/// What a resource of another type than a topic says itself. Immutable. A broker is named by its id, all of them
/// together by an empty name.
struct ResourceImage {
  ConfigResource type{};
  std::string name;
  OwnConfigs configs;  // not empty
};

struct TopicsByName {
  using Key = std::string_view;
  static Key key(const TopicImage& topic) { return topic.name; }
  static bool less(Key a, Key b) { return a < b; }
};
struct TopicsById {
  using Key = protocol::Uuid;
  static Key key(const TopicImage& topic) { return topic.id; }
  static bool less(const Key& a, const Key& b) { return a < b; }
};
/// Kafka's metrics can't tell a '.' from a '_', so that it allows only one of two such names.
struct TopicsByMetricName {
  using Key = std::string_view;
  static Key key(const TopicImage& topic) { return topic.name; }
  static bool less(Key a, Key b);
};
/// Views by their source and schedule topics by their target, and then by their own name.
struct TopicsByBase {
  using Key = std::pair<std::string_view, std::string_view>;
  static bool has_base(const TopicImage& topic) { return topic.settings->view || topic.settings->schedule; }
  static Key key(const TopicImage& topic);
  static bool less(const Key& a, const Key& b) { return a < b; }
};
struct ResourcesByName {
  using Key = std::pair<ConfigResource, std::string_view>;
  static Key key(const ResourceImage& resource) { return {resource.type, resource.name}; }
  static bool less(const Key& a, const Key& b) { return a < b; }
};

/// All that the metadata log says, at one moment. Immutable; shared by all who read it.
struct MetadataImage {
  using TopicPointer = std::shared_ptr<const TopicImage>;

  std::shared_ptr<const SecurityImage> security;  // never null in an image from MetadataState
  SharedIndex<TopicImage, TopicsByName> by_name;
  SharedIndex<TopicImage, TopicsById> by_id;
  SharedIndex<TopicImage, TopicsByMetricName> by_metric_name;  // only names with a '.' or '_'
  SharedIndex<TopicImage, TopicsByName> views;
  SharedIndex<TopicImage, TopicsByName> schedules;
  SharedIndex<TopicImage, TopicsByBase> by_base;
  SharedIndex<TopicImage, TopicsByName> tiered;
  std::shared_ptr<const TieringImage> tiering;  // never null in an image from MetadataState
  std::size_t partition_count = 0;
  SharedIndex<ResourceImage, ResourcesByName> resources;
  std::shared_ptr<const Config> broker;         // this one's: what it started with, below what was altered since
  std::int32_t node_id = 0;                     // this broker's
  std::shared_ptr<const ClusterImage> cluster;  // never null
  std::shared_ptr<const ReplicationPolicy> replication_defaults;  // the controller's; null until it publishes them

  /// Null when there is none.
  const TopicImage* find(std::string_view name) const { return by_name.find(name).get(); }
  const TopicImage* find(const protocol::Uuid& id) const { return by_id.find(id).get(); }
  /// The topic whose partitions hold the records: the source of a view, and otherwise the topic itself.
  const TopicImage& stored_topic(const TopicImage& topic) const {
    const TopicImage* const source = topic.settings->view ? find(topic.settings->view->source) : nullptr;
    return source == nullptr ? topic : *source;
  }
  const TopicImage& stored_topic(TopicImage&&) const = delete;
  /// The stored_topic() of the topic with this name. Null if there is none.
  const TopicImage* find_stored(std::string_view name) const {
    const TopicImage* const topic = find(name);
    return topic == nullptr ? nullptr : &stored_topic(*topic);
  }
  /// The views of the named topic and the schedule topics that deliver to it, sorted by name.
  std::vector<TopicPointer> dependents_of(std::string_view name) const;
  /// What a resource says itself; null for a topic that is not there.
  const OwnConfigs* own_configs(ConfigResource type, std::string_view name) const;

  /// Whether a broker has ever registered. It is false on a single broker.
  bool clustered() const;
  /// The broker that leads a partition, or -1. A view is led where its source is.
  std::int32_t leader(const TopicImage& topic, std::int32_t index) const;
  /// Whether a broker stores a replica of a partition.
  bool hosts(const TopicImage& topic, std::int32_t index, std::int32_t broker_id) const;
};

/// Topics that the broker keeps for itself and clients may only read.
bool is_internal_topic(std::string_view name);

/// 1 to 249 of letters, digits, `.`, `_` and `-`, and neither `.` nor `..`: a name may become a directory.
bool is_topic_name(std::string_view name);

}  // namespace braid::broker
