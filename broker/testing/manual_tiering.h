#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/testing/tiered_node.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {

/// The topic "t", whose records a test moves to the bucket itself, so that it decides every boundary. The tiering
/// service does not know the topic, and the read path sees no difference.
class ManualTiering {
 public:
  struct Upload {
    std::int64_t end = -1;  // -1: the last stable offset
    std::uint64_t object_bytes = UINT64_MAX;
    std::size_t block_bytes = 1;
    std::int32_t partition = 0;
    std::function<bool(const protocol::RecordBatch&)> is_compacted = {};  // such batches are left out
  };
  struct Position {
    std::int64_t offset = 0;
    std::int32_t partition = 0;
    std::int32_t bytes_max = 1 << 20;
    std::int32_t last_fetched_epoch = -1;
  };
  struct Fetch {
    std::vector<Position> positions;
    bool read_committed = false;
    std::int32_t wait_ms = 0;
    std::int32_t bytes_max = 1 << 24;
    std::string topic = "t";
  };
  struct Fetched {
    protocol::ErrorCode error = protocol::ErrorCode::kNone;
    std::int64_t log_start = -1;
    std::int64_t diverges_at = -1;
    std::size_t bytes = 0;
    std::int64_t next = -1;                  // after the last batch
    std::vector<std::int64_t> offsets = {};  // of the records that a consumer takes from it
  };
  using Response = std::map<std::int32_t, Fetched>;

  /// A fetch waits a minute for remote records, unless `settings` say otherwise.
  explicit ManualTiering(TestNode::Settings settings = {}, std::int32_t partitions = 1);

  TestNode& node() { return tiered_.node(); }
  MemoryBucket& bucket() { return tiered_.bucket(); }
  Partition& partition(std::int32_t index = 0) { return tiered_.partition("t", index); }
  /// Runs the node until the condition holds. Returns false if that takes a minute.
  [[nodiscard]] bool eventually(const std::function<bool()>& condition) { return tiered_.eventually(condition); }

  /// Appends a batch with a record for each timestamp. The records' header "tag" is "even" or "odd", as their offset.
  void append(const std::vector<std::int64_t>& timestamps, std::int64_t producer = -1, std::int32_t index = 0,
              std::size_t value_bytes = 100);
  void end_transaction(std::int64_t producer, bool commits);
  void begin_epoch(std::int32_t epoch);

  /// Uploads and commits, and deletes the previous manifest.
  void upload(const Upload& upload);
  /// Moves the local start. Until the node runs, the trim is decided but not durable.
  void begin_trim(std::int64_t offset, std::int32_t index = 0);
  void trim(std::int64_t offset, std::int32_t index = 0);
  /// Uploads all stable records of the partition, and drops them locally.
  void move_all(const Upload& upload);
  /// Commits a log start, and deletes the objects below it.
  void expire(std::int64_t start);
  /// The keys of the partition's objects with records, in offset order.
  std::vector<std::string> object_keys(std::int32_t index = 0);

  void send(const Fetch& fetch);
  /// The response to the oldest fetch that was sent.
  Response receive();
  Response fetch(const Fetch& fetch);
  /// The offsets that a consumer of partition 0 takes from `from` up to the end that it may see.
  std::vector<std::int64_t> consume(std::int64_t from, bool read_committed = false, const std::string& topic = "t");

 private:
  struct Remote {
    Manifest manifest;
    std::vector<ManifestEntry> objects;
  };

  void append_batch(Partition& to, const protocol::Bytes& batch);
  std::string folder(std::int32_t index) const;
  void commit(std::int32_t index, const Manifest& manifest);

  TieredNode tiered_;
  MemoryObjectStore store_;
  std::map<std::int32_t, Remote> remote_;
  std::vector<Fetch> sent_;
};

}  // namespace braid::broker
