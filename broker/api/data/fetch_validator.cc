#include "broker/api/data/fetch_validator.h"

#include <algorithm>
#include <cstdint>

#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/partition/read/visibility.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kFetchFromFollowerFrom = 11;

}  // namespace

using protocol::ErrorCode;

FetchResult FetchValidator::validate(FetchedPartition& entry) const {
  FetchResult result{.entry = &entry};
  if (!authorize(entry)) {
    entry.detach();
    result.error = ErrorCode::kTopicAuthorizationFailed;
    return result;
  }
  attach_replica(entry);
  const Partition* const partition = entry.partition();
  if (partition == nullptr) {
    result.error = missing_replica_error(entry);
    return result;
  }
  result.log_start_offset = partition->log_start().value;
  // Coordinators trim only obsolete records. To a reader that is compaction, so it continues with the next record.
  if (entry.position.from.value >= 0 && entry.position.from < partition->log_start() &&
      is_internal_topic(partition->topic().name)) {
    entry.position.from = partition->log_start();
    entry.position.last_fetched_epoch = -1;
  }
  result.error = check_replica(entry, result);
  if (result.error != ErrorCode::kNone) return result;
  result.high_watermark = partition->high_watermark().value;
  result.last_stable_offset = visible_end(*partition, Isolation::kReadCommitted).value;
  return result;
}

const TopicImage* FetchValidator::find_topic(const MetadataImage& image, const FetchKey& key) const {
  return uses_topic_ids_ ? image.find(key.topic) : image.find(key.name);
}

// A view has its own ACLs, so the requested topic is authorized and not the one that stores the records.
bool FetchValidator::authorize(FetchedPartition& entry) const {
  const Permissions& permissions = params_.permissions;
  if (permissions.unrestricted()) return true;
  if (params_.is_from_replica) return permissions.authorize(AclOperation::kClusterAction, kClusterResource);
  if (!uses_topic_ids_) return permissions.authorize(AclOperation::kRead, topic_resource(entry.key().name));
  const auto image = node_.metadata.image();
  if (const TopicImage* const topic = image->find(entry.key().topic))
    return permissions.authorize(AclOperation::kRead, topic_resource(topic->name));
  // A deleted topic has no name to authorize. It is reported as unknown, even while its replicas still exist.
  entry.detach();
  return true;
}

void FetchValidator::attach_replica(FetchedPartition& entry) const {
  if (entry.view_settings) entry.detach();  // The view may have been altered or deleted.
  if (entry.partition() != nullptr) return;
  // The lookup starts from the metadata, because the registry also has logs that only the broker may read.
  const auto image = node_.metadata.image();
  const TopicImage* const topic = find_topic(*image, entry.key());
  if (topic == nullptr) return;
  if (uses_topic_ids_ && has_session_) entry.resolved_name = topic->name;
  if (topic->settings->view) entry.view_settings = topic->settings;
  if (Partition* const partition = node_.registry.find(image->stored_topic(*topic).id, entry.key().partition))
    entry.attach(*partition);
}

ErrorCode FetchValidator::missing_replica_error(const FetchedPartition& entry) const {
  const auto image = node_.metadata.image();
  if (const TopicImage* const topic = find_topic(*image, entry.key()))
    return to_kafka(find_replica(node_.registry, &image->stored_topic(*topic), entry.key().partition).error());
  if (!uses_topic_ids_) return ErrorCode::kUnknownTopicOrPartition;
  if (entry.resolved_name.empty()) return ErrorCode::kUnknownTopicId;
  // As in Kafka, a session remembers the name of a deleted topic, which a new topic may have taken.
  return image->find(entry.resolved_name) == nullptr ? ErrorCode::kUnknownTopicOrPartition
                                                     : ErrorCode::kInconsistentTopicId;
}

ErrorCode FetchValidator::check_replica(const FetchedPartition& entry, FetchResult& result) const {
  const Partition& partition = *entry.partition();
  const storage::Offset offset = entry.position.from;
  // In a Fetch, unlike other requests, every negative epoch means that the client knows none.
  const auto epoch_check = partition.check_leader_epoch(std::max(entry.position.leader_epoch, -1));
  if (epoch_check.has_error()) return to_kafka(epoch_check.error());
  // The consumer may have read further from a new leader. OFFSET_OUT_OF_RANGE would make it reset its offset.
  if (offset > partition.high_watermark() && node_.metadata.applied().may_be_fenced(node_.clock.now()))
    return ErrorCode::kNotLeaderOrFollower;

  const ErrorCode error = check_offset(entry, result);
  const bool is_readable = error == ErrorCode::kNone && !result.has_diverged();
  if (!partition.is_leader()) {
    // Only the leader may make a consumer reset or truncate its position.
    result.diverging_epoch = {};
    return is_readable && may_fetch_from_follower(partition) ? ErrorCode::kNone : ErrorCode::kNotLeaderOrFollower;
  }
  if (is_readable && !params_.is_from_replica && !params_.rack.empty())
    result.preferred_read_replica =
        preferred_read_replica(*node_.metadata.image(), partition, offset, params_.rack, params_.listener);
  return error;
}

ErrorCode FetchValidator::check_offset(const FetchedPartition& entry, FetchResult& result) const {
  const FetchPosition& position = entry.position;
  if (position.from.value < result.log_start_offset) return ErrorCode::kOffsetOutOfRange;
  if (position.last_fetched_epoch >= 0) {
    const auto end = find_epoch_end(node_.registry, *entry.partition(), position.last_fetched_epoch);
    if (end.error() == PartitionErrc::remote_pending) {
      result.has_more = true;  // The partition wakes the fetch when the remote epochs have been loaded.
      return ErrorCode::kNone;
    }
    if (end.has_error()) return to_kafka(end.error());
    if (end->end_offset < 0) return ErrorCode::kOffsetOutOfRange;
    if (end->epoch < position.last_fetched_epoch || end->end_offset < position.from.value) {
      // Divergence takes precedence over an offset beyond the log end, because it tells the client where to continue.
      result.diverging_epoch = {end->epoch, end->end_offset};
      return ErrorCode::kNone;
    }
  }
  return position.from > entry.partition()->view().end ? ErrorCode::kOffsetOutOfRange : ErrorCode::kNone;
}

bool FetchValidator::may_fetch_from_follower(const Partition& follower) const {
  return !params_.is_from_replica && params_.version >= kFetchFromFollowerFrom &&
         is_in_sync(*node_.metadata.client_image(), follower);
}

}  // namespace braid::broker
