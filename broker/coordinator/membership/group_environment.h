#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "protocol/base/uuid.h"

namespace braid::broker {

/// A topic as a group sees it. The name is valid until the metadata changes.
struct SubscribableTopic {
  protocol::Uuid id;
  std::string_view name;
  std::int32_t partition_count = 0;
  bool is_mirrored = false;  // it, or the topic that it is a view of, is a mirror that has not been promoted
  /// It is mirrored, and all brokers know the tags that tell the mirror what clients did here.
  bool marks_local_changes = false;
};

/// A group's configuration, with the broker's values as defaults.
struct GroupTiming {
  std::chrono::milliseconds session_timeout{45'000};
  std::chrono::milliseconds heartbeat_interval{5'000};
  std::chrono::milliseconds assignment_interval{1'000};
};

/// The cluster metadata that groups depend on.
class GroupEnvironment {
 public:
  virtual ~GroupEnvironment() = default;

  virtual std::optional<SubscribableTopic> find_topic(std::string_view name) const = 0;
  virtual std::optional<SubscribableTopic> find_topic(const protocol::Uuid& id) const = 0;
  /// The group's own value of a key such as "share.delivery.count.limit", within this broker's bounds for it. Without
  /// one, the broker's value of "group." and the key, which must exist.
  virtual std::int64_t setting(std::string_view group_id, std::string_view key) const = 0;
  /// `protocol` is "consumer", "share" or "streams".
  virtual GroupTiming timing(std::string_view group_id, std::string_view protocol) const = 0;
  /// Not negative. It rises whenever topics, configurations or ACLs may have changed, and restarts with the process.
  virtual std::int64_t version() const = 0;
  /// False if no topic that `is_relevant` has been created, deleted or enlarged after the version `since`. It may be
  /// true without such a change, and is true for a negative version.
  virtual bool topics_may_have_changed(std::int64_t since,
                                       const std::function<bool(std::string_view)>& is_relevant) const = 0;
};

}  // namespace braid::broker
