#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/state.h"

namespace braid::broker {

// The records with which a history in etcd starts, or is completed after a restore. These are pure functions.

/// The metadata of a single broker, with that broker registered as the only replica of every partition.
std::vector<MetadataRecord> records_of_first_node(const MetadataState& single, const protocol::Uuid& store_id);

/// One broker's copy of the metadata, made safe for brokers whose copies are newer: epochs and producer ids are raised,
/// all brokers are fenced, and every partition elects the longest log of all its replicas.
std::vector<MetadataRecord> records_of_restore(const MetadataState& copy);

/// What a broker adds to a restored history so that none of the replicas in its `own` metadata is lost.
std::vector<MetadataRecord> records_keeping_replicas(const MetadataState& own, const MetadataState& restored);
/// A topic that cannot be added in this way, because the restored history has another topic of that name.
std::optional<std::string> find_topic_name_conflict(const MetadataImage& own, const MetadataImage& restored);

}  // namespace braid::broker
