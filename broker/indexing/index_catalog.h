#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/metadata_change.h"
#include "broker/partition/partition_registry.h"
#include "storage/index/index_checkpoint.h"
#include "storage/index/key_deadlines.h"
#include "storage/index/queue_tags.h"

namespace braid::broker {

/// Which partitions are indexed, and how far. It follows topic configurations, log starts and truncations, and does no
/// I/O. Only the *marked* entries need a look: an entry is marked when it or its partition changes. Belongs to the
/// lane.
class IndexCatalog {
 public:
  using Ids = std::set<storage::IndexedId>;
  /// The latest state of each partition that has changed. It is null if the partition is no longer indexed.
  using Changes = std::map<storage::IndexedId, std::shared_ptr<const storage::IndexedPartition>>;

  struct Entry final : Follower {
    Entry(Ids& marks, const storage::IndexedId& own_id, std::shared_ptr<const storage::IndexedPartition> initial)
        : marked(marks), id(own_id), state(std::move(initial)) {}

    void mark() {
      if (!std::exchange(is_marked, true)) marked.insert(id);
    }
    void partition_changed(std::size_t /*bytes*/) override { mark(); }
    void partition_removed() override { mark(); }

    Ids& marked;
    const storage::IndexedId id;
    bool is_marked = false;
    std::shared_ptr<const storage::IndexedPartition> state;  // replaced, never changed: readers share it
    std::vector<storage::Offset> suspects = {};              // pages of tag hashes to verify
    bool queues_corrupt = false;
    bool outdated = true;  // the configuration may have changed
    protocol::Instant retry_at = {};
    std::uint32_t generation = 0;            // of the last compaction whose losses have been noted
    storage::OffsetSpan replaced_keys = {};  // remain to be indexed again, for the replacement of an IndexFile
  };

  /// The registry and `tags`, which may be null, must outlive this object.
  IndexCatalog(PartitionRegistry& registry, storage::QueueTags* tags, const storage::IndexCheckpoint& checkpoint);

  std::map<storage::IndexedId, Entry>& entries() { return entries_; }
  /// Null unless the partition has indexes that agree with its log.
  Entry* find(const Partition& partition);

  /// Adds and removes entries. Except in the first call, it visits only the changed topics that an index may concern.
  /// Returns how many it has visited.
  std::size_t configure(std::shared_ptr<const MetadataImage> image);
  /// Adapts the entry to its partition, which it returns. Null while that is being created or deleted.
  const Partition* refresh(const storage::IndexedId& id, Entry& entry);

  const Ids& marked() const { return marked_; }
  /// Marks the entries of replicas that this broker may just have opened.
  void mark_replicas(const TopicChange& topic);
  /// Marks the next kIndexRechecksPerPause entries, in turn. Call it once in each kIndexIdlePause.
  void mark_next_entries();
  /// Unmarks a refreshed entry, unless it has work left. `partition` is the result of refresh().
  void unmark_if_done(Entry& entry, const Partition* partition);

  void update(Entry& entry, storage::IndexedPartition state);
  /// Makes all keys be indexed again.
  void forget_keys();

  /// The indexed records that have stopped being served since the last call.
  storage::KeyLosses take_losses() { return std::exchange(losses_, {}); }
  /// How long an IndexFile may be written to, so that retention empties it before it has to be replaced.
  std::int64_t file_span_ms() const { return file_spans_ms_.empty() ? INT64_MAX : *file_spans_ms_.begin(); }
  /// The latest deadline that a loss could get now. A later one was set while the clock was ahead.
  std::int64_t deadline_ms_max() const { return deadline_ms(erasure_ms_max_); }

  /// Whether there is a change since the last checkpoint_stored().
  bool changed() const { return changed_; }
  void mark_changed() { changed_ = true; }
  const Changes& changes() const { return changes_; }
  std::int64_t last_queue_id() const { return last_queue_id_; }
  void checkpoint_stored();
  /// The number of offsets that are not indexed yet.
  std::size_t backlog() const;

 private:
  struct Wanted {
    std::int32_t partition_count = 0;
    bool keys = false;
    std::int64_t erasure_ms = 0;
    std::int64_t file_span_ms = INT64_MAX;
    std::string tag_header;
    std::set<std::int64_t> queue_hashes;
    bool operator==(const Wanted&) const = default;
  };

  /// Nothing if the topic has no index, or does not exist.
  std::optional<Wanted> wanted_by(const TopicImage* topic) const;
  void configure_topic(const storage::TopicId& topic);
  void remove_entries(const storage::TopicId& topic, std::int64_t erasure_ms);
  void apply(const Wanted& wanted, storage::IndexedPartition& state);
  std::int64_t deadline_ms(std::int64_t erasure_ms) const;
  /// Records below `end` are no longer served. Without `end`, all of the partition's entries are obsolete.
  void note_loss(const storage::IndexedId& id, Entry& entry, std::int64_t erasure_ms,
                 storage::Offset end = storage::Offset{INT64_MAX});

  PartitionRegistry& registry_;
  storage::QueueTags* const tags_;
  std::shared_ptr<const MetadataImage> image_;
  std::map<storage::TopicId, Wanted> wanted_;
  Ids marked_;
  storage::IndexedId last_rechecked_;
  Changes changes_;
  std::map<storage::IndexedId, Entry> entries_;
  std::int64_t last_queue_id_;
  storage::KeyLosses losses_;
  std::multiset<std::int64_t> file_spans_ms_;  // of wanted_
  std::int64_t erasure_ms_max_ = 0;            // of all topics whose keys have been indexed since the start
  bool changed_ = false;
};

/// Whether records that `state` covers were removed from the end of the partition.
bool is_truncated(const Partition& partition, const storage::IndexedPartition& state);

}  // namespace braid::broker
