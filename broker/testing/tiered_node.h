#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/testing/memory_object_store.h"
#include "broker/testing/memory_volumes.h"
#include "broker/testing/test_requests.h"
#include "broker/tiering/manifest/manifest.h"

namespace braid::broker {

/// A TestNode with tiered storage in a MemoryBucket, whose uploads and retention run every few milliseconds.
class TieredNode {
 public:
  explicit TieredNode(const TestNode::Settings& settings = {});

  TestNode& node() { return *node_; }
  MemoryBucket& bucket() { return *bucket_; }
  MemoryVolumes& volumes() { return volumes_; }
  /// Stops the node without a clean shutdown, and starts it on the same directories, with another bucket if one is
  /// given.
  void restart(std::shared_ptr<MemoryBucket> other = nullptr);
  /// Takes a snapshot of the directory /a while the node runs. It replaces the earlier one.
  void back_up();
  storage::MemoryFileSystem& backup_disk() { return volumes_.shard(backup_); }
  /// Stops the node, and starts it on that snapshot, which must be of its first run.
  void restart_on_backup();

  /// A tiered topic that is uploaded at once and never expires, unless `configs` say otherwise.
  void create(const TestNode::Settings& configs = {}, const std::string& topic = "t", std::int32_t partitions = 1);
  ApiError alter(const TestNode::Settings& configs, const std::string& topic = "t");
  /// Appends batches of one record. Its value begins with its offset, and is padded to `value_bytes`.
  void append(int count, std::size_t value_bytes = 1000, const std::string& topic = "t", std::int32_t index = 0);
  void commit(const std::vector<MetadataRecord>& records);

  Partition& partition(const std::string& topic = "t", std::int32_t index = 0);
  /// The default state if nothing is committed.
  RemotePartition remote(const std::string& topic = "t", std::int32_t index = 0);
  std::string folder(const std::string& topic = "t", std::int32_t index = 0);
  /// The objects that the committed manifest lists from the log start on. It makes requests to the bucket.
  std::vector<ManifestEntry> objects(const std::string& topic = "t", std::int32_t index = 0);

  /// Runs the node until the condition holds. Returns false if that takes a minute.
  [[nodiscard]] bool eventually(const std::function<bool()>& condition);
  /// Runs it until the whole log is committed to the bucket.
  [[nodiscard]] bool uploads_all(const std::string& topic = "t", std::int32_t index = 0);
  /// Runs it until the only catalog of topics in the bucket has all tiered topics and views as they are now.
  [[nodiscard]] bool saves_topics();
  /// Runs it for two rounds of its first cleaner, and many of the tiering service.
  void idle();

 private:
  TestNode::Settings settings_;
  MemoryVolumes volumes_;
  std::string backup_ = "/backup";
  std::shared_ptr<MemoryBucket> bucket_ = std::make_shared<MemoryBucket>();
  std::optional<TestNode> node_;
};

}  // namespace braid::broker
