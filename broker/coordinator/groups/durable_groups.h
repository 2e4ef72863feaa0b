#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/groups/group_kind.h"
#include "broker/coordinator/groups/group_record.h"
#include "broker/coordinator/groups/subscription_start.h"
#include "broker/coordinator/runtime/live_records.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {

/// The live records of one partition of __consumer_offsets: each group's membership, its committed offsets and those
/// of open transactions. Only records and markers change it, so a load reaches the same state. One thread.
class DurableGroups {
 public:
  enum class Kind : std::uint8_t { kClassicGroup, kGroupKind, kOffset, kPendingOffset, kSubscriptionStart };
  /// The names point at the keys of the maps that hold the entry.
  struct Entry : LiveRecord {
    const std::string* group = nullptr;
    const std::string* name = nullptr;  // a topic, or the encoded key of a GroupKind's record
    std::int32_t partition = 0;         // or the block of a SubscriptionStart
    Kind kind = Kind::kOffset;
  };
  struct LiveOffset : CommittedOffset {
    Entry record;
  };
  struct LiveValue {
    const GroupKind* kind = nullptr;
    protocol::Bytes value;
    Entry record;
  };
  struct LiveStart : SubscriptionStart {
    Entry record;
  };
  using StartBlocks = std::map<std::int32_t, LiveStart>;
  using Partitions = std::map<std::int32_t, LiveOffset>;
  using Topics = std::map<std::string, Partitions, std::less<>>;
  struct PendingKey {
    std::string topic;
    std::int32_t partition = 0;
    std::int64_t producer_id = 0;
    auto operator<=>(const PendingKey&) const = default;
  };
  struct DurableGroup {
    std::optional<protocol::Bytes> metadata;  // a classic group's value, as written
    Entry metadata_record;
    std::map<std::string, LiveValue, std::less<>> records;  // by encoded key
    Topics offsets;
    std::map<PendingKey, LiveOffset> pending;
    std::map<std::string, StartBlocks, std::less<>> subscription_starts;  // by topic

    bool has_pending(std::string_view topic, std::int32_t partition) const;
    /// Null for a classic group, and for one that has only offsets.
    const GroupKind* kind() const { return records.empty() ? nullptr : records.begin()->second.kind; }
    /// The records of kind().
    std::vector<StoredRecord> stored_records() const;
  };
  using Groups = std::map<std::string, DurableGroup, std::less<>>;

  /// The kinds must outlive this object.
  explicit DurableGroups(GroupKinds kinds = {}) : kinds_(kinds) {}

  /// Records come in log order, and unknown types are ignored. An offset with a producer id is pending until its
  /// transaction ends. Fails with malformed or unsupported_version, without a change.
  protocol::Result<void> replay(protocol::ByteView key, const std::optional<protocol::ByteView>& value,
                                RecordPlace place, std::int64_t producer_id = protocol::kNoProducerId);
  /// As in Kafka, the later record wins: a commit does not overwrite an offset written after the transaction's own.
  void end_transaction(std::int64_t producer_id, bool commits);

  const Groups& groups() const { return groups_; }
  /// Null if the group has no live record.
  const DurableGroup* find(std::string_view group) const;
  const CommittedOffset* find_offset(std::string_view group, std::string_view topic, std::int32_t partition) const;
  bool has_pending(std::string_view group, std::string_view topic, std::int32_t partition) const;
  /// The keys of all committed and pending offsets of a topic. They are valid until the next record.
  std::vector<OffsetKey> offsets_of_topic(std::string_view topic) const;
  std::size_t offset_count() const { return offset_count_; }

  const LiveRecords& live_records() const { return live_; }
  /// Copies of the first live records, about `bytes_max`. They end before a partition with a pending offset, which the
  /// copy would override.
  std::vector<GroupRecord> oldest(std::int64_t bytes_max) const;

 private:
  protocol::Result<Entry*> store(const GroupRecordKey& key, protocol::ByteView encoded_key, protocol::ByteView value,
                                 std::int64_t producer_id);
  Entry& store_offset(const OffsetKey& key, CommittedOffset committed);
  Entry& store_pending(const OffsetKey& key, CommittedOffset committed, std::int64_t producer_id);
  Entry& store_start(const SubscriptionStartKey& key, SubscriptionStart start);
  void forget_start(DurableGroup& group, const SubscriptionStartKey& key);
  void forget(const GroupRecordKey& key, protocol::ByteView encoded_key);
  void forget_offset(DurableGroup& group, const OffsetKey& key);
  void drop_if_empty(Groups::iterator group);
  std::optional<GroupRecord> copy_of(const Entry& entry) const;

  GroupKinds kinds_;
  Groups groups_;
  std::map<std::int64_t, std::set<std::string>> groups_by_producer_;         // of open transactions
  std::set<std::pair<std::string_view, std::string_view>> groups_by_topic_;  // views of the keys of committed offsets
  LiveRecords live_;
  std::size_t offset_count_ = 0;
};

}  // namespace braid::broker
