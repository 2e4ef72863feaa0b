#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/metadata/membership.h"
#include "broker/metadata/state.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {

/// A record of the local metadata partition. See docs/internals/formats/metadata_log.md.
struct StoredMetadataRecord {
  std::string_view key;  // a constant; empty on a single broker
  protocol::Bytes value;
};

enum class MetadataExtent { kUpdate, kSnapshot };

/// The stored form of records. A cluster member's are framed, so that they are atomic even across several batches.
std::vector<StoredMetadataRecord> frame_metadata(std::vector<MetadataRecord> records, MetadataExtent extent,
                                                 const std::optional<ClusterMembership>& membership);

/// Rebuilds the metadata from the batches of the local metadata partition. An unfinished frame is ignored.
class StoredMetadata {
 public:
  explicit StoredMetadata(const MetadataState& empty) : empty_(empty), state_(empty) {}

  /// Fails like MetadataState::replay().
  protocol::Result<void> replay(const protocol::RecordBatch& batch);

  MetadataState state() const;
  /// Empty unless the directory has joined a cluster.
  const std::optional<ClusterMembership>& membership() const { return membership_; }

 private:
  protocol::Result<void> replay_record(std::string_view key, protocol::ByteView value);
  protocol::Result<void> finish_frame(protocol::ByteView value);

  MetadataState empty_;
  MetadataState state_;
  std::optional<ClusterMembership> membership_;
  std::vector<MetadataRecord> frame_;
  bool frame_is_snapshot_ = false;
};

}  // namespace braid::broker
