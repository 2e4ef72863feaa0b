#pragma once

#include "broker/metadata/etcd/etcd_client.h"
#include "broker/metadata/etcd/history_format.h"
#include "broker/metadata/state.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// Replaces a lost or outdated history in etcd by a stopped broker's `copy`, which ends at `position`. Returns the new
/// head, or why it refused. The arguments must outlive the call.
boost::asio::awaitable<Outcome<HistoryHead>> restore_history(EtcdClient& etcd, const ClusterSettings& settings,
                                                             const MetadataState& copy, HistoryPosition position);

}  // namespace braid::broker
