#include "broker/metadata/etcd/etcd_backend.h"

#include <fmt/format.h>
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "broker/logging/log.h"
#include "broker/metadata/etcd/client_limits.h"
#include "broker/metadata/etcd/cluster_join.h"
#include "broker/metadata/local_replicas.h"
#include "broker/metadata/metadata_errc.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

namespace asio = boost::asio;

struct EtcdBackend::Commit {
  explicit Commit(asio::io_context& loop) : finished(loop) {}

  void finish(const protocol::Result<void>& outcome) {
    result = outcome;
    finished.fire();
  }

  DecideMetadata decide;  // refers to the caller's frame, so it is valid only while this is queued
  std::vector<EtcdCondition> conditions;
  protocol::Instant queued_at;
  bool caught_up = false;  // everything that was committed before this was queued has been applied
  std::optional<protocol::Result<void>> result;
  Trigger finished;
};

EtcdBackend::EtcdBackend(LaneServices& lane, AppliedMetadata& applied, EtcdHistory& history, ClusterSettings settings)
    : lane_(lane), applied_(applied), history_(history), settings_(std::move(settings)), work_(lane.loop()) {}

asio::awaitable<std::string> EtcdBackend::open(std::string cluster_id_if_new) {
  const protocol::Instant deadline = lane_.clock().now() + settings_.startup_timeout;
  ClusterJoin join(applied_, history_, std::move(cluster_id_if_new));
  while (true) {
    const auto refusal = co_await join.attempt();
    if (refusal.has_value()) {
      report({});
      co_return *refusal;
    }
    if (lane_.clock().now() >= deadline) co_return history_.explain(refusal.error());
    report(refusal.error());
    co_await delay(kEtcdRetryInterval);
  }
}

void EtcdBackend::start() {
  history_.watch_head([this](std::int64_t revision) {
    if (revision == own_revision_) return;
    behind_ = true;
    work_.fire();
  });
  spawn(lane_.loop(), run());
}

asio::awaitable<protocol::Result<void>> EtcdBackend::commit(DecideMetadata decide) {
  return commit_if({}, std::move(decide));
}

asio::awaitable<protocol::Result<void>> EtcdBackend::commit_if(std::vector<EtcdCondition> conditions,
                                                               DecideMetadata decide) {
  const auto queued = std::make_shared<Commit>(lane_.loop());
  queued->decide = std::move(decide);
  queued->conditions = std::move(conditions);
  queued->queued_at = lane_.clock().now();
  queue_.push_back(queued);
  work_.fire();
  const auto timeout =
      timed_out_ ? std::min(kCommitTimeoutDuringOutage, settings_.commit_timeout) : settings_.commit_timeout;
  static_cast<void>(co_await queued->finished.wait(timeout));
  queue_.erase(std::ranges::find(queue_, queued));
  if (!queued->result) {
    timed_out_ = true;
    co_return make_error_code(MetadataErrc::unavailable);
  }
  // The change is committed even if this broker's disk is full. LocalReplicas logs that and retries.
  if (queued->result->has_value()) static_cast<void>(co_await applied_.replicas().reconciled());
  co_return *queued->result;
}

asio::awaitable<void> EtcdBackend::run() {
  const auto has_queued = [this] {
    return std::ranges::any_of(queue_, [](const auto& each) { return !each->result; });
  };
  while (true) {
    if (behind_) co_await follow();
    if (error_) {
      behind_ = true;
      co_await delay(kEtcdRetryInterval);
    } else if (has_queued()) {
      co_await commit_queued();
    } else if (!behind_) {
      static_cast<void>(co_await work_.wait());
    }
  }
}

asio::awaitable<void> EtcdBackend::follow() {
  behind_ = false;
  const Commits waiting(queue_.begin(), queue_.end());
  for (bool at_head = false; !at_head;) {
    const HistoryHead applied = head();
    auto update = co_await history_.read_after(applied);
    if (update.has_error()) co_return report(update.error());
    at_head = update->reaches_head;
    if (update->position == applied.position) continue;
    const auto copied = co_await apply(*update);
    if (copied.has_error()) co_return report(copied.error());
  }
  for (const auto& each : waiting) each->caught_up = true;
  report({});
}

asio::awaitable<void> EtcdBackend::commit_queued() {
  Commits batch;
  HistoryUpdate update{.records = decide_queued(batch)};
  if (update.records.empty()) {
    // No append proves that these decisions saw the latest metadata, so a read has to.
    for (const auto& each : batch) {
      if (each->caught_up) each->finish(protocol::ok());
      behind_ = behind_ || !each->caught_up;
    }
    co_return;
  }
  PreparedEntry entry = history_.prepare(head(), update.records, pause_to_request_.pause());
  for (const auto& each : batch) std::ranges::copy(each->conditions, std::back_inserter(entry.transaction.conditions));
  const HistoryAppend appended = co_await append(entry);
  if (!appended.committed) {
    co_await handle_conflict(batch);
    co_return;
  }
  pause_to_request_.reset();
  if (appended.revision > 0) own_revision_ = appended.revision;
  update.position = entry.position;
  const auto copied = co_await apply(update);
  for (const auto& each : batch) each->finish(copied);
  report(copied.error());
  if (copied.has_error()) co_return;

  const HistoryLimits& limits = history_.sizes();
  const bool snapshot_due =
      entry.position.index % limits.snapshot_interval == 0 || bytes_since_snapshot_ >= limits.snapshot_after_bytes;
  if (snapshot_due && !std::exchange(writing_snapshot_, true)) spawn(lane_.loop(), write_snapshot());
  if (appended.pause.count() > 0) co_await pause(appended.pause);
}

MetadataDecision EtcdBackend::decide_queued(Commits& batch) {
  MetadataState tentative = applied_.state();
  MetadataDecision records;
  std::size_t bytes = 0;
  for (const auto& each : queue_) {
    if (each->result) continue;
    batch.push_back(each);
    for (MetadataRecord& record : applied_.decide_on(tentative, each->decide)) {
      bytes += record.size();
      records.push_back(std::move(record));
    }
    if (bytes >= kMetadataEntryBytesTarget) break;
  }
  bytes_since_snapshot_ += bytes;
  return records;
}

/// Repeats the append until its outcome is known, even if its callers have given up. Otherwise a delayed request could
/// take effect after a later decision had assumed that it never would.
asio::awaitable<HistoryAppend> EtcdBackend::append(const PreparedEntry& entry) {
  while (true) {
    const auto appended = co_await history_.append(entry);
    if (appended.has_value()) co_return *appended;
    report(appended.error());
    co_await delay(kEtcdRetryInterval);
  }
}

/// The commits stay queued and decide again. If the head has not moved, it was a condition that failed.
asio::awaitable<void> EtcdBackend::handle_conflict(const Commits& batch) {
  pause_to_request_.next();
  const HistoryPosition expected = head().position;
  co_await follow();
  if (error_ || head().position != expected) co_return;
  for (const auto& each : batch) {
    if (!each->conditions.empty()) each->finish(make_error_code(MetadataErrc::lease_lost));
  }
}

/// Lets another broker append. A busy broker would otherwise always win, because the loser must catch up first.
asio::awaitable<void> EtcdBackend::pause(std::chrono::milliseconds duration) {
  const protocol::Instant end = lane_.clock().now() + duration;
  const HistoryPosition own = head().position;
  while (!error_ && head().position == own && lane_.clock().now() < end) {
    if (behind_) {
      co_await follow();
    } else {
      static_cast<void>(co_await work_.wait(end - lane_.clock().now()));
    }
  }
}

asio::awaitable<protocol::Result<void>> EtcdBackend::apply(HistoryUpdate& update) {
  ClusterMembership member = *applied_.membership();
  member.position = update.position;
  applying_since_ = lane_.clock().now();
  auto copying = applied_.copy(std::move(update.records), update.extent, member);
  const auto copied = co_await std::move(copying);
  applying_since_.reset();
  co_return copied;
}

std::chrono::nanoseconds EtcdBackend::disk_wait() const {
  if (!applying_since_) return {};
  return lane_.clock().now() -
         (queue_.empty() ? *applying_since_ : std::min(*applying_since_, queue_.front()->queued_at));
}

bool EtcdBackend::is_stuck() const {
  if (applying_since_ && lane_.clock().now() - *applying_since_ > kMetadataApplyTimeMax) return true;
  return error_ && error_ != make_error_code(MetadataErrc::unavailable);
}

asio::awaitable<void> EtcdBackend::write_snapshot() {
  bytes_since_snapshot_ = 0;
  PreparedSnapshot snapshot;
  const auto prepare = [this, &snapshot, position = head().position](const std::vector<MetadataRecord>& records) {
    snapshot = history_.prepare_snapshot(position, records);
  };
  auto preparing = applied_.with_snapshot(prepare);
  co_await std::move(preparing);
  const auto written = co_await history_.write_snapshot(snapshot);
  writing_snapshot_ = false;
  if (written.has_error())
    log(LogLevel::kWarning, "metadata", "failed to write a snapshot; the next one will make up for it",
        {{"cause", history_.explain(written.error())}});
}

void EtcdBackend::report(const boost::system::error_code& outcome) {
  if (!outcome) timed_out_ = false;
  applied_.set_backend_available(!outcome);
  if (std::exchange(error_, outcome) == outcome) return;
  if (!outcome) {
    log(LogLevel::kInfo, "metadata", "etcd is available again");
  } else if (outcome == make_error_code(MetadataErrc::diverged)) {
    log(LogLevel::kError, "metadata",
        "etcd lacks metadata that this broker has applied: it was emptied, replaced or restored. The broker ignores it "
        "and "
        "keeps its data. Bring back the original etcd, or stop all brokers and run `braid restore-metadata`");
  } else {
    log(LogLevel::kWarning, "metadata", history_.explain(outcome).append("; retrying"));
  }
}

void EtcdBackend::report_alarm(const std::string& alarm) {
  std::string problem;
  if (!alarm.empty()) {
    problem = fmt::format(
        "etcd has raised its {} alarm and accepts no writes, so failover is impossible. {}, and then run `etcdctl "
        "alarm "
        "disarm`",
        alarm,
        alarm == "NOSPACE" ? "Free space with `etcdctl compact` and `etcdctl defrag`, or raise --quota-backend-bytes"
                           : "Replace the member that `etcdctl alarm list` names");
  }
  if (problem == applied_.etcd_alarm()) return;
  log(problem.empty() ? LogLevel::kInfo : LogLevel::kError, "metadata",
      problem.empty() ? "etcd's alarm has been disarmed; failover is possible again" : problem);
  applied_.set_etcd_alarm(std::move(problem));
}

HistoryHead EtcdBackend::head() const { return {applied_.state().cluster_id(), applied_.membership()->position}; }

}  // namespace braid::broker
