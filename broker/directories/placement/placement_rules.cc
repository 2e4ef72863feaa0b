#include "broker/directories/placement/placement_rules.h"

#include <algorithm>

#include "broker/cluster/model/partition_state.h"
#include "broker/directories/limits.h"
#include "broker/partition/mirror_state.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

constexpr std::int64_t kSecondsUntil2020 = 1'577'836'800;

}  // namespace

void make_distinct(std::vector<PartitionName>& keys) {
  if (!std::ranges::is_sorted(keys)) std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

bool is_round_worth_retrying(const boost::system::error_code& error) {
  return error == make_error_code(storage::StorageErrc::not_yet) ||
         error == make_error_code(storage::StorageErrc::failed);
}

bool is_refused_for_space(const protocol::Result<void>& result) {
  return result.error() == make_error_code(storage::StorageErrc::disk_full);
}

const TopicImage* assigned_topic(const MetadataImage& image, const PartitionName& key) {
  const TopicImage* const topic = image.find(key.first);
  return topic != nullptr && image.hosts(*topic, key.second, image.node_id) ? topic : nullptr;
}

bool is_assigned_in(const MetadataImage& image, const PartitionName& key) {
  return assigned_topic(image, key) != nullptr;
}

bool has_other_replicas(const TopicImage& topic, std::int32_t index) {
  const PartitionState* const state = topic.partitions.find(index);
  return state != nullptr && state->replicas.size() > 1;
}

ReplicaAction plan_replica(const ReplicaFacts& facts) {
  if (facts.is_contested) return ReplicaAction::kStayOffline;
  if (!facts.is_recorded) return ReplicaAction::kCreate;
  if (facts.is_stored) return ReplicaAction::kOpen;
  const bool may_begin_again =
      facts.directory_is_lost || (facts.directory_is_online && (facts.has_other_leader || facts.is_declared_lost));
  return may_begin_again ? ReplicaAction::kCreateAgain : ReplicaAction::kStayOffline;
}

std::vector<PartitionName> changed_partitions(const MetadataChange& change) {
  std::vector<PartitionName> keys;
  for (const auto& [before, after] : change.topics) {
    const protocol::Uuid& id = (after != nullptr ? after : before)->id;
    const std::int32_t count_before = before != nullptr ? before->partition_count : 0;
    const std::int32_t count_after = after != nullptr ? after->partition_count : 0;
    for (auto index = std::min(count_before, count_after); index < std::max(count_before, count_after); ++index)
      keys.emplace_back(id, index);
    if (before == nullptr || after == nullptr) continue;
    for (const std::int32_t index : after->partitions.changed_since(before->partitions)) keys.emplace_back(id, index);
  }
  return keys;
}

bool has_other_leader(const MetadataImage& image, const PartitionName& key) {
  const PartitionState* const state = image.find(key.first)->partitions.find(key.second);
  return state != nullptr && state->phase != PartitionPhase::kElecting && state->leader != image.node_id;
}

storage::Offset first_offset(const TopicImage& topic, std::int32_t index) {
  return storage::Offset{topic.settings->mirror != nullptr ? topic.settings->mirror->partition(index).start : 0};
}

/// Consumers and share groups detect the loss by a leader epoch above the ones they know. A single broker kept those
/// only in the lost log, where each crash added one, so a count of seconds is certain to be higher.
storage::LeaderEpoch epoch_after_loss(protocol::WallTime now) {
  constexpr std::int64_t kEpochMin = kEpochAfterLossMin;
  constexpr std::int64_t kEpochMax = 2'000'000'000;
  return storage::LeaderEpoch{
      static_cast<std::int32_t>(std::clamp(now.milliseconds / 1000 - kSecondsUntil2020, kEpochMin, kEpochMax))};
}

/// A directory that is not mounted cannot be asked for its ids, but they are below those that the clock gives now: a
/// broker issues far fewer than 1,024 per millisecond. The ids stay below 2^53, so JSON readers keep them exact. If the
/// metadata is ahead of the clock, a random distance makes it unlikely that two starts from it meet.
std::int64_t first_producer_id_of_run(std::int64_t next_producer_id, protocol::WallTime now, std::uint32_t spread) {
  constexpr std::int64_t kIdsPerMs = 1024;
  const std::int64_t by_clock = (now.milliseconds - kSecondsUntil2020 * 1000) * kIdsPerMs;
  return by_clock > next_producer_id ? by_clock : next_producer_id + 1 + spread;
}

}  // namespace braid::broker
