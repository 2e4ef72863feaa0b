#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/metadata/service/metadata_log.h"
#include "broker/metadata/service/topics.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

/// The partition of a group id or transactional id. It equals Kafka's, which tools that read the topic rely on.
std::int32_t coordinator_partition(std::string_view key, std::int32_t partition_count);

/// The partitions of one internal topic that this broker leads. It creates the topic on demand, loads a CoordinatorLog
/// for each election, makes it resign on demotion, and runs the timers of all logs. Lane only.
class CoordinatorPartitions : private LeadershipListener {
 public:
  using LogFactory = std::function<std::shared_ptr<CoordinatorLog>(CoordinatorContext&, Partition&)>;

  /// The registry, metadata and topics must outlive this object. Topics chooses the replication factor.
  CoordinatorPartitions(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, NewTopic topic,
                        protocol::Codec codec, LogFactory factory);
  virtual ~CoordinatorPartitions() = default;

  /// Call it once the metadata is loaded. The partitions load in the background.
  void start();
  /// Creates the topic if it does not exist. Fails with COORDINATOR_NOT_AVAILABLE.
  boost::asio::awaitable<protocol::ErrorCode> prepare();
  const std::string& topic_name() const { return topic_.name; }
  /// The largest decision that is written as one batch.
  std::size_t batch_bytes_max() const { return context_.batch_bytes_max; }
  /// A transaction marker was just appended. Partitions of other topics are ignored.
  void marker_appended(const Partition& partition, const protocol::EndTxnMarker& marker);

  /// Rewrites live records in the background, so that they keep no old CommitLog file: those in the store `only`, or
  /// all if it is null.
  void renew(const HostedStore* only);
  std::int64_t live_bytes() const;

 protected:
  /// Null if this broker does not lead the key's partition.
  std::shared_ptr<CoordinatorLog> find(std::string_view key);
  std::vector<std::shared_ptr<CoordinatorLog>> led() const;

 private:
  void leadership_gained(Partition& partition) override;
  void leadership_lost(Partition& partition) override;
  std::int32_t partition_count();
  boost::asio::awaitable<void> load_all();
  boost::asio::awaitable<void> renew_all();
  void arm(const CoordinatorLog& log);
  void tick();

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  MetadataLog& metadata_;
  Topics& topics_;
  const NewTopic topic_;
  const LogFactory factory_;
  CoordinatorContext context_;
  std::int32_t partition_count_ = 0;                              // constant once the topic exists
  std::map<std::int32_t, std::shared_ptr<CoordinatorLog>> logs_;  // by partition
  std::deque<std::shared_ptr<CoordinatorLog>> loading_;
  bool renewing_ = false;
  std::set<std::int32_t> renewals_;  // the partitions that wait for one

  Timer timer_;
  std::optional<protocol::Instant> armed_for_;
  protocol::Instant grace_end_{};
  bool in_grace_ = false;
};

}  // namespace braid::broker
