#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_settings.h"
#include "broker/coordinator/groups/group_table.h"

namespace braid::broker {

/// The rules for the committed offsets of one internal partition: who may commit, fetch and delete them, and when they
/// expire (KIP-211). Each group decides for its members through LiveGroup. The values are in DurableGroups.
class OffsetStore {
 public:
  struct PartitionOfTopic {
    std::string_view topic;
    std::int32_t partition = 0;
  };
  struct DeletedOffsets {
    protocol::ErrorCode error = protocol::ErrorCode::kNone;  // of all
    std::vector<protocol::ErrorCode> errors;                 // of each, without it
  };

  /// All arguments must outlive this object.
  OffsetStore(const GroupSettings& settings, const GroupEnvironment& environment, GroupTable& groups)
      : settings_(settings), environment_(environment), groups_(groups), durable_(groups.durable()) {}

  protocol::ErrorCode check_fetch(std::string_view group_id, std::optional<std::string_view> member_id,
                                  std::int32_t epoch) const;
  /// One error for each offset.
  std::vector<protocol::ErrorCode> commit(const CommitQuestion& question, GroupTime time, GroupOutcome& out);
  DeletedOffsets delete_offsets(std::string_view group_id, const std::vector<PartitionOfTopic>& partitions,
                                GroupOutcome& out);
  /// Deletes all offsets of a group, including those of open transactions, and the starts of its subscriptions.
  void delete_all(std::string_view group_id, GroupOutcome& out);
  /// Every group's offsets of a topic that is gone.
  void remove_topic(std::string_view topic, GroupOutcome& out);
  /// After a load: the offsets of topics that were deleted, or replaced, while nobody could write that down.
  void remove_unknown_topics(GroupOutcome& out);
  /// Forgets what has expired in some groups behind `after` (none: from the first), and groups that have nothing left;
  /// the last one looked at, none at the end.
  std::optional<std::string> expire_offsets(const std::optional<std::string>& after, GroupTime time, GroupOutcome& out);

 private:
  protocol::ErrorCode check_commit(const CommitQuestion& question) const;
  /// A copy never expires. Once its topic is promoted, it becomes an ordinary offset that was committed now.
  std::int64_t rewound_from(std::string_view group_id, const OffsetToCommit& commit) const;
  void age_if_promoted(const OffsetKey& key, const CommittedOffset& copy, GroupTime time, GroupOutcome& out) const;
  bool has_expired(const CommittedOffset& committed, const OffsetExpiry& expiry, GroupTime time) const;
  void expire_group(const std::string& group_id, const DurableGroups::DurableGroup& durable, GroupTime time,
                    GroupOutcome& out);

  const GroupSettings& settings_;
  const GroupEnvironment& environment_;
  GroupTable& groups_;
  const DurableGroups& durable_;
};

}  // namespace braid::broker
