#pragma once

#include "broker/api/data/fetch_params.h"
#include "broker/api/data/fetch_result.h"
#include "broker/api/node.h"
#include "broker/partition/read/fetch_session.h"

namespace braid::broker {

/// Decides whether this broker may serve a partition to a client at the requested offset. It checks the ACLs, the
/// topic, the leader epoch, the offset and the replica's role, in that order, and reads no records. Used on the lane.
class FetchValidator {
 public:
  /// The arguments must outlive this object.
  FetchValidator(Node& node, const FetchParams& params, const FetchSession& session)
      : node_(node), params_(params), uses_topic_ids_(session.by_id()), has_session_(session.id() != 0) {}

  /// Returns the partition's offsets or its error. Unless there is an error, `entry` is then attached to the local
  /// replica. Every pass validates again, so a revoked ACL also stops a session that is already open.
  FetchResult validate(FetchedPartition& entry) const;

 private:
  const TopicImage* find_topic(const MetadataImage& image, const FetchKey& key) const;
  bool authorize(FetchedPartition& entry) const;
  void attach_replica(FetchedPartition& entry) const;
  protocol::ErrorCode missing_replica_error(const FetchedPartition& entry) const;
  protocol::ErrorCode check_replica(const FetchedPartition& entry, FetchResult& result) const;
  protocol::ErrorCode check_offset(const FetchedPartition& entry, FetchResult& result) const;
  bool may_fetch_from_follower(const Partition& follower) const;

  Node& node_;
  const FetchParams& params_;
  const bool uses_topic_ids_;
  const bool has_session_;
};

}  // namespace braid::broker
