#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/client/cluster.h"
#include "broker/client/offsets.h"
#include "protocol/base/arena.h"

namespace braid::broker {

/// A member of a consumer group (KIP-848) that subscribes to topics. All calls block, and retry until the deadline.
class GroupMembership {
 public:
  /// The cluster must outlive this object.
  GroupMembership(client::Cluster& cluster, std::string group, std::vector<std::string> topics);

  /// Joins the group, or sends a heartbeat if one is due. Returns true if the caller must continue with partitions()
  /// from their committed offsets. It releases revoked partitions at once, so commit before each call.
  Outcome<bool> heartbeat(const client::Deadline& deadline);
  std::vector<std::int32_t> partitions(const std::string& topic) const;
  /// If the member has been removed from the group, this commits nothing, and the next heartbeat joins again.
  Outcome<> commit(const std::string& topic, const client::PartitionOffsets& offsets, const client::Deadline& deadline);
  Outcome<> leave(const client::Deadline& deadline);

 private:
  template <class Response, class Request>
  Outcome<Response> call(const Request& request, std::int16_t version, const client::Deadline& deadline);
  Outcome<> send_heartbeat(const client::Deadline& deadline);
  Outcome<> load_topic_ids(const client::Deadline& deadline);
  /// Returns whether the error says that the member is no longer in the group. Its partitions are then lost.
  bool notice_removal(protocol::ErrorCode error);

  client::Cluster& cluster_;
  const std::string group_;
  const std::vector<std::string> topics_;
  const std::string member_id_;
  std::int32_t epoch_ = 0;
  std::map<protocol::Uuid, std::vector<std::int32_t>> assignment_;
  std::map<std::string, protocol::Uuid> topic_ids_;  // as of the last change of the assignment
  bool has_changed_ = false;
  double due_at_ = 0;
  protocol::Arena arena_;
};

}  // namespace braid::broker
