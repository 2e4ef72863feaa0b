#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "broker/directories/testing/clients/history.h"
#include "broker/directories/testing/machine/simulated_broker.h"

namespace braid::broker {

/// Groups that commit offsets, and the offsets that they were promised. For deterministic threads only.
class SimulatedGroups {
 public:
  /// The references must outlive this object.
  SimulatedGroups(SimulatedBroker& broker, const History& history, const std::set<NamedPartition>& partitions)
      : broker_(broker), history_(history), partitions_(partitions) {}

  /// Commits a higher offset for every partition, and returns whether none was refused. One thread at a time.
  bool commit(const std::string& group, std::size_t metadata_bytes);
  /// Reports the acknowledged offsets that are gone. Returns false if a coordinator is not available.
  bool audit();

 private:
  struct Commit {
    std::int64_t offset = 0;
    protocol::Instant sent_at;
    std::int64_t timestamp_ms = 0;
  };

  bool find_coordinator(const std::string& group);

  SimulatedBroker& broker_;
  const History& history_;
  const std::set<NamedPartition>& partitions_;
  std::map<std::string, std::map<NamedPartition, Commit>> acknowledged_;  // by group
  std::int64_t last_offset_ = 0;
};

}  // namespace braid::broker
