#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/partition/replica_role.h"
#include "broker/runtime/timer.h"
#include "broker/schedule/schedule_status.h"
#include "protocol/base/clock.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

class CoordinatorPartitions;
class HostedStore;
class MetadataLog;
class PartitionRegistry;
class Peers;
class SchedulePartition;
class ScheduleRouter;
class Topics;
struct MetadataChange;
struct ScheduleCall;
struct ScheduleContext;
struct WaitingQuery;

/// The schedule topics of a broker: the partitions that it leads, and the progress that it coordinates. Without
/// schedule topics it does nothing. Lane only.
class Schedules final : private LeadershipListener {
 public:
  /// Serves the body of a Produce request on this broker, and returns that of the response.
  using LocalProduce =
      std::function<boost::asio::awaitable<protocol::Result<protocol::Bytes>>(std::int16_t version, protocol::Bytes)>;

  /// All references must outlive this object.
  Schedules(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, Peers& peers,
            LocalProduce produce_locally);
  virtual ~Schedules();

  /// Call it once the metadata is loaded.
  void start();
  /// The partitions of __schedule_state.
  CoordinatorPartitions& progress_logs();
  /// Executes the call of another broker's scheduler.
  boost::asio::awaitable<void> serve(ScheduleCall& call);

  /// Empty unless it is a schedule partition that this broker leads.
  std::optional<ScheduleStatus> status(const protocol::Uuid& topic, std::int32_t partition) const;
  /// As SchedulePartition::answer(), for the partition that the query's counts name.
  boost::asio::awaitable<bool> answer(protocol::Uuid topic, std::shared_ptr<WaitingQuery> query);
  /// Whether this broker has led a schedule partition since it started.
  bool has_led() const { return has_led_; }
  const ScheduleContext& context() const { return *context_; }

 private:
  using Key = std::pair<protocol::Uuid, std::int32_t>;

  void metadata_changed(const MetadataChange& change);
  void warn_of_growth(const protocol::Uuid& topic, const std::string& name) const;
  void leadership_gained(Partition& partition) override;
  void leadership_lost(Partition& partition) override;
  SchedulePartition& find_or_add(Partition& partition);
  void remove_stale_indexes(HostedStore& store);
  std::int64_t wall_clock_offset_ms() const;
  void watch_clock();
  void check_clock();

  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  const std::unique_ptr<ScheduleRouter> router_;
  const std::unique_ptr<ScheduleContext> context_;
  std::map<Key, std::shared_ptr<SchedulePartition>> partitions_;  // those that may have an index here
  bool has_led_ = false;
  Timer clock_timer_;
  std::optional<std::int64_t> watched_offset_ms_;  // set while the timer runs
};

}  // namespace braid::broker
