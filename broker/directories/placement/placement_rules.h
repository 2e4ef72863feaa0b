#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/metadata/metadata_change.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/layout/directory_record.h"

/// The decisions of the placement that need no store.
namespace braid::broker {

using PartitionName = storage::DirectoryRecord::PartitionName;

/// Sorts the keys and removes duplicates, in linear time if they are sorted already.
void make_distinct(std::vector<PartitionName>& keys);

/// A store that has failed is about to go offline, which changes what a round has to do.
bool is_round_worth_retrying(const boost::system::error_code& error);
bool is_refused_for_space(const protocol::Result<void>& result);

/// The partition's topic if the image assigns a replica of it to this broker, and otherwise null.
const TopicImage* assigned_topic(const MetadataImage& image, const PartitionName& key);
/// Whether the image assigns a replica of the partition to this broker.
bool is_assigned_in(const MetadataImage& image, const PartitionName& key);
/// The partitions that the change has created or deleted, or whose replicas or leader it has changed.
std::vector<PartitionName> changed_partitions(const MetadataChange& change);
/// Whether another broker leads the partition, which must exist.
bool has_other_leader(const MetadataImage& image, const PartitionName& key);
bool has_other_replicas(const TopicImage& topic, std::int32_t index);

/// What is known of an assigned replica that is not open.
struct ReplicaFacts {
  bool is_contested = false;  // another copy may be newer than the recorded one
  bool is_recorded = false;
  bool directory_is_online = false;
  bool is_stored = false;  // in that directory
  bool directory_is_lost = false;
  bool is_declared_lost = false;  // in log.partitions.lost
  bool has_other_leader = false;
};
enum class ReplicaAction : std::uint8_t { kOpen, kCreate, kCreateAgain, kStayOffline };
/// A replica whose records are gone is created again only on the operator's word, or if another broker has them.
ReplicaAction plan_replica(const ReplicaFacts& facts);

/// A new partition goes to the directory that compares lowest.
struct DirectoryLoad {
  bool holds_earlier_records = false;  // of this very partition, which have to be set aside
  bool is_cordoned = false;
  bool is_full = false;
  std::size_t partition_count = 0;

  auto operator<=>(const DirectoryLoad&) const = default;
};

/// Where a new replica of the partition begins.
storage::Offset first_offset(const TopicImage& topic, std::int32_t index);
/// The leader epoch of a single broker's partition that is created anew after the loss of its directory.
storage::LeaderEpoch epoch_after_loss(protocol::WallTime now);
/// The first producer id that a single broker with several directories issues after a start. `spread` is random.
std::int64_t first_producer_id_of_run(std::int64_t next_producer_id, protocol::WallTime now, std::uint32_t spread);

}  // namespace braid::broker
