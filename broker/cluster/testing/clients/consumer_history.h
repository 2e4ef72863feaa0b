#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/cluster/testing/clients/coordinator_client.h"

namespace braid::broker {

/// What the consumers of a simulated cluster have read, committed and copied. It outlives their processes.
class ConsumerHistory {
 public:
  using ServedTopic = std::map<std::int32_t, ServedPartition>;

  void committed(const std::string& group, const NamedPartition& partition, std::int64_t offset);
  /// Fetches the group's offset, and reports it if it is below one that was acknowledged before.
  std::int64_t fetch_checked_offset(CoordinatorClient& group, const NamedPartition& partition);

  /// A read_committed consumer has received these batches.
  void received(const NamedPartition& partition, const ServedPartition& batches);
  /// Reports what was received, but is not a committed batch of the partition now.
  void audit_reads(const NamedPartition& partition, const ServedPartition& served) const;

  /// The batch with this serial number is a copy of the record at that place.
  void copied(std::uint64_t serial, const NamedPartition& source, std::int64_t offset);
  /// Each record of the source below `end` must have exactly one committed copy, and the later ones none.
  void audit_copies(const NamedPartition& source, std::int64_t end, const ServedTopic& copies) const;

 private:
  std::map<std::pair<std::string, NamedPartition>, std::int64_t> committed_offsets_;
  std::map<NamedPartition, std::map<std::int64_t, std::uint64_t>> received_serials_;  // by offset
  std::map<NamedPartition, std::map<std::uint64_t, std::int64_t>> source_offsets_;    // by the copy's serial number
};

}  // namespace braid::broker
