#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/partition/remote/remote_state.h"
#include "broker/runtime/shared_index.h"

/// Detects another cluster that writes under this cluster's keys, as one does that runs on a copied data directory.
namespace braid::broker {

struct RemoteWriter {
  enum class Trust : std::int8_t {
    kOwn = 0,
    kForeign = 1,  // it has written what this cluster cannot explain; uploads and deletions stop
    kAdopted = 2,  // an operator has declared that what it left may be deleted
  };

  WriterId id = 0;
  std::int32_t broker = -1;
  std::int64_t started_ms = 0;
  std::int64_t retired_ms = INT64_MAX;  // when the next process of the same broker registered
  Trust trust = Trust::kOwn;

  bool operator==(const RemoteWriter&) const = default;
};

struct RemoteWritersById {
  using Key = WriterId;
  static Key key(const RemoteWriter& writer) { return writer.id; }
  static bool less(Key a, Key b) { return a < b; }
};
using RemoteWriters = SharedIndex<RemoteWriter, RemoteWritersById>;

/// The manifests that this cluster cannot have written: their writer is unknown, or they are more than
/// one step ahead of the committed manifest. Outdated metadata finds too many, so the latest has to confirm them.
std::vector<UploadId> find_suspects(std::span<const UploadId> manifests, const UploadId& committed,
                                    const RemoteWriters& writers);
/// The suspects to report if the content of an upload shows that it is another cluster's. They are confirmed whatever
/// is committed. There are none if the writer has been adopted.
std::vector<UploadId> accuse_writer(UploadId upload, const RemoteWriters& writers);

}  // namespace braid::broker
