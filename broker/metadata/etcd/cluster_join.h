#pragma once

#include <optional>
#include <string>

#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/etcd/etcd_history.h"

namespace braid::broker {

/// Startup in a cluster: checks that the data directory fits the history in etcd, and copies that history. The first
/// broker starts the history. A directory that does not fit is refused and left as it is.
class ClusterJoin {
 public:
  /// Why the broker must not start, or an empty text once it has joined. After an error, try again.
  using Verdict = EtcdHistory::Task<std::string>;

  /// The references must outlive this object, and the local metadata must be loaded.
  ClusterJoin(AppliedMetadata& applied, EtcdHistory& history, std::string cluster_id_if_new);

  Verdict attempt();

 private:
  std::string check_identity(const std::optional<HistoryHead>& head) const;
  Verdict check_history(const HistoryHead& head);
  EtcdHistory::Task<void> start_history();
  Verdict copy_history(const HistoryHead& head);
  EtcdHistory::Task<void> keep_replicas(const HistoryHead& head, EtcdHistory::Records records);
  bool is_outdated_copy(std::int64_t registered_epoch) const;
  HistoryPosition first_position() const;

  AppliedMetadata& applied_;
  EtcdHistory& history_;
  const std::string cluster_id_if_new_;
  const bool was_single_;
  ClusterMembership member_;
};

}  // namespace braid::broker
