#pragma once

#include <functional>
#include <span>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/records.h"

namespace braid::broker {

/// The records of one atomic change. Empty if nothing changes.
using MetadataDecision = std::vector<MetadataRecord>;
using DecideMetadata = std::function<MetadataDecision()>;

struct TopicChange {
  MetadataImage::TopicPointer before;  // null if the topic was created
  MetadataImage::TopicPointer after;   // null if it was deleted
};

/// One or more applied decisions. Valid during the listener's call.
struct MetadataChange {
  const MetadataImage& before;
  const MetadataImage& after;
  /// The topics that were created, deleted, grown or reconfigured. Local replicas that had to wait for log space are
  /// announced by a later change that lists their topic with `before == after`.
  std::span<const TopicChange> topics;
};

using MetadataListener = std::function<void(const MetadataChange&)>;

}  // namespace braid::broker
