#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "broker/directories/disks/directory_ledger.h"
#include "broker/directories/placement/declared_losses.h"
#include "broker/directories/placement/offline_replicas.h"
#include "broker/directories/placement/pending_replicas.h"
#include "broker/directories/placement/remembered_producers.h"
#include "broker/directories/placement/replica_mover.h"
#include "broker/directories/placement/spare_copies.h"
#include "broker/metadata/local_replicas.h"

namespace braid::broker {

/// Keeps the partitions in a broker's directories equal to the replicas that the metadata assigns to it. A new replica
/// goes to the directory with the fewest partitions. One that is recorded in a directory is opened there or not at all.
/// Lane only.
///
/// It works in rounds, each of which removes, creates and opens partitions. If the ledger has a file, a round waits for
/// fsyncs between these steps. Otherwise it needs no wait, and shares the fsync of the metadata that caused it.
/// A large change is split into several rounds, between which the lane serves requests.
class DirectoryPlacement final : public LocalReplicas {
 public:
  /// The references must outlive this object. The partitions that are `lost` are created anew.
  DirectoryPlacement(PartitionRegistry& registry, MetadataLog& metadata, DirectoryLedger& ledger,
                     const DeclaredLosses& lost);

  boost::asio::awaitable<protocol::Result<void>> open() override;
  void update(const MetadataChange& change) override;
  boost::asio::awaitable<protocol::Result<storage::LogPosition>> reconciled() override;
  std::size_t backlog_size() const override { return pending_.backlog_size(); }
  std::int64_t first_new_producer_id() override { return producers_.first_new_id(); }
  bool may_know_later_epoch(protocol::ProducerId id, std::int16_t epoch) override {
    return producers_.may_know_later_epoch(id, epoch);
  }

  /// Opens the partitions of a directory that has come online.
  void store_opened();
  /// Closes the partitions of a store that has failed.
  void store_failed(const HostedStore& store);
  /// Starts to move the partition in the background, or cancels its move if it is in `target` already.
  void move(const Partition& partition, HostedStore& target);
  /// Once the broker is about to serve: continues the moves that an earlier process left unfinished.
  void resume_moves();
  const ReplicaMover& mover() const { return mover_; }
  const SpareCopies& spare_copies() const { return spare_copies_; }
  OfflineReplicas& offline() { return offline_; }

 private:
  using Key = PartitionName;
  using Keys = std::set<Key>;
  using KeyList = std::vector<Key>;
  /// An assigned replica that is not open. A round looks it up once.
  struct Replica {
    Key key;
    const TopicImage* topic = nullptr;     // in Round::image; null once it is no longer assigned
    DirectoryLedger::Location place = {};  // empty unless the round is to open it
    bool is_new = false;
  };
  struct Round {
    std::shared_ptr<const MetadataImage> durable;  // the metadata that the round may act on
    std::shared_ptr<const MetadataImage> image;    // the latest that it has seen
    KeyList deleted = {};
    std::vector<Replica> replicas = {};
    std::vector<Replica*> unplaced = {};             // in descending order
    std::vector<Replica*> created = {};              // in ascending order
    StorePositions positions = {};                   // of the creations
    std::optional<std::size_t> internal_count = {};  // see choose_directory()
  };

  bool is_assigned(const Key& key) const { return is_assigned_in(*metadata_.image(), key); }
  Partition* find(const Key& key) const { return registry_.find(key.first, key.second); }
  void enqueue(const Key& key);
  void spare_copy_changed(const Key& key);
  bool needs_round(const MetadataImage& image, const Key& key, bool is_large_change);
  boost::asio::awaitable<void> work();
  void reconcile_without_waiting();
  boost::asio::awaitable<protocol::Result<void>> reconcile_pending();
  boost::asio::awaitable<protocol::Result<void>> reconcile(const KeyList& keys);

  // The steps of a round, in this order.
  Round begin_round(const KeyList& keys, std::shared_ptr<const MetadataImage> durable) const;
  protocol::Result<void> remove_unassigned(const Round& round);
  boost::asio::awaitable<void> forget_deleted(std::vector<Key> keys);
  void follow_metadata(Round& round);
  void find_unplaced(Round& round);
  boost::asio::awaitable<protocol::Result<void>> create_and_record(Round& round);
  protocol::Result<void> create(Round& round);
  boost::asio::awaitable<protocol::Result<void>> record_created(Round& round);
  std::vector<Partition*> open_recorded(const Round& round);
  std::set<protocol::Uuid> serve(std::vector<Partition*> opened);

  bool must_create(Replica& replica, const MetadataImage& image);
  protocol::Result<void> create_one(Replica& replica, Round& round);
  void note_position(const HostedStore& store, storage::LogPosition position);

  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  DirectoryLedger& ledger_;
  const DeclaredLosses& lost_;
  OfflineReplicas offline_;
  ReplicaMover mover_;
  SpareCopies spare_copies_;
  RememberedProducers producers_{registry_};
  PendingReplicas pending_;
  Keys emptied_;                       // of a single broker: their records are lost, and they are not recorded anew yet
  Keys postponed_;                     // their queues are being rebuilt, or a disk is full
  Keys uncreated_;                     // offline, because their creation has failed
  storage::LogPosition end_position_;  // of the last creation or removal in the metadata store
  Trigger work_;
  bool has_spare_copies_ = true;
  bool loaded_ = false;  // the metadata is complete
  bool reconciling_ = false;
  bool started_ = false;
  bool moves_allowed_ = false;  // the partitions have their producer state
};

}  // namespace braid::broker
