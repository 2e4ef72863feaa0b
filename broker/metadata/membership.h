#pragma once

#include <cstdint>

#include "protocol/base/uuid.h"

namespace braid::broker {

/// A point in a cluster's metadata history.
struct HistoryPosition {
  std::int64_t generation = 0;  // the number of restores
  std::int64_t index = 0;       // of the last entry
  std::uint64_t hash = 0;       // covers that entry and all earlier ones

  bool operator==(const HistoryPosition&) const = default;
};

/// What the data directory of a cluster member records beside its copy of the metadata.
struct ClusterMembership {
  std::int32_t node_id = 0;
  protocol::Uuid store_id = {};  // chosen when the directory joins, so an emptied directory has a new one
  HistoryPosition position = {};
  std::int64_t previous_broker_epoch = 0;  // this broker's registered epoch when the latest process started
};

}  // namespace braid::broker
