#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/client/cluster.h"
#include "broker/client/group_commits.h"
#include "broker/client/offsets.h"

namespace braid::client {

// Group administration. Each function finds the coordinator, and retries until its deadline.

struct GroupSummary {
  std::string id = {};
  std::string type = {};      // classic, consumer, …
  std::string protocol = {};  // consumer, connect, …; empty for a group that only stores offsets
  std::string state = {};     // empty before Kafka 2.6
};
/// The groups of all brokers, sorted by id.
Outcome<std::vector<GroupSummary>> list_groups(Cluster& cluster, const Deadline& deadline);
/// The groups that one broker coordinates. It makes one attempt.
Outcome<std::vector<GroupSummary>> list_groups_of(Cluster& cluster, std::int32_t broker, const Deadline& deadline);

struct GroupMember {
  std::string id = {};
  std::optional<std::string> instance_id = {};
  std::string client_id = {};
  std::string host = {};
  std::map<std::string, std::vector<std::int32_t>> assignment = {};  // partitions by topic
};

struct GroupDescription {
  GroupSummary summary = {};
  std::string assignor = {};
  std::vector<GroupMember> members = {};
};
/// Describes a group of any type. None if it does not exist.
Outcome<std::optional<GroupDescription>> describe_group(Cluster& cluster, const std::string& group,
                                                        const Deadline& deadline);
/// The same for many groups, with one round trip for each coordinator and type of group.
ResultsByName<std::optional<GroupDescription>> describe_groups(Cluster& cluster, Names groups,
                                                               const Deadline& deadline);

/// Offsets by topic and partition.
using GroupOffsets = std::map<std::string, PartitionOffsets>;
Outcome<GroupOffsets> committed_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline);
/// Commits without joining the group, which the coordinator refuses while the group has members.
Outcome<> commit_offsets(Cluster& cluster, const std::string& group, const GroupOffsets& offsets,
                         const Deadline& deadline);
Outcome<> commit_offsets(Cluster& cluster, const std::string& group, std::span<const GroupCommit> commits,
                         const Deadline& deadline);
/// Fails if the group has members.
Outcome<> require_inactive(Cluster& cluster, const std::string& group, const Deadline& deadline);

ResultsByName<> delete_groups(Cluster& cluster, Names groups, const Deadline& deadline);

}  // namespace braid::client
