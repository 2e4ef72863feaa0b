#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/metadata_change.h"
#include "broker/metadata/metadata_partition.h"
#include "broker/metadata/state.h"
#include "broker/runtime/published.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class LocalReplicas;

/// The metadata that this broker has applied: its state, its published image, its records on the local disk and the
/// replicas that follow from it. A back end feeds it. Everything runs on the lane unless it says otherwise.
class AppliedMetadata {
 public:
  using Epochs = std::map<std::pair<protocol::Uuid, std::int32_t>, std::int32_t>;

  /// The registry must outlive this object.
  AppliedMetadata(PartitionRegistry& registry, const Config& broker);

  /// Precedes startup. The replicas must stay alive while the lane runs.
  void use_replicas(LocalReplicas& local) { replicas_ = &local; }
  /// The first step of startup: reads the local metadata partition.
  boost::asio::awaitable<protocol::Result<void>> load();
  /// The last step of startup. No replica is touched and no listener called before it. Returns a problem, or nothing.
  boost::asio::awaitable<std::string> open_replicas();

  /// Any thread.
  std::shared_ptr<const MetadataImage> image() const { return image_.load(); }
  const MetadataState& state() const { return tentative_ != nullptr ? *tentative_ : state_; }
  const MetadataState& empty_state() const { return empty_; }
  /// Empty unless the directory has joined a cluster.
  const std::optional<ClusterMembership>& membership() const { return membership_; }
  const MetadataPartition& stored() const { return partition_; }
  /// False while the back end fails to read or append, so that the metadata may be outdated and a commit would wait.
  bool backend_available() const { return backend_available_; }
  void set_backend_available(bool available) { backend_available_ = available; }
  /// While etcd has an alarm, what it means and what the operator should do. Otherwise empty.
  const std::string& etcd_alarm() const { return etcd_alarm_; }
  void set_etcd_alarm(std::string explanation) { etcd_alarm_ = std::move(explanation); }
  /// Whether this broker's lease may have expired, so that others may lead its partitions without its knowing.
  bool may_be_fenced(protocol::Instant now) const { return now >= lease_expiry_; }
  void set_lease_expiry(protocol::Instant earliest) { lease_expiry_ = earliest; }
  /// Whether another broker has newer metadata, in which this one is fenced or replaced. Any thread.
  bool is_outdated() const { return outdated_.load(); }
  void set_outdated(bool outdated) { outdated_.store(outdated); }
  /// While etcd is unreachable, the image with the new leaders that other brokers have reported, or null. Any thread.
  std::shared_ptr<const MetadataImage> amended_image() const;
  void set_amended_image(std::optional<MetadataImage> amended);
  /// Whether a broker is about to be fenced, because no other one hears it.
  bool is_presumed_dead(BrokerId broker) const { return has_broker(presumed_dead_, broker); }
  void set_presumed_dead(BrokerIds brokers) { presumed_dead_ = std::move(brokers); }
  LocalReplicas& replicas() { return *replicas_; }
  void listen(MetadataListener listener) { listeners_.push_back(std::move(listener)); }

  /// As in PartitionRegistry. Any thread.
  std::shared_ptr<const PartitionRegistry::Keys> offline_replicas() const { return registry_.offline(); }
  /// The leader epochs above 0 that replicas had when they were opened. Any thread.
  std::shared_ptr<const Epochs> opening_epochs() const { return epochs_.load(); }
  void note_opening_epochs(std::span<Partition* const> opened);
  /// Tells the listeners of replicas of these topics that were opened after the change that assigned them.
  void announce_late_replicas(const std::set<protocol::Uuid>& ids);

  /// On a single broker: appends a decision as one batch and applies it. Fails like HostedStore::reserve(), and with
  /// not_yet during a compaction.
  protocol::Result<storage::LogPosition> append(const MetadataDecision& decision);

  /// Passes a changed default on to the topics that append() left outdated, and lets the lane's other work run in
  /// between. The listeners see each step as a change.
  boost::asio::awaitable<void> update_outdated_topics();

  /// In a cluster: runs `decide` with `tentative` as the state, and replays its records into `tentative`.
  MetadataDecision decide_on(MetadataState& tentative, const DecideMetadata& decide);
  /// In a cluster: fsyncs committed records together with `member`, and only then applies them, so the directory never
  /// holds data that its recorded position does not explain. One call at a time. Nothing is applied on an error.
  boost::asio::awaitable<protocol::Result<void>> copy(std::vector<MetadataRecord> records, MetadataExtent extent,
                                                      ClusterMembership member);

  /// Passes the records of the current state to `use`. If they are many, both run on another thread.
  boost::asio::awaitable<void> with_snapshot(std::function<void(std::vector<MetadataRecord>)> use);

  /// See MetadataLog::renew().
  bool renew();

 private:
  void publish(MetadataExtent extent);
  boost::asio::awaitable<void> compact();

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  const MetadataState empty_;
  MetadataState state_;
  const MetadataState* tentative_ = nullptr;  // during decide_on()
  Published<MetadataImage> image_;
  Published<std::optional<MetadataImage>> amended_{std::make_shared<const std::optional<MetadataImage>>()};
  BrokerIds presumed_dead_;
  std::optional<ClusterMembership> membership_;
  MetadataPartition partition_;
  LocalReplicas* replicas_ = nullptr;
  Published<Epochs> epochs_{std::make_shared<const Epochs>()};
  std::vector<MetadataListener> listeners_;
  std::string etcd_alarm_;
  protocol::Instant lease_expiry_ = protocol::Instant::max();  // a single broker has no lease
  std::atomic<bool> outdated_{false};
  bool started_ = false;
  bool copying_ = false;
  bool compacting_ = false;  // changes wait, because the snapshot would undo them
  bool backend_available_ = true;
};

}  // namespace braid::broker
