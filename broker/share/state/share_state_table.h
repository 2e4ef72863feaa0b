#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

#include "broker/coordinator/runtime/coordinator_record.h"
#include "broker/coordinator/runtime/live_records.h"
#include "broker/share/state/share_state.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// The share partitions of one partition of __share_group_state. Each is stored as a snapshot and the updates that
/// follow it, in Kafka's formats. Only replay() changes it. There is no clock, disk or socket. One thread.
class ShareStateTable {
 public:
  /// Its live record is the snapshot.
  struct Entry : LiveRecord {
    const ShareKey* key = nullptr;
    ShareState state;
    std::int32_t snapshot_epoch = 0;
    std::int64_t update_count = 0;  // since the snapshot
    std::int64_t create_timestamp = 0;
  };
  using Entries = std::map<ShareKey, Entry>;

  /// What a decision depends on besides the table.
  struct Circumstances {
    protocol::WallTime now;
    bool partition_exists = true;
    bool fences_leaders = true;  // a single broker has no earlier leader that could still write
    std::int64_t updates_per_snapshot = 0;
  };

  /// Sets the result of the call, and returns the record that must be committed before the result is used.
  std::optional<CoordinatorRecord> decide(StateCall& call, const Circumstances& given) const;
  /// Ignores unknown record types. Fails with malformed or unsupported_version, without a change.
  protocol::Result<void> replay(protocol::ByteView key, const std::optional<protocol::ByteView>& value,
                                RecordPlace place);

  const Entries& entries() const { return entries_; }
  const LiveRecords& live_records() const { return live_; }
  /// New snapshots of the entries with the oldest ones, about `bytes_max`.
  std::vector<CoordinatorRecord> oldest(std::int64_t bytes_max, protocol::WallTime now) const;
  static CoordinatorRecord tombstone(const ShareKey& key);
  /// Adds a tombstone for each entry of the topic.
  void append_tombstones(const protocol::Uuid& topic, std::vector<CoordinatorRecord>& records) const;

 private:
  struct TopicFirst {
    bool operator()(const ShareKey* a, const ShareKey* b) const {
      return std::tie(a->topic, *a) < std::tie(b->topic, *b);
    }
  };

  Entries entries_;
  std::set<const ShareKey*, TopicFirst> by_topic_;  // the keys of entries_
  LiveRecords live_;
};

}  // namespace braid::broker
