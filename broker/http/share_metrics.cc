#include "broker/http/share_metrics.h"

#include "broker/api/consumer_lag.h"
#include "broker/http/metrics_parts.h"
#include "broker/runtime/pacer.h"
#include "broker/share/delivery/share_sessions.h"

namespace braid::broker {

ShareFigures share_figures(const Node& node) {
  const DeliveryContext& delivery = node.share_sessions.context();
  return {node.share_sessions.size(),
          node.share_sessions.partition_count(),
          delivery.counters.acquired,
          delivery.counters.acknowledged,
          delivery.counters.expired_locks,
          delivery.counters.state_writes,
          delivery.dead_letters.written_count(),
          delivery.dead_letters.dropped_count(),
          node.share_sessions.waiting_count(),
          delivery.counters.deleted_while_waiting};
}

boost::asio::awaitable<std::deque<SharePosition>> share_positions(const Node& node) {
  std::deque<SharePosition> positions;
  Pacer pacer;
  const auto logs = node.share_coordinator.runtime().logs();
  for (const auto& state_log : logs) {
    if (!state_log->is_loaded()) continue;
    const auto& entries = state_log->table().entries();
    for (auto next = entries.begin(); next != entries.end();) {
      const ShareKey key = next->first;
      const ShareState& state = next->second.state;
      positions.push_back({key.group, key.topic, key.partition, state.start_offset, state.complete_count});
      ++next;
      if (!pacer.due()) continue;
      co_await pacer.yield();
      next = entries.upper_bound(key);
    }
  }
  co_return positions;
}

boost::asio::awaitable<void> add_share_lags(const Node& node, const std::deque<SharePosition>& positions,
                                            const HighWatermarks& watermarks, ShareFigures& figures) {
  const auto image = node.metadata.image();
  Pacer pacer;
  for (const SharePosition& each : positions) {
    if (pacer.due()) co_await pacer.yield();
    const TopicImage* const topic = image->find(each.topic);
    if (topic == nullptr) continue;
    const ShareState state{.start_offset = each.start_offset, .complete_count = each.complete_count};
    const ShareTopicLag none{.partitions_elsewhere = topic->partition_count};
    ShareTopicLag& lag = figures.lags.try_emplace({each.group, topic->name}, none).first->second;
    lag.sum.add(share_lag(watermarks, image->stored_topic(*topic), each.partition, state));
    --lag.partitions_elsewhere;
  }
}

void add_share_metrics(const ShareFigures& figures, MetricFamilies& page) {
  constexpr std::array kTypeNames = {"gap", "accept", "release", "reject", "renew"};
  page.gauge("braid_share_sessions", "share sessions").add(figures.sessions);
  page.gauge("braid_share_partitions", "share partitions that are loaded").add(figures.partitions);
  page.gauge("braid_share_waiting_records", "released records that wait out a back-off").add(figures.waiting);
  page.counter("braid_share_deleted_waiting_records_total",
               "records that retention or DeleteRecords removed during their back-off")
      .add(figures.deleted_while_waiting);
  page.counter("braid_share_acquired_records_total", "records delivered to share consumers").add(figures.acquired);
  page.counter("braid_share_acknowledged_records_total", "records that share consumers acknowledged, by type");
  for (std::size_t type = 0; type < kTypeNames.size(); ++type)
    page.add(figures.acknowledged[type], {{"type", kTypeNames[type]}});
  page.counter("braid_share_expired_locks_total", "record locks that timed out").add(figures.expired_locks);
  page.counter("braid_share_state_writes_total", "writes of share partitions to their coordinators")
      .add(figures.state_writes);
  page.counter("braid_share_dead_letters_total", "records for dead-letter topics, by outcome");
  page.add(figures.dead_letters, {{"outcome", "written"}});
  page.add(figures.dropped_dead_letters, {{"outcome", "dropped"}});
  if (figures.lags.empty()) return;
  page.gauge("braid_share_group_lag", "incomplete offsets in the partitions whose state this broker stores");
  page.add_each(figures.lags, [](const auto& entry, MetricFamilies& out) {
    const auto& [names, lag] = entry;
    if (const auto total = lag.sum.total()) out.add(*total, {{"group", names.first}, {"topic", names.second}});
  });
  page.gauge("braid_share_group_unknown_lag_partitions", "those partitions whose lag is unknown");
  page.add_each(figures.lags, [](const auto& entry, MetricFamilies& out) {
    const auto& [names, lag] = entry;
    out.add(lag.sum.unknown_partitions, {{"group", names.first}, {"topic", names.second}});
  });
}

}  // namespace braid::broker
