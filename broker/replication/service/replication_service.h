#pragma once

#include <array>
#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/metadata/service/metadata_log.h"
#include "broker/metrics/replication_traffic.h"
#include "broker/partition/replication_hooks.h"
#include "broker/replication/machine/replicator.h"
#include "broker/replication/service/damage_watch.h"
#include "broker/replication/service/epoch_confirmations.h"
#include "broker/replication/service/full_replicas.h"
#include "broker/replication/service/high_watermark_file.h"
#include "broker/replication/service/log_copies.h"
#include "broker/replication/service/peer_streams.h"
#include "broker/replication/service/shard_logs.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/trigger.h"

namespace braid::broker {

/// Runs the Replicator of a cluster member on its stores, metadata and sockets. All events of one turn of the lane lead
/// to one flush, and so to one write for each peer. Used on the lane.
class ReplicationService final : private ReplicationHooks, private ReplicatorHost, private BrokerStatuses {
 public:
  /// Must precede MetadataLog::start(). The arguments must outlive this object, which must outlive the last job of the
  /// lane. `files` is the metadata store's directory, or null for a store in memory. `workers` may wait for its disk.
  ReplicationService(PartitionRegistry& registry, MetadataLog& metadata, Workers& workers, MappedReads& mapped_reads,
                     Peers& peers, BrokerId self, storage::FileSystem* files);

  DamageWatch& damage_watch() { return damage_watch_; }
  /// Once this process is registered with `epoch`, and before the listeners accept. PeerStreams explains the callbacks.
  void start(BrokerEpoch epoch, std::function<boost::asio::io_context&()> next_loop,
             std::function<void(BrokerId, BrokerEpoch)> on_peer_down);
  /// Before start(). The listener is called when the reachability of other brokers may have changed.
  void on_contacts(std::function<void(const PeerContacts&)> listener) { on_contacts_ = std::move(listener); }
  /// Before start().
  void on_clock(std::function<void(BrokerId, const StreamClock&)> listener) { on_clock_ = std::move(listener); }
  /// Sends it on every stream. Once started.
  void broadcast(const StreamClock& clock) { streams_->broadcast(clock); }
  /// With several data directories, call it periodically once started. The replicas in the `full` stores hand over,
  /// and stay out of the ISRs.
  void report_full(StoreMask full);
  /// Call it periodically once started. Nothing else shows that the lease may have expired.
  void report_membership();
  /// Call it periodically once started. See Replicator::report_stall().
  void report_stall(std::chrono::nanoseconds stall);
  /// As of the last flush.
  const ReplicatorHealth& health() const { return health_; }
  /// Saves the high watermarks, once the lane and the workers have stopped.
  void close();
  ReplicationTraffic traffic() const {
    return {logs_.received_bytes(), sent_bytes_,       logs_.reassigned_bytes(),
            sent_reassigned_bytes_, failed_proposals_, replicator_ ? replicator_->contacts().unreachable().size() : 0,
            health_.is_slow};
  }

 private:
  // ReplicationHooks
  void appended(Partition& partition, protocol::ByteView batch, const storage::Appended& where,
                const storage::BatchLoan* loan) override;
  void progressed(HostedStore& store) override;
  void start_moved(Partition& partition) override;
  void found_corrupt(const Partition& partition, storage::Offset offset) override;
  void opened(const Partition& partition) override;
  void removed(Partition& partition) override;
  bool is_behind() const override { return streams_ && streams_->has_paused_stream(); }
  boost::asio::awaitable<protocol::Result<void>> confirm_epoch(const Partition& partition,
                                                               protocol::Instant deadline) override;

  // ReplicatorHost and BrokerStatuses
  void send(BrokerId peer, const StreamMessage& message) override;
  std::size_t unsent_bytes(BrokerId peer) const override;
  void close(BrokerId peer, std::string_view reason) override { streams_->close(peer, reason); }
  ThrottledSides throttled(const ReplicaKey& key, BrokerId follower) const override;
  bool rewrites_records(const ReplicaKey& key) const override;
  bool hosts_coordinator(const ReplicaKey& key) const override;
  std::size_t activity_class(const ReplicaKey& key) const override;
  bool leads_partitions(BrokerId broker) const override;
  void probe_disk() override;
  void role_changed(const ReplicaKey& key, const ReplicaDuty& duty) override { logs_.replica(key).set_duty(duty); }
  void watermarks_changed(const ReplicaKey& key, const ReplicaWatermarks& watermarks) override;
  BrokerStatus status(BrokerId broker) const override;
  FeatureLevel feature_level() const override;

  void follow(const MetadataChange& change);
  void follow_brokers();
  void follow_topic(const TopicImage* before, const TopicImage& topic);
  void follow_partition(const TopicImage& topic, std::int32_t index);
  void ignore_log(const HostedStore& store);
  void repair(const ReplicaKey& key, storage::Offset offset);
  void flush_soon();
  void flush();
  void follow_health(const ReplicatorHealth& health);
  void amend_image();
  boost::asio::awaitable<void> commit_proposals();

  void load_watermarks();
  boost::asio::awaitable<std::vector<SavedHighWatermark>> take_watermarks();
  void save_watermarks(const std::vector<SavedHighWatermark>& all) const;
  boost::asio::awaitable<void> keep_saving_watermarks();

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  MetadataLog& metadata_;
  Workers& workers_;
  Peers& peers_;
  const BrokerId self_;
  storage::FileSystem* const files_;

  std::shared_ptr<const MetadataImage> image_;
  mutable std::map<BrokerId, bool> leads_partitions_;  // for `image_`, as far as it was needed
  MembershipReport membership_;
  ReplicatorHealth health_;
  ShardLogs logs_;
  LogCopies copies_;
  DamageWatch damage_watch_;
  FullReplicas full_replicas_{lane_, metadata_};
  EpochConfirmations confirmations_{lane_, metadata_};
  StoreMask full_stores_ = 0;
  std::optional<Replicator> replicator_;  // these two exist once started
  std::optional<PeerStreams> streams_;
  std::map<ReplicaKey, HostedReplica> replicas_;
  std::map<ReplicaKey, SavedHighWatermark> remembered_;  // during start()
  std::vector<ReplicaKey> opened_;                       // until follow(), in the same turn
  Timer timer_;
  Trigger save_soon_;
  std::optional<protocol::Instant> timer_due_;
  std::array<storage::Progress, kHostedStoresMax> reported_{};  // by store
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t sent_reassigned_bytes_ = 0;
  std::uint64_t failed_proposals_ = 0;
  std::function<void(const PeerContacts&)> on_contacts_;
  std::function<void(BrokerId, const StreamClock&)> on_clock_;
  std::uint64_t contacts_version_ = 0;
  bool flush_posted_ = false;
  bool committing_ = false;
  bool watermarks_unsaved_ = false;
  bool probe_requested_ = false;
};

}  // namespace braid::broker
