#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/lag_sum.h"
#include "broker/coordinator/groups/group_state.h"
#include "broker/coordinator/transactions/transaction_log.h"
#include "broker/http/replication_figures.h"
#include "broker/http/schedule_metrics.h"
#include "broker/http/share_metrics.h"
#include "broker/http/tiering_metrics.h"
#include "broker/metrics/connection_figures.h"
#include "broker/metrics/growth_window.h"
#include "broker/metrics/remote_read_statistics.h"
#include "broker/metrics/request_counters.h"
#include "broker/metrics/sent_bytes.h"
#include "broker/partition/disk_state.h"
#include "broker/partition/log_figures.h"
#include "broker/partition/topic_counters.h"
#include "broker/runtime/turn_meter.h"
#include "storage/cleaner/cleaner.h"
#include "storage/statistics/log_footprint.h"

namespace braid::broker {

class Authentication;
class AuditLog;
class Authorizer;
class ClientQuotas;
struct MirrorReport;
struct TelemetrySnapshot;

struct TopicFigures {
  std::string_view name;  // borrowed from the snapshot's image
  std::size_t partitions = 0;
  TopicCounters counters = {};
  float recent_bytes = 0;  // this and the next are set only for kSummary
  bool has_recent_remote_errors = false;
};

struct PartitionFigures {
  std::size_t topic = 0;  // place in `topics`
  std::int32_t index = 0;
  std::int64_t start = 0;
  std::int64_t high_watermark = 0;
  std::int64_t unstable_offsets = 0;
  std::int64_t end = 0;
  std::int64_t size_bytes = 0;
  PartitionHealth health = {};
};

struct TransactionFigures {
  TransactionLog::StateCounts ids = {};
  TransactionCounters counters = {};
  // Summed over the local replicas.
  std::size_t producers = 0;
  std::size_t open = 0;
  std::size_t aborted = 0;
  std::size_t late_partitions = 0;
};

struct GroupFigures {
  std::string name;
  std::size_t members = 0;
  bool is_share_group = false;
  bool is_listed = true;  // a summary leaves out most groups
};

/// What one group has left of one topic.
struct GroupTopicFigures {
  std::size_t group = 0;   // place in `groups`
  std::string_view topic;  // borrowed from the snapshot's image
  LagSum lag = {};
};

struct GroupOffsetFigures {
  std::size_t of = 0;  // place in `group_topics`
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::optional<std::int64_t> lag = {};
};

/// The metadata log, as a quorum of one.
struct QuorumFigures {
  std::int32_t epoch = 0;
  std::int64_t high_watermark = 0;
  std::int64_t end = 0;
};

/// One entry of log.dirs.
struct DirectoryFigures {
  std::string path;
  bool online = false;
  DiskState disk = DiskState::kHealthy;
  std::int64_t size_bytes = 0;
  std::int64_t set_aside_bytes = 0;
  storage::LogPosition written;
  std::shared_ptr<const storage::CleanerStatus> cleaner;  // may be null
  std::int64_t io_limit_bytes = 0;
  std::chrono::nanoseconds io_waited{0};
};

/// One bounded part of the memory.
struct MemoryFigures {
  std::size_t used_bytes = 0;
  std::size_t limit_bytes = 0;
  std::size_t waiting = 0;  // who wait for it
};

/// How much a page of metrics tells.
enum class MetricsDetail : std::uint8_t { kBroker, kSummary, kTopics, kPartitions };

/// All that is counted, at about one moment. Gathered by those who own the parts, then only read. A value.
struct MetricsSnapshot {
  /// Whether the page has all series of this topic.
  bool lists(std::string_view topic) const {
    return detail >= MetricsDetail::kTopics || busiest_topics.contains(topic);
  }

  MetricsDetail detail = MetricsDetail::kTopics;
  std::shared_ptr<const MetadataImage> image;
  std::set<std::string_view> busiest_topics;  // kSummary
  float activity_decay = 1;                   // kSummary: of TopicActivity, since the previous summary
  // Of the loops.
  std::map<std::int16_t, RequestSum> requests;
  std::vector<ConnectionFigures> loops;
  const Authentication* authentication = nullptr;  // its counters are read when the page is rendered
  const AuditLog* audit = nullptr;                 // likewise
  const Authorizer* authorizer = nullptr;          // likewise
  const ClientQuotas* quotas = nullptr;            // likewise
  // Of the lane. Long lists are deques, which grow without copying.
  TurnMeter::Statistics lane_turns;
  TopicCounters all_topics;
  std::size_t topic_count = 0;
  std::size_t partition_count = 0;
  ReplicationFigures replication;
  std::deque<TopicFigures> topics;          // from kSummary on
  std::deque<PartitionFigures> partitions;  // kPartitions
  std::size_t active_group_partitions = 0;
  std::size_t loading_group_partitions = 0;
  std::map<std::pair<GroupType, GroupState>, std::size_t> groups_by_state;
  std::size_t group_count = 0;
  std::size_t committed_offsets = 0;
  std::deque<GroupFigures> groups;               // from kSummary on
  std::deque<GroupTopicFigures> group_topics;    // from kSummary on
  std::deque<GroupOffsetFigures> group_offsets;  // kPartitions; kGroupOffsetsShownMax at most
  TransactionFigures transactions;
  ShareFigures share;
  std::shared_ptr<const ScheduleFigures> schedule;  // may be null
  std::shared_ptr<const TieringStatus> tiering;     // may be null
  QuorumFigures quorum;
  std::shared_ptr<const MirrorReport> mirror;          // null without a source
  std::shared_ptr<const TelemetrySnapshot> telemetry;  // null without subscriptions and client instances
  std::vector<DirectoryFigures> directories;
  std::size_t offline_replicas = 0;
  LogFigures log;  // this and the next three cover all online directories
  DiskState disk = DiskState::kHealthy;
  std::chrono::nanoseconds disk_stall{0};
  storage::LogFootprint footprint;
  std::shared_ptr<const storage::CleanerStatus> cleaner;  // set by merge_cleaner_statuses(); may be null
  std::int64_t partition_bytes = 0;                       // of the log's files: what belongs to a partition
  std::int64_t queue_units = 0;
  std::int64_t queue_bytes = 0;
  std::size_t converting_queues = 0;
  std::int64_t compact_queues = 0;
  std::size_t fetch_sessions = 0;
  MappedReadStatistics mapped_reads;
  RemoteReadStatistics remote_reads;
  std::size_t waiting_for_room = 0;
  MemoryFigures request_memory;
  MemoryFigures fetch_memory;
  MemoryFigures metrics_memory;  // without this page
  // Of the configuration.
  std::int32_t node_id = 0;
  std::string layout;
  std::int64_t tail_bytes_max = 0;
  bool running = true;  // not stopping
  GrowingFigures growing;
};

}  // namespace braid::broker
