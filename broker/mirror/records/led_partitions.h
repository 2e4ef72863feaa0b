#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/client/topic_metadata.h"
#include "broker/mirror/runtime/mirror_context.h"

namespace braid::broker {

/// A mirrored partition that this broker leads, for one leader epoch.
struct LedPartition {
  protocol::Uuid topic_id = {};
  std::string topic = {};
  std::int32_t index = 0;
  storage::LeaderEpoch epoch = {};

  // A run lasts from resume() to pause(). Responses of an earlier run are dropped.
  std::uint64_t run = 0;
  std::int32_t source_broker = client::kNoLeader;  // while it is paused, too
  std::int32_t source_leader_epoch = -1;
  std::int64_t fetched_end = 0;  // the log end, once all responses so far are appended
  std::int32_t fetched_epoch = -1;
  std::int64_t skip_to = -1;  // as in CopyState
  int empty_fetches = 0;
  protocol::Instant paused_at = {};
  MirrorError error = {};

  // What the source has said.
  std::int64_t source_start = 0;
  std::int64_t source_start_max = -1;  // of all responses, even if it is beyond the copy
  std::int64_t source_end = -1;
  std::optional<protocol::Instant> confirmed_at = {};  // `source_end` was still the end then
  std::int64_t confirmed_at_ms = 0;
  std::int64_t last_transaction_producer = -1;  // of the last transactional batch that this leader has fetched
  std::int64_t last_transaction_at_ms = 0;

  // How far the local log follows it.
  std::int64_t trimmed_to = 0;
  std::int64_t committed_end = -1;
  std::int64_t complete_at_ms = 0;  // as in MirroredPartition, but current
  std::int64_t awaited_end = -1;    // once that is committed, the log is complete as of `awaited_at_ms`
  std::int64_t awaited_at_ms = 0;

  bool is_paused() const { return source_broker == client::kNoLeader; }
};

/// The table of those partitions. Lane only.
class LedPartitions {
 public:
  using Key = std::pair<protocol::Uuid, std::int32_t>;
  using Pointer = std::shared_ptr<LedPartition>;

  /// The context must outlive this object. `on_error` is called when a partition is paused by one.
  LedPartitions(const MirrorContext& context, std::function<void()> on_error)
      : context_(context), on_error_(std::move(on_error)) {}

  const std::map<Key, Pointer>& all() const { return all_; }
  /// Null if there is none.
  LedPartition* find(const Key& key) const;
  LedPartition& add(const Partition& partition);
  void erase(const Key& key);
  /// Changes whenever a partition is paused or resumed.
  std::uint64_t version() const { return version_; }

  /// Fetches from the end of the local log on.
  void resume(LedPartition& led, const Partition& partition, const client::PartitionMetadata& source);
  void pause(LedPartition& led);
  /// Pauses the partition. A final error also stops its topic for good.
  void fail(LedPartition& led, const MirrorError& error);

  /// The partition, if the mirror may append to it. Null otherwise.
  Partition* writable(const LedPartition& led) const;
  /// records_missing if the copy starts above the source. A mirror has no retention of its own, so that is a loss.
  MirrorError start_gap(const LedPartition& led) const;
  /// Updates `complete_at_ms`, and moves the log start to the source's.
  void follow_commits(LedPartition& led) const;
  /// Saves `complete_at_ms` of compacted partitions where the saved value is old.
  boost::asio::awaitable<void> save_progress();

 private:
  boost::asio::awaitable<void> stop_topic(protocol::Uuid id, MirrorError error);

  const MirrorContext& context_;
  const std::function<void()> on_error_;
  std::map<Key, Pointer> all_;
  std::set<protocol::Uuid> stopping_;
  std::uint64_t version_ = 0;
};

}  // namespace braid::broker
