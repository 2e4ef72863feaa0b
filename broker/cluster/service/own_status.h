#pragma once

#include <functional>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/image.h"

namespace braid::broker {

// What the metadata says, or should say, about this broker. These are pure functions.

/// The status with which a new process registers. It records whether the broker may have lost writes or its store.
BrokerStatus status_of_new_process(const ClusterImage& cluster, const BrokerRegistration& own,
                                   BrokerEpoch clean_shutdown_epoch);

/// Whether this broker is marked as stopping, and no partition waits for it any more.
bool has_handed_over(const MetadataImage& image);
/// Whether restart_stops_writes() holds for any partition.
bool is_needed_for_writes(const MetadataImage& image);
/// Whether this broker is in an ISR together with a broker that could take over.
bool shares_an_isr(const MetadataImage& image);
/// Whether it is the leader of such an ISR.
bool leads_a_shared_isr(const MetadataImage& image);
/// Whether can_go_on_without() holds for all its partitions.
bool is_dispensable(const MetadataImage& image);
/// Whether fencing this broker would only take partitions offline, because it leads some and shares no ISR.
bool is_irreplaceable(const MetadataImage& image);
/// Whether this broker is outside the ISR of a partition that has a writable leader. New and offline replicas do not
/// count, nor do those in a full data directory.
bool has_lagging_replica(const MetadataImage& image, const std::function<bool(const ReplicaKey&)>& is_full);

}  // namespace braid::broker
