#pragma once

#include <span>
#include <string_view>

#include "broker/coordinator/consumer/consumer_group.h"
#include "broker/coordinator/groups/group_kind.h"

namespace braid::broker {

GroupState state_of(const ConsumerGroup& group);
/// The records must have passed the kind's validation.
StoredConsumerGroup read_consumer_group(std::string_view id, std::span<const StoredRecord> records);

/// A consumer group as an entry of the group table. ConsumerProtocol expires its members, which may downgrade it.
class LiveConsumerGroup final : public LiveGroup, public ConsumerGroup {
 public:
  static constexpr GroupType kType = GroupType::kConsumer;
  using ConsumerGroup::ConsumerGroup;

  GroupType type() const override { return kType; }
  ListedGroup summary() const override;
  void write_tombstones(std::vector<GroupRecord>& records) const override { ConsumerGroup::write_tombstones(records); }
  protocol::ErrorCode check_commit(const CommitQuestion& request) override;
  protocol::ErrorCode check_fetch(std::optional<std::string_view> member_id, std::int32_t epoch) override;
  bool is_subscribed(std::string_view topic) const override { return subscribes_to(topic); }
  OffsetExpiry offset_expiry() const override { return {.keeps_subscribed = true, .keeps_group = size() > 0}; }
  std::optional<protocol::Instant> next_due() const override { return roster().next_due(); }
};

extern const GroupKind kConsumerGroupKind;

}  // namespace braid::broker
