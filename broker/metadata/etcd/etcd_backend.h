#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/etcd/etcd_history.h"
#include "broker/metadata/etcd/limits.h"
#include "broker/metadata/metadata_backend.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/trigger.h"

namespace braid::broker {

/// A cluster's back end. One coroutine follows the history in etcd and appends this broker's decisions to it. Decisions
/// that queue up meanwhile share an entry. It must stay alive while the lane runs.
class EtcdBackend final : public MetadataBackend {
 public:
  /// The references must outlive this object.
  EtcdBackend(LaneServices& lane, AppliedMetadata& applied, EtcdHistory& history, ClusterSettings settings);

  boost::asio::awaitable<std::string> open(std::string cluster_id_if_new) override;
  /// Starts following the history and committing, once the replicas are open.
  void start() override;
  boost::asio::awaitable<protocol::Result<void>> commit(DecideMetadata decide) override;
  /// Like commit(), but fails with lease_lost unless the conditions hold at the moment of the append.
  boost::asio::awaitable<protocol::Result<void>> commit_if(std::vector<EtcdCondition> conditions,
                                                           DecideMetadata decide);

  /// Why this broker's metadata may be outdated, if the latest attempt to read or append failed.
  const boost::system::error_code& error() const { return error_; }
  /// Whether something other than an outage of etcd keeps this broker from applying metadata.
  bool is_stuck() const;
  /// While an entry is being stored, no commit can begin: how long it or the oldest commit has waited. Otherwise 0.
  std::chrono::nanoseconds disk_wait() const;
  /// Logs and publishes that etcd has raised the alarm of this name, or has none if it is empty.
  void report_alarm(const std::string& alarm);

 private:
  struct Commit;
  using Commits = std::vector<std::shared_ptr<Commit>>;

  boost::asio::awaitable<void> run();
  boost::asio::awaitable<void> follow();
  boost::asio::awaitable<void> commit_queued();
  MetadataDecision decide_queued(Commits& batch);
  boost::asio::awaitable<HistoryAppend> append(const PreparedEntry& entry);
  boost::asio::awaitable<void> handle_conflict(const Commits& batch);
  boost::asio::awaitable<void> pause(std::chrono::milliseconds duration);
  boost::asio::awaitable<protocol::Result<void>> apply(HistoryUpdate& update);
  boost::asio::awaitable<void> write_snapshot();
  void report(const boost::system::error_code& outcome);
  HistoryHead head() const;

  LaneServices& lane_;
  AppliedMetadata& applied_;
  EtcdHistory& history_;
  const ClusterSettings settings_;
  Trigger work_;
  std::deque<std::shared_ptr<Commit>> queue_;  // in arrival order; a commit stays until it is finished or times out
  bool behind_ = true;                         // etcd may have entries that are not applied yet
  std::int64_t own_revision_ = -1;             // of this broker's latest append, whose watch event is no news
  Backoff pause_to_request_{kAppendPauseMin, kAppendPauseMax};
  std::size_t bytes_since_snapshot_ = 0;
  std::optional<protocol::Instant> applying_since_;
  bool writing_snapshot_ = false;
  bool timed_out_ = false;  // a commit has, since etcd last responded
  boost::system::error_code error_;
};

}  // namespace braid::broker
