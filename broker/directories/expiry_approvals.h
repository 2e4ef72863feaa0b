#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include "protocol/base/clock.h"
#include "storage/log_store.h"

namespace braid::broker {

/// Local retention of a tiered partition deletes records only just after their remote copies were read. The cleaner
/// requests a deletion here, the tiering service approves it, and the next deletion uses the approval up. Lane only.
class ExpiryApprovals {
 public:
  using Key = std::pair<storage::TopicId, std::int32_t>;
  /// An approval that the cleaner has not used within this time is no longer current evidence.
  static constexpr std::chrono::minutes kLifetime{2};

  /// Whether the records below `end` may be deleted now. If not, this requests it, about once per `interval`.
  bool admit(const Key& key, storage::Offset end, protocol::Instant now, std::chrono::milliseconds interval);
  void approve(const Key& key, storage::Offset end, protocol::Instant now);
  /// Forgets old approvals and requests.
  void expire(protocol::Instant now, std::chrono::milliseconds interval);

  /// 0 if no request waits.
  storage::Offset requested_end(const Key& key) const;
  std::optional<storage::Offset> approved_end(const Key& key) const;
  bool has_approvals() const { return !approvals_.empty(); }

 private:
  struct Entry {
    storage::Offset end;
    protocol::Instant at;

    std::chrono::milliseconds age(protocol::Instant now) const {
      return std::chrono::duration_cast<std::chrono::milliseconds>(now - at);
    }
  };

  std::map<Key, Entry> requests_;
  std::map<Key, Entry> approvals_;
};

}  // namespace braid::broker
