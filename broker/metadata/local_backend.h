#pragma once

#include <string>

#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/metadata_backend.h"

namespace braid::broker {

/// A single broker's back end: a decision is one batch of the local metadata partition. It is applied at once and
/// confirmed after the fsync, which it shares with the partitions that it creates. If the disk is full or hangs before
/// that fsync, the commit fails, and the decision stays applied and becomes durable when the disk recovers.
class LocalBackend final : public MetadataBackend {
 public:
  /// Both must outlive this object.
  LocalBackend(PartitionRegistry& registry, AppliedMetadata& applied) : registry_(registry), applied_(applied) {}

  boost::asio::awaitable<std::string> open(std::string cluster_id_if_new) override;
  boost::asio::awaitable<protocol::Result<void>> commit(DecideMetadata decide) override;

 private:
  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  AppliedMetadata& applied_;
  storage::LogPosition unconfirmed_end_{0};  // of the last decision whose commit failed after its append
};

}  // namespace braid::broker
