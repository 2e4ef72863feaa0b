#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/records.h"
#include "broker/partition/mirror_state.h"
#include "protocol/wire/reader.h"

/// The metadata of mirrored topics, and what clients may not do with them: docs/guides/migrating.md.
namespace braid::broker {

/// Appends the records that give a topic the fields of `state`. Partitions that `state` lacks stay as they are.
void append_mirror_records(const protocol::Uuid& topic, const MirrorState& state, std::vector<MetadataRecord>& records);

/// A copy of `state` from which to make a change.
MirrorState without_partitions(const MirrorState& state);

/// Returns the topic as the body of a kMirror record changes it, or nothing if the topic was deleted.
protocol::Result<std::optional<TopicImage>> replay_mirror(protocol::Reader& in, const MetadataImage& image);

/// `settings` for a topic with this state, which may be null. Until promotion the source decides what is retained.
std::shared_ptr<const TopicSettings> with_mirror_state(std::shared_ptr<const TopicSettings> settings,
                                                       std::shared_ptr<const MirrorState> state);

/// Whether the topic is mirrored and not promoted yet.
inline bool is_read_only_mirror(const TopicImage& topic) {
  return topic.settings->mirror != nullptr && topic.settings->mirror->is_read_only();
}
/// The error message for a client that tries to change such a topic.
std::string read_only_mirror_message(std::string_view topic);

/// Whether a mirrored topic always has the source's value for this key. Braid's own keys, and those that concern the
/// brokers of one cluster, can be set locally.
bool follows_source(std::string_view key);

/// Why a topic cannot be given this configuration. None if it can.
std::optional<std::string> mirror_config_error(const TopicImage& topic, const OwnConfigs& configs);

}  // namespace braid::broker
