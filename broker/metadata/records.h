#pragma once

#include <cstdint>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/messages/decoded.h"
#include "protocol/wire/writer.h"

namespace braid::broker {

/// What a record of the metadata log says; the number stands in its value. docs/internals/formats/metadata_log.md.
enum class MetadataType : std::int16_t {
  kCluster = 1,
  kTopic = 2,         // exists, with so many partitions: also when they become more
  kTopicRemoved = 3,  // and all that was said about it
  kConfig = 4,        // a value of a resource; null: none any more
  kProducerIds = 5,   // ids below were given out, or may have been
  kBroker = 6,        // a registration and its status
  kBrokerRemoved = 7,
  kController = 8,
  kReplicationDefaults = 9,
  kPartitions = 10,  // the assignment and leadership of some partitions of a topic
  kFeatureLevel = 11,
  kFeature = 13,  // the finalized level of one of Kafka's features
  kAcl = 16,
  kQuota = 17,
  kScramCredential = 18,
  kDelegationToken = 19,
  kMirror = 24,  // the state of a mirrored topic, and of some of its partitions
};

/// The value of one record: type, version, body.
using MetadataRecord = protocol::Bytes;

template <class Message>
MetadataRecord metadata_record(MetadataType type, const Message& message) {
  constexpr std::int16_t kVersion = 0;
  constexpr std::size_t kHeadBytes = 2 * sizeof(std::int16_t);
  MetadataRecord record(kHeadBytes + encoded_size(message, kVersion));
  protocol::Writer out(record);
  out.i16(static_cast<std::int16_t>(type));
  out.i16(kVersion);
  encode(message, kVersion, out);
  return record;
}

}  // namespace braid::broker
