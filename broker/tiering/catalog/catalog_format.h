#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/resource_key.h"
#include "protocol/base/bytes.h"
#include "protocol/base/uuid.h"

/// What a bucket holds besides records, so that topics can be restored: docs/internals/formats/remote_catalog.md. Each
/// decoder returns nothing if the bytes are damaged or have an unknown version.
namespace braid::broker {

/// A tiered topic, or a view of one.
struct SavedTopic {
  protocol::Uuid id = {};
  std::string name = {};
  protocol::Uuid generation = {};  // unset before the first upload, and for a view
  std::int32_t partition_count = 1;
  std::int16_t replication_factor = 1;
  OwnConfigs configs = {};
  std::vector<std::int32_t> uploaded_partitions = {};  // those that must have a manifest, in ascending order

  bool has_uploads(std::int32_t partition) const;
  /// Empty unless it is a view.
  std::string view_source() const;
  bool operator==(const SavedTopic&) const = default;
};

struct SavedTopics {
  std::string cluster_id = {};
  std::int64_t producer_id_floor = 0;
  OwnConfigs defaults = {};  // the brokers' values of the topic keys
  std::vector<SavedTopic> topics = {};
  std::int64_t revision = 0;  // see TieringImage::catalog_revision
  std::int64_t untiered_count = 0;
  std::vector<std::string> untiered = {};  // the names of the first of them

  /// Below feature level 5, a catalog has no revision, no untiered topics and no checkpoints.
  bool is_extended() const { return revision > 0; }

  bool operator==(const SavedTopics&) const = default;
};

protocol::Bytes encode_saved_topics(const SavedTopics& saved);
std::optional<SavedTopics> decode_saved_topics(protocol::ByteView bytes);

struct SavedOffset {
  protocol::Uuid topic = {};
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::string metadata = {};

  bool operator==(const SavedOffset&) const = default;
};

struct SavedGroup {
  std::string id = {};
  std::vector<SavedOffset> offsets = {};
  bool is_share = false;  // not encoded, because the section tells

  bool operator==(const SavedGroup&) const = default;
};

protocol::Bytes encode_saved_groups(const std::vector<SavedGroup>& groups);
std::optional<std::vector<SavedGroup>> decode_saved_groups(protocol::ByteView bytes);

/// The records [start, end) of a partition in the bucket.
struct SavedRange {
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::int64_t objects = 0;
  std::int64_t bytes = 0;
  std::int64_t timestamp_max = -1;

  bool operator==(const SavedRange&) const = default;
};

/// Names the source of a restored topic and the place of its copy.
struct SavedRestore {
  std::string source_cluster = {};
  protocol::Uuid source_topic = {};
  protocol::Uuid source_generation = {};
  std::string name = {};
  protocol::Uuid topic = {};
  protocol::Uuid generation = {};
  std::vector<SavedRange> partitions = {};  // empty until the copy is complete

  bool operator==(const SavedRestore&) const = default;
};

protocol::Bytes encode_saved_restore(const SavedRestore& restore);
std::optional<SavedRestore> decode_saved_restore(protocol::ByteView bytes);

}  // namespace braid::broker
