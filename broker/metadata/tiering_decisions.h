#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "broker/metadata/tiering_records.h"

namespace braid::broker {

/// Collects the changes that one decision makes to the metadata of tiered storage. The image must outlive it.
class TieringDecision {
 public:
  TieringDecision(const MetadataImage& image, std::int64_t now_ms)
      : image_(image), now_ms_(now_ms), change_{image.tiering->store} {}

  /// The topic, if it is tiered and this broker leads the partition in this epoch.
  const TopicImage* find_led(const protocol::Uuid& topic, std::int32_t index, storage::LeaderEpoch epoch) const;
  /// The state of a partition, with the changes of this decision.
  RemotePartition state(const TopicImage& topic, std::int32_t index) const;
  /// Both give the topic a generation if it has none.
  void set_state(const TopicImage& topic, RemotePartition state);
  void begin_generation(const TopicImage& topic);
  /// About the size of the generations and partition states so far.
  std::size_t bytes() const { return bytes_; }

  /// Makes `writer` this broker's, retires its earlier ones, and gives the store an id if it has none.
  void register_writer(WriterId writer);
  /// The writer has stored the marker for this id.
  void mark_store(const protocol::Uuid& id, WriterId writer);
  /// Schedules the deletion of the marker, if no topic needs the store any more.
  void release_store();
  /// Returns the new revision.
  std::int64_t raise_catalog_revision();
  /// Records the writers of those manifests that are still suspect. They were found in this generation and partition.
  void confirm_suspects(const EndedGeneration& where, std::int32_t index, std::span<const UploadId> suspects);
  /// The same for files that belong to no partition, and for the results of accuse_writer().
  void confirm_suspects(std::span<const UploadId> suspects, const UploadId& committed = {});
  /// Objects may have been written to this generation after it was deleted.
  void purge_again(const EndedGeneration& generation);
  void purged(const EndedGeneration& generation);

  std::vector<MetadataRecord> records() const;

 private:
  const RemoteTopic* find_live(const EndedGeneration& generation) const;

  const MetadataImage& image_;
  const std::int64_t now_ms_;
  RemoteStoreChange change_;
  std::map<protocol::Uuid, std::map<std::int32_t, RemotePartition>> topics_;
  std::size_t bytes_ = 0;
};

/// After `braid restore-metadata`: the records that add back what this broker knows of a topic's remote log, and of the
/// store, if the restored metadata is older. They follow the records that add back the topic itself.
void append_lost_remote_state(const TopicImage& own, const MetadataImage& restored,
                              std::vector<MetadataRecord>& records);
void append_lost_store_state(const MetadataImage& own, const MetadataImage& restored,
                             std::vector<MetadataRecord>& records);

}  // namespace braid::broker
