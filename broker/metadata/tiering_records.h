#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/records.h"
#include "broker/partition/remote/writers.h"
#include "protocol/wire/reader.h"

/// The metadata of tiered storage: docs/internals/decisions/tiered_storage.md.
namespace braid::broker {

/// A generation whose objects are still to be deleted. That of the store's own marker has no topic id.
struct EndedGeneration {
  protocol::Uuid topic = {};
  protocol::Uuid generation = {};
  std::int64_t sequence_max = 0;  // of its committed manifests
};

struct EndedGenerationsById {
  using Key = protocol::Uuid;
  static Key key(const EndedGeneration& ended) { return ended.generation; }
  static bool less(const Key& a, const Key& b) { return a < b; }
};

/// How brokers recognize the cluster's object store: it holds a marker with this id, from this writer.
struct StoreIdentity {
  protocol::Uuid id = {};  // unset while no topic has or had remote records
  WriterId marked_by = 0;  // 0 until the marker is stored

  bool operator==(const StoreIdentity&) const = default;
};

/// What the metadata says about the object store as a whole. Immutable once shared.
struct TieringImage {
  StoreIdentity store = {};
  RemoteWriters writers = {};
  std::size_t foreign_writers = 0;  // while there is one, nothing is uploaded or deleted
  SharedIndex<EndedGeneration, EndedGenerationsById> ended = {};
  /// Rises before changed topics are saved in the catalog, which then has this number. Nothing else raises it, so a
  /// catalog with a higher number shows that the metadata was rolled back.
  std::int64_t catalog_revision = 0;
};

/// A change of the TieringImage. The identity is always replaced, and the lists name only what changes.
struct RemoteStoreChange {
  StoreIdentity store = {};
  std::vector<RemoteWriter> writers = {};
  std::vector<EndedGeneration> ended = {};
  std::vector<EndedGeneration> purged = {};
  std::int64_t catalog_revision = 0;  // 0 if it does not change
};

void append_store_records(const RemoteStoreChange& change, std::vector<MetadataRecord>& records);
/// Appends the records that give a tiered topic this generation and these states. Its other partitions stay as they
/// are, unless the generation is new: that ends the earlier one.
void append_remote_records(const protocol::Uuid& topic, const protocol::Uuid& generation, std::int64_t started_ms,
                           std::span<const RemotePartition> states, std::vector<MetadataRecord>& records);
/// About how much a state adds to a record.
std::size_t recorded_bytes(const RemotePartition& state);
/// All records of tiered storage, for a snapshot. They follow those of the topics.
void append_tiering_records(const MetadataImage& image, std::vector<MetadataRecord>& records);

/// Returns the topic as the body of a kRemoteTopic record changes it, or nothing if it is not tiered.
protocol::Result<std::optional<TopicImage>> replay_remote_topic(protocol::Reader& in, const MetadataImage& image,
                                                                std::string_view cluster_id);
protocol::Result<std::shared_ptr<const TieringImage>> replay_remote_store(protocol::Reader& in,
                                                                          const TieringImage& before);

/// `settings` for a topic with this state, which may be null. A topic that is not tiered has none.
std::shared_ptr<const TopicSettings> with_remote_state(std::shared_ptr<const TopicSettings> settings,
                                                       std::shared_ptr<const RemoteTopic> state);
/// The topic's generation ends, because the topic is deleted or tiering is switched off.
std::shared_ptr<const TieringImage> with_ended_generation(const TieringImage& before, const TopicImage& topic);

/// The committed state of a partition of a tiered topic. It is the default one if there is none.
RemotePartition remote_state_of(const TopicImage& topic, std::int32_t index);

}  // namespace braid::broker
