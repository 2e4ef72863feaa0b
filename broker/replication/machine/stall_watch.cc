#include "broker/replication/machine/stall_watch.h"

#include <algorithm>
#include <optional>

#include "broker/replication/machine/limits.h"

namespace braid::broker {

void StallWatch::advance(std::chrono::nanoseconds elapsed) {
  const std::chrono::milliseconds interval = context_.heartbeat_interval();
  probe_latency_.advance(probes_, elapsed, {}, context_.settings.slow_time);
  const bool peer_stalls = std::ranges::any_of(context_.peers, [&](const auto& each) {
    const ReplicatorContext::Peer& peer = each.second;
    return peer.status && context_.now - peer.status_at <= kLatencyPeriod &&
           shows_stall(peer.status->latencies, interval);
  });
  if (peer_stalls && probes_.reached == probes_.awaited) {
    const std::chrono::milliseconds age(latencies().fsync_age_ms);
    if (age.count() < 0 || age >= interval) {
      ++probes_.awaited.value;
      probe_latency_.advance(probes_, {}, {}, context_.settings.slow_time);
      context_.host.probe_disk();
    }
  }
  stalls_alone_ = false;
  if (stall_.count() > 0) compare_with_peers();
}

DiskLatencies StallWatch::latencies() const {
  DiskLatencies all = context_.table.latencies();
  const auto stall = stall_.count() > 0 ? std::optional(stall_) : std::nullopt;
  // The later fsyncs of a slow log show whether it has recovered, which a finished probe would hide.
  const bool is_probe_outdated = context_.table.has_slow_log() && probes_.reached == probes_.awaited &&
                                 all.fsync_age_ms >= 0 && all.fsync_age_ms < to_latency_ms(probe_latency_.age());
  const auto probe = is_probe_outdated ? std::nullopt : probe_latency_.recent();
  all.fsync_ms = std::max({all.fsync_ms, to_latency_ms(stall), to_latency_ms(probe)});
  all.fsync_age_ms = lower_age_ms(all.fsync_age_ms, to_latency_ms(probe_latency_.age()));
  return all;
}

bool StallWatch::shows_stall(const DiskLatencies& latencies, std::chrono::nanoseconds quiet) const {
  return std::chrono::milliseconds(latencies.fsync_ms) >= context_.heartbeat_interval() &&
         (latencies.fsync_age_ms < 0 || std::chrono::milliseconds(latencies.fsync_age_ms) >= quiet);
}

void StallWatch::compare_with_peers() {
  const std::chrono::milliseconds interval = context_.heartbeat_interval();
  bool has_reports = false;
  bool all_stall = context_.contacts.silent().empty();
  bool one_works = false;  // it has completed an fsync that began during the stall
  for (const auto& [id, peer] : context_.peers) {
    if (!context_.brokers.status(id).alive) continue;
    all_stall = all_stall && peer.status && shows_stall(peer.status->latencies, stall_ / 2);
    if (!peer.status) continue;
    has_reports = true;
    const DiskLatencies& reported = peer.status->latencies;
    const auto began_ago = context_.now - peer.status_at + std::chrono::milliseconds(reported.fsync_age_ms) +
                           std::chrono::milliseconds(reported.fsync_ms);
    one_works = one_works || (reported.fsync_ms >= 0 && reported.fsync_age_ms >= 0 && began_ago < stall_);
  }
  if (has_reports && all_stall) shared_at_ = context_.now;
  stalls_alone_ = shared_at_ < context_.now - kStallRecoveryHeartbeats * interval &&
                  (!has_reports || one_works || stall_ >= kStallReportHeartbeats * interval);
}

}  // namespace braid::broker
