#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/records.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// What the metadata log has said so far. Questions are answered from it, records change it, and nothing else does: a
/// start that replays the same records reaches the same state. No clock, no disk, no socket. One thread.
class MetadataState {
 public:
  /// `started_with`: the broker's configuration, as long as nothing in it was altered.
  explicit MetadataState(const Config& started_with);

  /// After replay(), before the image is used: what brokers say acts on topics, derived once for many records.
  void settle();
  /// Applies one record. Errc::malformed, Errc::unsupported_version: it is none that this program knows, and a start
  /// must not go on without it.
  protocol::Result<void> replay(protocol::ByteView record);
  /// Replays the records and settles.
  protocol::Result<void> replay_all(std::span<const MetadataRecord> records);
  /// Like replay_all(), but a changed default reaches at most kTopicsUpdatedPerTurnMax topics. The others are outdated:
  /// they keep all of their previous settings until update_outdated_topics() reaches them.
  protocol::Result<void> replay_change(std::span<const MetadataRecord> records);
  bool has_outdated_topics() const { return first_outdated_.has_value(); }
  /// Derives the settings of the next kTopicsUpdatedPerTurnMax outdated topics, if there are any.
  void update_outdated_topics();
  /// The topics that were created, changed or deleted since the last call.
  std::set<protocol::Uuid> take_changed_topics() { return std::exchange(changed_topics_, {}); }

  std::shared_ptr<const MetadataImage> image() const { return image_; }
  /// The broker's configuration as the image will have it after settle().
  std::shared_ptr<const Config> broker_config() const;
  const std::string& cluster_id() const { return cluster_id_; }
  /// Producer ids below were given out, or may have been.
  std::int64_t next_producer_id() const { return next_producer_id_; }

  /// Records that make an empty state equal to this one.
  std::vector<MetadataRecord> all_records() const;

 private:
  MetadataImage& changed_image();
  void put(TopicImage topic);
  void update_broker_config();
  std::shared_ptr<const TopicSettings> settings_of(const OwnConfigs& own) const;
  protocol::Result<void> replay_topic(protocol::Reader& in, protocol::Arena& arena);
  protocol::Result<void> replay_removal(protocol::Reader& in, protocol::Arena& arena);
  protocol::Result<void> replay_config(protocol::Reader& in, protocol::Arena& arena);
  protocol::Result<void> replay_tiering(MetadataType type, protocol::Reader& in);
  void end_generation(const TopicImage& topic);

  std::shared_ptr<const Config> started_with_;
  std::shared_ptr<const TopicSettings> plain_settings_;  // of topics that say nothing themselves
  bool broker_altered_ = false;                          // since settle()
  std::optional<std::string> first_outdated_;            // topics are updated in the order of their names
  std::set<protocol::Uuid> changed_topics_;
  std::string cluster_id_;
  std::int64_t next_producer_id_ = 0;
  std::shared_ptr<MetadataImage> image_;  // shared with readers: never changed, but replaced by a changed copy
};

/// The records of a new topic.
std::vector<MetadataRecord> records_of_topic(const protocol::Uuid& id, std::string_view name,
                                             std::int32_t partition_count, const OwnConfigs& configs);
MetadataRecord record_of_config(ConfigResource type, std::string_view name, std::string_view key,
                                std::optional<std::string_view> value);
/// The records that turn one configuration of a resource into the other.
std::vector<MetadataRecord> records_of_config_change(ConfigResource type, std::string_view name,
                                                     const OwnConfigs& before, const OwnConfigs& after);
MetadataRecord record_of_partition_count(const TopicImage& topic, std::int32_t partition_count);
MetadataRecord record_of_removal(const protocol::Uuid& id);
MetadataRecord record_of_cluster(std::string_view cluster_id);
MetadataRecord record_of_producer_ids(std::int64_t next_producer_id);

}  // namespace braid::broker
