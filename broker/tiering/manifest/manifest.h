#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/tiering/format/object_index.h"
#include "broker/tiering/manifest/object_keys.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

/// Names an object with records, or a page that lists older entries, and sums up what is in it.
struct ManifestEntry {
  storage::Offset begin = {};
  storage::Offset end = {};
  std::uint8_t level = 0;  // 0: an object with records; otherwise a page with entries of the next lower level
  UploadId upload = {};
  std::int64_t objects = 1;
  std::int64_t bytes = 0;  // of record batches
  std::int64_t timestamp_max = -1;
  std::int64_t age_from_ms = 0;   // `timestamp_max`, or the time of the upload if that is earlier or there is none
  std::uint32_t index_bytes = 0;  // these three are as in ObjectSummary, and 0 for a page
  std::uint32_t index_crc = 0;
  storage::LeaderEpoch last_epoch = {};

  /// Only for an object with records.
  ObjectSummary summary() const {
    return {begin, end, static_cast<std::uint64_t>(bytes), index_bytes, index_crc, timestamp_max, last_epoch};
  }
  ObjectName name() const {
    return {level == 0 ? ObjectName::Kind::kRecords : ObjectName::Kind::kPage, upload, begin, end, level};
  }
  bool operator==(const ManifestEntry&) const = default;
};

ManifestEntry entry_of_object(const ObjectSummary& summary, const UploadId& upload, std::int64_t now_ms);

/// The list of a partition's objects after one upload: docs/internals/formats/remote_manifest.md. A page has the same
/// format, and uses only `upload`, `start`, `end` and `entries`.
struct Manifest {
  UploadId upload = {};
  UploadId predecessor = {};
  storage::Offset start = {};  // entries may begin below it, and those in pages may also end below it
  storage::Offset end = {};
  storage::LeaderEpoch last_epoch{-1};
  RemoteTotals totals = {};
  std::vector<SpanningTransaction> spanning = {};
  /// They are in offset order and do not overlap. An entry begins where the previous one ends, unless records are lost.
  std::vector<ManifestEntry> entries = {};

  bool operator==(const Manifest&) const = default;
};

protocol::Bytes encode_manifest(const Manifest& manifest);
/// Returns nothing if the bytes are damaged or have an unknown version.
std::optional<Manifest> decode_manifest(protocol::ByteView bytes);

}  // namespace braid::broker
