#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "compat-tests/bench/checked.h"

namespace braid::bench {

/// A consumer in a group as a client's library makes one: joins, assigns when it leads, and joins again when it is told
/// that others do. It only says what to send next.
class GroupMember {
 public:
  enum class State { kJoins, kSyncs, kIsAssigned };

  /// The leader gives each member its part of the topic's partitions.
  GroupMember(std::string group, std::string topic, std::int32_t partitions)
      : group_(std::move(group)), topic_(std::move(topic)), partitions_(partitions) {}

  State state() const { return state_; }
  std::int32_t generation() const { return generation_; }
  const std::string& id() const { return id_; }

  PreparedRequest join();
  PreparedRequest heartbeat() const;
  /// Of one partition, or of the first few.
  PreparedRequest commit(std::int32_t first, std::int32_t count, std::int64_t offset) const;
  PreparedRequest leave() const;

  /// The answer to join() or to what this returned; true: `next` is to be sent.
  bool joined(ByteView answer, PreparedRequest& next);
  /// To a heartbeat; true: the member must join again.
  static bool must_join(ByteView answer);
  /// Checked to tell no error.
  static void committed(ByteView answer);

 private:
  bool take_join(ByteView answer, PreparedRequest& next);
  bool take_sync(ByteView answer, PreparedRequest& next);

  const std::string group_;
  const std::string topic_;
  const std::int32_t partitions_;
  State state_ = State::kJoins;
  std::string id_;
  std::int32_t generation_ = -1;
};

/// Looks for the coordinator, as every client does first: the broker makes its topic then. Returns when it serves the
/// group.
void find_coordinator(std::uint16_t port, const std::string& group);

}  // namespace braid::bench
