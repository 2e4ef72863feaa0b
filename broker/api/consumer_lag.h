#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/high_watermarks.h"
#include "broker/api/lag_sum.h"
#include "broker/coordinator/groups/durable_groups.h"

// The one definition of lag for the metrics and the HTTP API. A lag is unknown if the partition's end is, if the
// group's offset lies beyond that end, or if the partition has records and the group has no offset. Lane only.
namespace braid::broker {

class GroupMachine;
struct ShareState;

/// The state must have been read before the watermarks were loaded.
std::optional<std::int64_t> share_lag(const HighWatermarks& watermarks, const TopicImage& topic, std::int32_t index,
                                      const ShareState& state);

/// The lag of a classic, consumer or streams group on one topic. Valid until the caller suspends.
class TopicLag {
 public:
  /// `stored` holds the records of the topic `name`, which may be a view.
  TopicLag(const HighWatermarks& watermarks, const GroupMachine& machine, const std::string& group,
           const std::string& name, const TopicImage& stored);

  std::int32_t partition_count() const { return stored_.partition_count; }
  std::optional<std::int64_t> end(std::int32_t index) const { return watermarks_.find(stored_, index); }
  bool has_offsets() const { return offsets_ != nullptr; }
  /// Null if the group has no offset for the partition.
  const CommittedOffset* committed(std::int32_t index) const;
  /// Adds a partition to `sum`, and returns its lag. A partition without an offset is idle if it has received no
  /// records since the group first subscribed to the topic, and the group has an offset for any other partition or
  /// topic.
  std::optional<std::int64_t> add_to(LagSum& sum, std::int32_t index) const;

 private:
  bool is_idle(std::int32_t index) const;

  const HighWatermarks& watermarks_;
  const TopicImage& stored_;
  const DurableGroups::Partitions* offsets_ = nullptr;  // null if there are none
  const DurableGroups::StartBlocks* starts_ = nullptr;  // null also if the group has committed nothing at all
};

/// Lists, in sorted order, the topics that a classic, consumer or streams group has offsets for or that its members
/// subscribe to. It copies only a few names at a time, and the group may change between calls.
class ConsumedTopics {
 public:
  enum Scope : std::uint8_t { kAll, kOnlySubscribed };

  /// The machine must outlive this object.
  ConsumedTopics(const GroupMachine& machine, std::string group, Scope scope = kAll)
      : machine_(machine), group_(std::move(group)), scope_(scope) {}

  std::optional<std::string> next();

 private:
  void refill();

  const GroupMachine& machine_;
  const std::string group_;
  const Scope scope_;
  std::vector<std::string> names_;   // in reverse order
  std::optional<std::string> last_;  // of the previous refill
  bool has_more_ = true;
};

}  // namespace braid::broker
