#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_record.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Where a record stands in the log that it is replayed from.
struct RecordPlace {
  std::int64_t offset = 0;
  std::int64_t bytes_before = 0;  // of the log, counted from wherever its owner began
};

/// What the records of one internal partition say: each group's last description and its committed offsets. Only
/// replay() changes it, so that a start reaches the same state. One thread.
class DurableGroups {
 public:
  /// The last record about its key, in the order of the log. It leaves that with what it is a part of.
  struct LiveRecord
      : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
    RecordPlace place;
    std::int64_t bytes = 0;
    const std::string* group = nullptr;  // names are those of the maps that it is in
    const std::string* topic = nullptr;  // null: it is about the group
    std::int32_t partition = 0;
  };
  struct LiveOffset : CommittedOffset {
    LiveRecord record;
  };
  using Partitions = std::map<std::int32_t, LiveOffset>;
  using Topics = std::map<std::string, Partitions, std::less<>>;
  struct DurableGroup {
    std::optional<protocol::Bytes> metadata;  // the value as it was written; none: no member has ever joined
    LiveRecord metadata_record;
    Topics offsets;
  };
  using Groups = std::map<std::string, DurableGroup, std::less<>>;

  /// Records are replayed in the order of their log. Keys of other kinds change nothing. Errc::malformed,
  /// Errc::unsupported_version: nothing changed either.
  protocol::Result<void> replay(protocol::ByteView key, const std::optional<protocol::ByteView>& value,
                                RecordPlace place);

  const Groups& groups() const { return groups_; }
  /// Null when no record names it any more.
  const DurableGroup* find(std::string_view group) const;
  /// Null when there is none.
  const CommittedOffset* find_offset(std::string_view group, std::string_view topic, std::int32_t partition) const;
  std::size_t offset_count() const { return offset_count_; }

  /// What the records that are alive take in a large batch.
  std::int64_t live_bytes() const { return live_bytes_; }
  /// The first of them in the log: what is before it says nothing any more. None: nothing is alive.
  std::optional<RecordPlace> first_live() const;
  /// The first of them again, some `bytes_max` together but one at least.
  std::vector<GroupRecord> oldest(std::int64_t bytes_max) const;

 private:
  protocol::Result<void> replay_offset(const OffsetKey& key, protocol::ByteView value, LiveRecord record);
  protocol::Result<void> replay_group(const GroupKey& key, protocol::ByteView value, LiveRecord record);
  void forget_offset(const OffsetKey& key);
  void forget_metadata(const GroupKey& key);
  /// `record` takes the place of `before`, last in the log.
  void put_last(LiveRecord& before, const LiveRecord& record);
  void forget(LiveRecord& record);
  void drop_if_empty(Groups::iterator group);

  Groups groups_;
  // Ends before what it links.
  boost::intrusive::list<LiveRecord, boost::intrusive::constant_time_size<false>> by_place_;
  std::size_t offset_count_ = 0;
  std::int64_t live_bytes_ = 0;
};

}  // namespace braid::broker
