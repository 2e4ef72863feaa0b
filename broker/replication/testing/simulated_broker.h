#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replication/machine/replicator.h"
#include "broker/replication/testing/simulated_disk.h"
#include "broker/replication/testing/simulated_files.h"
#include "broker/replication/testing/simulated_world.h"

namespace braid::broker {

/// The real Replicator with a simulated disk, network, metadata watch, clients and cleaner.
class SimulatedBroker final : ReplicaLogs, ReplicatorHost, BrokerStatuses, SimulatedFiles::Owner {
 public:
  enum class Exit : std::uint8_t { kClean, kKill, kPowerLoss, kDiskLoss, kRestore };
  /// Each activity is suspended until the given time.
  struct Stalls {
    protocol::Instant process;
    protocol::Instant metadata;
    protocol::Instant writes;
    protocol::Instant fsyncs;
    protocol::Instant batches;                // the disk is full
    PerPartition<protocol::Instant> buffers;  // a follower's write buffer is full
  };
  /// Until the given time, each fsync and each change of the metadata takes `latency`.
  struct Slowness {
    protocol::Instant until = {};
    std::chrono::milliseconds latency{0};
    bool delays_writes = false;
    std::chrono::milliseconds time_per_entry{0};  // of a write, which then takes only what was queued when it began
  };

  SimulatedBroker(SimulatedWorld& world, BrokerId id) : world_(world), id_(id) {}

  BrokerId id() const { return id_; }
  bool is_running() const { return replicator_.has_value(); }
  bool is_responsive() const { return is_running() && world_.now >= stalls_.process; }
  bool is_down_with_loss() const { return !is_running() && last_exit_ >= Exit::kPowerLoss; }
  bool is_full() const override { return world_.now < stalls_.batches; }
  bool is_isolated() const { return is_running() && replicator_->contacts().is_isolated(); }
  ReplicatorHealth health() const { return is_running() ? replicator_->health() : ReplicatorHealth{}; }
  std::vector<ReportedLeader> reported_leaders() const { return replicator_->reported_leaders(); }
  Stalls& stalls() { return stalls_; }
  Slowness& slowness() { return slowness_; }
  const SimulatedDisk& disk() const override { return disk_; }
  const SimulatedLog& log(std::size_t partition) const { return disk_.current().logs[partition]; }
  const ReplicaWatermarks& watermarks(std::size_t partition) const { return replicas_[partition].watermarks; }
  const ReplicaDuty& duty(std::size_t partition) const { return replicas_[partition].duty; }
  BrokerEpoch epoch() const { return epoch_; }
  bool has_exited_cleanly() const { return !is_running() && last_exit_ == Exit::kClean; }
  /// Of the metadata that it has applied.
  std::size_t version() const { return version_; }
  bool is_damaged(std::size_t partition) const { return damaged_at_[partition].has_value(); }

  bool has_backup() const { return backup_.has_value(); }
  /// Whether Exit::kRestore would look like a crash, because the backup is of the broker's last run.
  bool backup_is_of_last_run() const { return backup_ && backup_->epoch == epoch_; }

  /// Registers a new process.
  void start();
  void exit(Exit how);
  /// Applies the world's settings.
  void reconfigure() {
    if (replicator_) replicator_->configure(world_.settings);
  }
  void connect(const SimulatedBroker& peer);
  void disconnect(BrokerId peer);
  void probed(BrokerId peer, bool responded) { replicator_->probed(peer, responded); }
  /// Marks a random batch as corrupt until the log drops it.
  void damage(std::size_t partition);
  /// Deletes local records as the cleaner does.
  void trim_locally(std::size_t partition, storage::Offset start);
  /// Does a random part of the work that is pending.
  void step(bool reaches_etcd);

 private:
  struct Replica {
    bool assigned = false;
    ReplicaDuty duty;
    ReplicaWatermarks watermarks;
    std::deque<std::pair<storage::LogPosition, SimulatedBatch>> async_requests;
    bool leader_lacks_committed = false;  // according to its last StreamOpen
    bool lacked_space = false;
    bool exposes_records = false;  // its high watermark was above its log start when it last changed
  };
  struct Read {
    std::uint64_t id = 0;
    std::vector<CatchUpRange> ranges;
    std::size_t bytes_max = 0;
  };

  struct SavedWatermark {
    storage::Offset offset;
    storage::LeaderEpoch epoch;
  };
  struct Backup {
    SimulatedDisk disk;
    SimulatedFiles::Durable copies;
    PerPartition<std::optional<storage::Offset>> damaged_at;
    PerPartition<SavedWatermark> saved_watermarks;
    BrokerEpoch epoch = 0;
  };

  void save_watermarks();
  storage::Offset load_watermark(std::size_t partition) const;
  void note_open(const StreamOpen& open);
  void check_discard(std::size_t partition) override;
  void lacked_space(std::size_t partition) override { replicas_[partition].lacked_space = true; }
  void check_producer_loss(std::size_t partition);
  void note_kept_ends();
  void check_vote(const ReplicaProposal& proposal);
  BatchContent random_content(std::size_t partition);
  void compact_log(std::size_t partition, storage::Offset end);
  /// Whether a pending operation can complete now. `done_at` is set while a slow one is in progress.
  bool completes(std::optional<protocol::Instant>& done_at) const;
  void apply_metadata(std::size_t version);
  void report_membership(const MembershipReport& membership);
  void receive_from(BrokerId peer);
  void advance_disk(storage::LogPosition written, storage::LogPosition synced);
  void step_disk();
  storage::LogPosition step_writes();
  void step_watchdog();
  void report_progress();
  storage::LogPosition in_log_of(std::size_t partition, storage::LogPosition position) const {
    return position_in_log(world_.has_two_logs ? partition : 0, position);
  }
  void finish_read();
  void serve_clients(std::size_t partition);
  void clean(std::size_t partition);
  void submit_proposals();
  storage::LogPosition submit(const LogOperation& operation) override;
  Change try_submit(const LogOperation& operation);

  ReplicaLogView view(const ReplicaKey& key) const override;
  Change append(const ReplicaKey& key, const ReplicaBatch& batch, bool fsync) override;
  Change advance(const ReplicaKey& key, storage::EpochStart next) override;
  Change truncate(const ReplicaKey& key, storage::EpochStart next) override;
  Change reset(const ReplicaKey& key, storage::EpochStart next) override;
  Change trim(const ReplicaKey& key, storage::Offset start) override;
  protocol::Bytes producer_snapshot(const ReplicaKey& key) override;
  Change install_producers(const ReplicaKey& key, protocol::ByteView snapshot) override;
  storage::LogPosition sync() override;
  storage::LogPosition sync(const ReplicaKey& key) override {
    return in_log_of(static_cast<std::size_t>(key.index), sync());
  }
  void start_read(std::uint64_t read_id, std::vector<CatchUpRange> ranges, std::size_t bytes_max) override;

  void send(BrokerId peer, const StreamMessage& message) override;
  std::size_t unsent_bytes(BrokerId peer) const override { return world_.links[id_][peer].size_bytes; }
  void close(BrokerId peer, std::string_view reason) override;
  ThrottledSides throttled(const ReplicaKey& key, BrokerId follower) const override;
  bool rewrites_records(const ReplicaKey& key) const override { return key.index == 0 && !world_.is_tiered; }
  std::size_t activity_class(const ReplicaKey& key) const override {
    return static_cast<std::size_t>(key.index) * 2 % kActivityClasses;
  }
  bool hosts_coordinator(const ReplicaKey& key) const override { return key.index == 0; }
  bool leads_partitions(BrokerId broker) const override { return world_.metadata[version_].leads_partitions(broker); }
  void probe_disk() override { is_probing_ = true; }
  void role_changed(const ReplicaKey& key, const ReplicaDuty& duty) override;
  void watermarks_changed(const ReplicaKey& key, const ReplicaWatermarks& watermarks) override;

  BrokerStatus status(BrokerId broker) const override { return world_.metadata[version_].status(broker); }
  FeatureLevel feature_level() const override { return world_.metadata[version_].level; }

  SimulatedWorld& world_;
  const BrokerId id_;
  Stalls stalls_;
  Slowness slowness_;
  SimulatedDisk disk_;
  SimulatedFiles files_{world_, *this};
  PerPartition<storage::Offset> kept_ends_;  // how far this disk has durably held the committed records
  PerPartition<std::optional<storage::Offset>> damaged_at_;
  PerPartition<SavedWatermark> saved_watermarks_;
  std::optional<Backup> backup_;
  Exit last_exit_ = Exit::kDiskLoss;

  // -- the process
  std::optional<Replicator> replicator_;
  BrokerEpoch epoch_ = 0;
  std::size_t version_ = 0;  // of the metadata
  PerPartition<Replica> replicas_;
  std::deque<Read> reads_;
  storage::LogPosition sync_requested_;
  storage::LogPosition compacted_at_;
  protocol::Instant flush_at_;
  MembershipReport membership_;
  std::optional<protocol::Instant> written_at_;
  std::optional<protocol::Instant> synced_at_;
  std::optional<protocol::Instant> applied_at_;
  std::optional<protocol::Instant> probed_at_;
  std::optional<protocol::Instant> stalled_since_;
  storage::LogPosition write_end_;
  bool is_probing_ = false;
};

}  // namespace braid::broker
