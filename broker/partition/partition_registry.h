#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/partition/lane_services.h"
#include "broker/partition/partition.h"
#include "broker/partition/producer_keeper.h"
#include "broker/runtime/published.h"
#include "protocol/base/result.h"
#include "storage/log_store.h"

namespace braid::broker {

class RemoteReader;
class ReplicationHooks;
class StoreSet;

/// The partitions that are open on this broker, in whichever store, and their roles. Lane only, unless noted.
class PartitionRegistry {
 public:
  using Keys = std::set<std::pair<storage::TopicId, std::int32_t>>;

  /// The stores must outlive this object.
  explicit PartitionRegistry(StoreSet& hosts);
  ~PartitionRegistry();

  LaneServices& lane() const { return lane_; }
  StoreSet& stores() const { return stores_; }

  /// For partition/read, which chooses the tier. Null only in tests without a node. Any thread.
  RemoteReader* remote_reader() const { return remote_reader_; }
  /// Precedes startup. The reader must stay alive while the loops run.
  void set_remote_reader(RemoteReader* reader) { remote_reader_ = reader; }

  /// Null if the partition is not open here.
  Partition* find(const storage::TopicId& topic, std::int32_t index);
  std::vector<Partition*> partitions();
  std::size_t partition_count() const { return partition_count_; }
  /// The partition's producers, without those that have expired.
  ProducerTable& producers(Partition& partition);
  /// Of all topics, including removed and unknown ones.
  TopicCounters& counters() { return counters_; }
  /// Any thread. The partitions that this broker should host, but whose directory is offline.
  std::shared_ptr<const Keys> offline() const { return offline_.load(); }
  void set_offline(Keys keys) { offline_.publish(std::make_shared<const Keys>(std::move(keys))); }

  // -- opening and closing

  /// Opens a partition that the store has. Its high watermark is its end, because recovery leaves only durable records.
  /// Call restore_producers() before it is served.
  Partition& open(HostedStore& store, storage::PartitionId stored, std::string topic_name,
                  std::shared_ptr<const TopicSettings> settings);
  /// Restores the producer state of all opened partitions. Waits for the disk, and for at most kQueueRebuildWaitMax
  /// for queues that are being rebuilt.
  boost::asio::awaitable<void> restore_producers();
  /// One attempt of restore_producers(), which does not suspend. Returns the partitions that still have to wait.
  std::vector<Partition*> try_restore_producers(ProducerKeeper::Patience patience);
  /// Tells the leadership listeners of a partition that was opened after startup.
  void announce(Partition& partition);
  /// Fails with not_yet (retry later), disk_full, failed or partition_exists.
  protocol::Result<storage::LogPosition> create(HostedStore& store, const storage::PartitionSpec& spec,
                                                std::shared_ptr<const TopicSettings> settings);
  /// Deletes the partition. Returns a position in its store. Fails like create().
  protocol::Result<storage::LogPosition> remove(Partition& partition);
  /// Forgets a partition of a failed store, and leaves its records alone.
  void close(Partition& partition);
  /// Serves a paused partition from an identical copy in another store. Nothing may wait for it in its old store.
  void switch_store(Partition& partition, HostedStore& store, storage::PartitionId stored);
  /// For all partitions of the topic.
  void set_settings(const storage::TopicId& topic, std::shared_ptr<const TopicSettings> settings);

  // -- leadership

  /// Enters cluster mode, before any partition is opened. Partitions then begin as followers whose high watermark is
  /// their log start, and only replication changes that. The topic `local` is exempt.
  void replicate(ReplicationHooks& hooks, const storage::TopicId& local);
  void set_status(Partition& partition, const ReplicaStatus& status);
  /// The listener must outlive the last job of the lane. It does not hear of partitions that are already writable.
  void add_listener(LeadershipListener& listener) { listeners_.push_back(&listener); }

 private:
  struct TopicIdHash {
    std::size_t operator()(const storage::TopicId& id) const;
  };
  struct Topic {
    std::vector<std::unique_ptr<Partition>> by_index;  // null: none
    std::size_t open_count = 0;
    std::shared_ptr<PartitionedTopic> shared;
  };

  void retire(Partition& partition, storage::LogPosition position);

  StoreSet& stores_;
  LaneServices& lane_;
  boost::unordered_flat_map<storage::TopicId, Topic, TopicIdHash> topics_;
  std::size_t partition_count_ = 0;
  std::vector<Partition*> unrestored_;
  Published<Keys> offline_{std::make_shared<const Keys>()};
  storage::TopicId local_topic_;
  std::vector<LeadershipListener*> listeners_;
  TopicCounters counters_;
  RemoteReader* remote_reader_ = nullptr;
};

}  // namespace braid::broker
