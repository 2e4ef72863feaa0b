#include "broker/cluster/service/cluster_service.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <utility>

#include "broker/cluster/service/limits.h"
#include "broker/cluster/service/own_status.h"
#include "broker/logging/log.h"
#include "broker/metadata/cluster_records.h"
#include "broker/metadata/cordoning.h"
#include "broker/metadata/service/cluster_decisions.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;

std::string duplicate_node_id(BrokerId id) {
  return fmt::format(
      "node.id={} is in use by a running broker with another data directory; give each broker its own node.id", id);
}

}  // namespace

ClusterService::ClusterService(LaneServices& lane, MetadataLog& metadata,
                               const std::shared_ptr<const TlsContext>& etcd_tls, std::function<void()> superseded)
    : lane_(lane),
      metadata_(metadata),
      settings_(cluster_settings(*metadata.image()->broker)),
      superseded_(std::move(superseded)),
      etcd_(std::make_unique<EtcdClient>(lane.loop(), settings_.etcd_endpoints, etcd_tls)),
      history_(*etcd_, settings_),
      backend_(lane, metadata.applied(), history_, settings_),
      leases_(*etcd_, settings_),
      lease_guard_(settings_, etcd_tls, lane.clock()),
      controller_(metadata, backend_, leases_, lane.clock()),
      work_(lane.loop()),
      first_registration_(lane.loop()),
      own_{.id = metadata.image()->node_id,
           .rack = std::string(metadata.image()->broker->text("broker.rack")),
           .supported_level = kSupportedFeatureLevel,
           .directories = directory_settings(*metadata.image()->broker)} {
  metadata_.use_backend(backend_);
  metadata_.listen([this](const MetadataChange& change) {
    controller_.metadata_changed(change);
    if (change.after.cluster->level > change.before.cluster->level)
      log(LogLevel::kInfo, "cluster", "all brokers support a higher feature level; it is now in effect",
          {{"level", std::to_string(static_cast<int>(change.after.cluster->level))}});
    work_.fire();
  });
}

asio::awaitable<std::string> ClusterService::start_metadata(std::string cluster_id_if_new, bool lost_synced_data) {
  etcd_->monitor(lane_.clock(), [this](const std::string& alarm) { backend_.report_alarm(alarm); });
  AppliedMetadata& applied = metadata_.applied();
  Result<void> loaded = co_await applied.load();
  if (loaded.has_value() && lost_synced_data && applied.membership()) {
    log(LogLevel::kWarning, "cluster",
        "recovery found that fsynced data is missing, so all replicas count as out of sync");
    ClusterMembership member = *applied.membership();
    member.store_id = random_uuid();
    auto copying = applied.copy({}, MetadataExtent::kUpdate, member);
    loaded = co_await std::move(copying);
  }
  if (loaded.has_error()) co_return fmt::format("cannot read or create the metadata log: {}", loaded.error().message());
  std::string problem = co_await await_free_node_id();
  if (problem.empty()) problem = co_await backend_.open(cluster_id_if_new);
  if (problem.empty()) problem = co_await await_free_node_id();  // an outdated copy has a new store id now
  if (problem.empty()) problem = co_await applied.open_replicas();
  if (problem.empty()) backend_.start();
  co_return problem;
}

/// Runs before a new directory records its node.id. The lease of a predecessor that lost its disk expires by itself.
asio::awaitable<std::string> ClusterService::await_free_node_id() {
  const protocol::Instant began = lane_.clock().now();
  const auto& member = metadata_.applied().membership();
  std::optional<protocol::Instant> expired_by;
  for (bool first = true;; first = false) {
    const auto holders = co_await leases_.load();
    const protocol::Instant now = lane_.clock().now();
    if (holders.has_error()) {
      std::string cause = history_.explain(holders.error());
      if (now - began >= settings_.startup_timeout) co_return cause;
      if (first)
        log(LogLevel::kWarning, "cluster", cause.append("; retrying until initial.broker.registration.timeout.ms"));
    } else if (!holders->contains(own_.id) ||
               (member && holders->at(own_.id).value == protocol::to_text(member->store_id))) {
      co_return std::string{};
    } else if (!expired_by) {
      log(LogLevel::kInfo, "cluster", "another broker holds the lease for this node.id; waiting for it to expire");
      expired_by = now + settings_.session_timeout + kLeaseExpirySlack;
    } else if (now >= *expired_by) {
      co_return duplicate_node_id(own_.id);
    }
    co_await delay(kEtcdRetryInterval);
  }
}

asio::awaitable<std::string> ClusterService::register_broker(std::vector<Endpoint> endpoints,
                                                             BrokerEpoch clean_shutdown_epoch) {
  own_.store_id = metadata_.applied().membership()->store_id;
  own_.endpoints = std::move(endpoints);
  clean_shutdown_epoch_ = clean_shutdown_epoch;
  leases_.watch([this](std::int64_t /*revision*/) { leases_changed(); });
  spawn(lane_.loop(), run());
  spawn(lane_.loop(), send_heartbeats());
  static_cast<void>(co_await first_registration_.wait(settings_.startup_timeout));
  if (registered_) co_return std::string{};
  if (holders_.contains(own_.id) && !holds_lease()) co_return duplicate_node_id(own_.id);
  if (backend_.error()) co_return history_.explain(backend_.error());
  co_return fmt::format("not registered within initial.broker.registration.timeout.ms; last error from etcd: {}",
                        etcd_->last_error());
}

asio::awaitable<void> ClusterService::run() {
  while (!left_) {
    const auto stepped = co_await step();
    if (stepped.has_error()) {  // the back end logs an outage
      holders_outdated_ = true;
      if (stepped.error() != make_error_code(MetadataErrc::lease_lost)) co_await delay(kEtcdRetryInterval);
    } else if (*stepped == ClusterStep::kIdle) {
      if (registered_) first_registration_.fire();
      static_cast<void>(co_await work_.wait(settings_.heartbeat_interval));
    }
  }
}

/// Does the most urgent thing.
asio::awaitable<Result<ClusterStep>> ClusterService::step() {
  if (withdrawing_ && !holders_outdated_) co_return ClusterStep::kIdle;
  const BrokerStatus recorded = metadata_.image()->cluster->status(own_.id);
  Result<void> done = protocol::ok();
  if (registered_ && recorded.epoch > own_.status.epoch) {
    left_ = true;
    superseded_();
  } else if (std::exchange(holders_outdated_, false)) {
    auto holders = co_await leases_.load();
    if (holders.has_error()) co_return holders.error();
    holders_ = std::move(*holders);
  } else if (!holders_.contains(own_.id)) {
    done = co_await claim_lease();
  } else if (!holds_lease()) {
    // Only a starting process replaces a key, and only that of its predecessor on the same store.
    if (registered_ || holders_.at(own_.id).value != protocol::to_text(own_.store_id)) co_return ClusterStep::kIdle;
    done = co_await leases_.remove(holders_.at(own_.id));
    holders_outdated_ = true;
  } else if (!registered_ || recorded != own_.status || !is_announced()) {
    done = co_await commit_registration();
  } else if (!raise_feature_level(*metadata_.image()).empty()) {
    done = co_await commit_feature_level();
  } else if (oldest_lease_holder(holders_) == own_.id) {
    if (controller_.is_reconciling()) first_registration_.fire();  // the elections need this broker's votes
    const auto stepped = co_await controller_.step(holders_);
    co_return stepped;
  } else {
    co_return ClusterStep::kIdle;
  }
  if (done.has_error()) co_return done.error();
  co_return ClusterStep::kWorked;
}

asio::awaitable<Result<void>> ClusterService::claim_lease() {
  Result<void> done = co_await metadata_.catch_up();  // never write to an etcd that has another history
  if (done.has_error() || left_) co_return done;
  const protocol::Instant sent_at = lane_.clock().now();
  done = co_await leases_.claim(own_.id, own_.store_id);
  if (done.has_value()) record_renewal(sent_at);
  report_to_lease_guard();
  holders_outdated_ = true;
  if (done.has_value() && registered_) {
    log(LogLevel::kWarning, "cluster", "this broker lost its lease in etcd and registers again");
    controller_.suspend_fencing(settings_.session_timeout);
  }
  co_return done;
}

asio::awaitable<Result<void>> ClusterService::commit_registration() {
  std::vector<EtcdCondition> conditions;
  conditions.push_back(leases_.unchanged(holders_, own_.id));
  auto committing = backend_.commit_if(std::move(conditions), [this] {
    const auto cluster = metadata_.state().image()->cluster;
    if (!registered_) own_.status = status_of_new_process(*cluster, own_, clean_shutdown_epoch_);
    MetadataDecision records;
    BrokerRegistration published = own_;
    if (!cluster->has_feature(FeatureLevel::kMigration)) published.directories = {};
    if (cluster->status(own_.id).epoch <= own_.status.epoch) records.push_back(record_of_broker(published));
    return records;
  });
  const auto committed = co_await std::move(committing);
  if (committed.has_value()) registered_ = true;
  co_return committed;
}

asio::awaitable<Result<void>> ClusterService::commit_feature_level() {
  auto committing = backend_.commit([this] { return raise_feature_level(*metadata_.state().image()); });
  const auto committed = co_await std::move(committing);
  co_return committed;
}

asio::awaitable<void> ClusterService::send_heartbeats() {
  while (!left_) {
    co_await delay(settings_.heartbeat_interval);
    if (wants_lease()) {
      const protocol::Instant sent_at = lane_.clock().now();
      const auto renewed = co_await leases_.renew();
      if (renewed.has_value()) record_renewal(sent_at);
      if (renewed.has_error()) leases_changed();
    }
    report_to_lease_guard();
  }
}

void ClusterService::record_renewal(protocol::Instant at) {
  renewed_at_ = at;
  metadata_.applied().set_lease_expiry(at + settings_.session_timeout);
}

/// A broker that cannot apply metadata lets its lease expire, so that the others take over.
bool ClusterService::wants_lease() const { return !left_ && !backend_.is_stuck() && !withdrawing_; }

void ClusterService::report_to_lease_guard() {
  lease_guard_.report({wants_lease() ? leases_.id() : 0, renewed_at_, lane_.clock().now()});
}

void ClusterService::report_log_wait(bool is_slow, std::chrono::nanoseconds own_wait,
                                     std::chrono::nanoseconds peer_wait) {
  const auto image = metadata_.image();
  const bool should_hand_over = is_slow || is_isolated_alone();
  if (!should_hand_over) hand_over_was_late_ = false;
  const std::chrono::nanoseconds wait = std::max(own_wait, backend_.disk_wait());
  const bool becomes_late = should_hand_over && !hand_over_was_late_ && wait >= kLateHandOverWaitFactor * peer_wait &&
                            wait >= std::chrono::milliseconds(image->broker->integer("disk.stall.timeout.ms"));
  // The peers report a finished hand-over long before this broker has stored it.
  const auto amended = metadata_.applied().amended_image();
  if (!hand_over_is_late_ && !(becomes_late && leads_a_shared_isr(amended != nullptr ? *amended : *image))) return;
  // Without etcd or another broker, nobody would fence it.
  const bool can_be_fenced = !backend_.error() && holders_.size() > holders_.count(own_.id);
  hand_over_is_late_ = can_be_fenced && shares_an_isr(*image) && is_dispensable(*image);
  hand_over_was_late_ = hand_over_was_late_ || hand_over_is_late_;
}

/// If all brokers are isolated, they keep their partitions, and none is a better target for clients.
bool ClusterService::is_isolated_alone() const {
  const auto cluster = metadata_.image()->cluster;
  return own_.status.isolated &&
         std::ranges::any_of(silent_peers_, [&](BrokerId id) { return !cluster->status(id).isolated; });
}

void ClusterService::report_disk(DiskState disk, bool is_shared) {
  const auto image = metadata_.image();
  const bool cannot_write = disk == DiskState::kHung || disk == DiskState::kUnwritable ||
                            backend_.error() == make_error_code(storage::StorageErrc::disk_full);
  // A broker without peers stays in service, because only it can serve the reads and deletions.
  const bool is_full = disk == DiskState::kFull && image->cluster->brokers.size() > 1;
  if (!cannot_write && std::exchange(own_.status.disk_full, is_full) != is_full) {
    log(is_full ? LogLevel::kWarning : LogLevel::kInfo, "cluster",
        is_full ? "the disk is full; handing over partitions and leaving the ISRs"
                : "the disk has space; rejoining the ISRs");
    own_.status.stopping = shutting_down_ || is_full;
    work_.fire();
  }
  const bool has_peers = holders_.size() > holders_.count(own_.id);
  const bool withdraws =
      hand_over_is_late_ || (cannot_write && (withdrawing_ || (has_peers && !is_shared && !is_irreplaceable(*image))));
  if (std::exchange(withdrawing_, withdraws) != withdraws) {
    const std::string_view cause = cannot_write ? "the disk accepts no writes" : "the disk is too slow for a hand-over";
    log(withdraws ? LogLevel::kWarning : LogLevel::kInfo, "cluster",
        withdraws ? fmt::format("{}; giving up the lease and closing all connections", cause)
                  : "the disk works; rejoining the cluster");
    leases_changed();
  }
  if (withdraws && !withdrawn_ && !std::exchange(giving_up_lease_, true)) spawn(lane_.loop(), give_up_lease());
  const bool etcd_is_lost = backend_.error() == make_error_code(MetadataErrc::unavailable);
  if (!withdraws && ((holds_lease() && !holders_outdated_) || etcd_is_lost)) withdrawn_ = false;
  if (withdraws || own_.status.disk_full) caught_up_ = false;
}

void ClusterService::report_peers(BrokerIds silent, bool isolated) {
  if (std::exchange(own_.status.isolated, isolated) != isolated) work_.fire();
  if (silent == silent_peers_) return;
  const BrokerIds before = std::exchange(silent_peers_, std::move(silent));
  const auto image = metadata_.image();
  for (const BrokerId id : before) {
    if (has_broker(silent_peers_, id)) continue;
    log(LogLevel::kInfo, "cluster",
        image->cluster->status(id).alive ? "a broker is reachable again" : "an unreachable broker has been fenced",
        {{"broker", std::to_string(id)}});
  }
  if (silent_peers_.empty()) return;
  log(LogLevel::kWarning, "cluster", "brokers hold a lease but are unreachable; check the inter-broker network",
      {{"brokers", fmt::format("{}", fmt::join(silent_peers_, ","))}});
}

void ClusterService::report_impaired(bool impaired) {
  if (std::exchange(own_.status.impaired, impaired) != impaired) work_.fire();
}

/// Not part of step(), which may be waiting for the disk. Without etcd nobody can take over, so the broker serves on.
asio::awaitable<void> ClusterService::give_up_lease() {
  Result<void> removed = protocol::ok();
  if (holds_lease()) removed = co_await leases_.remove(holders_.at(own_.id));
  withdrawn_ = removed.has_value();
  giving_up_lease_ = false;
  leases_changed();
}

bool ClusterService::holds_lease() const { return holders_.contains(own_.id) && leases_.is_own(holders_.at(own_.id)); }

/// A snapshot written by an earlier release has no announcements.
bool ClusterService::is_announced() const {
  const auto cluster = metadata_.image()->cluster;
  const BrokerRegistration* const recorded = cluster->find(own_.id);
  return recorded != nullptr && recorded->supported_level == own_.supported_level &&
         (recorded->directories == own_.directories || !cluster->has_feature(FeatureLevel::kMigration));
}

void ClusterService::leases_changed() {
  holders_outdated_ = true;
  work_.fire();
}

void ClusterService::peer_down(BrokerId broker, BrokerEpoch peer_epoch) {
  const BrokerStatus status = metadata_.image()->cluster->status(broker);
  if (backend_.error() || status.epoch != peer_epoch || (status.stopping && !status.disk_full) ||
      !holders_.contains(broker))
    return;
  log(LogLevel::kWarning, "cluster", "a broker refuses connections; ending its lease",
      {{"broker", std::to_string(broker)}});
  boost::asio::co_spawn(lane_.loop(), leases_.remove(holders_.at(broker)),
                        boost::asio::detached);  // or else it expires
}

std::vector<std::string_view> ClusterService::unready_reasons(const std::function<bool(const ReplicaKey&)>& is_full) {
  std::vector<std::string_view> reasons;
  const auto image = metadata_.image();
  // Losing etcd is no reason: it hits all brokers at once, they keep serving, and none of them could be restarted.
  const bool etcd_is_lost = backend_.error() == make_error_code(MetadataErrc::unavailable) ||
                            backend_.error() == make_error_code(MetadataErrc::diverged);
  if (!etcd_is_lost && backend_.is_stuck()) reasons.emplace_back("metadata cannot be applied");
  if ((!etcd_is_lost && !holds_lease()) || !image->cluster->status(own_.id).alive)
    reasons.emplace_back("the broker is fenced");
  if (own_.status.disk_full) reasons.emplace_back("the disk is full");
  if (is_isolated_alone()) reasons.emplace_back("no other broker is reachable");
  if (withdrawing_) reasons.emplace_back("the disk accepts no writes");
  if (own_.status.disk_full || withdrawing_) return reasons;
  caught_up_ = caught_up_ || (!withdrawn_ && !has_lagging_replica(*image, is_full));
  if (!caught_up_) reasons.emplace_back("replicas are catching up");
  return reasons;
}

std::vector<std::string_view> ClusterService::restart_risks() const {
  std::vector<std::string_view> risks;
  const AppliedMetadata& applied = metadata_.applied();
  if (!applied.backend_available() || !applied.etcd_alarm().empty())
    risks.emplace_back("etcd is unavailable or has an alarm, so the broker could neither hand over nor start again");
  if (is_needed_for_writes(*metadata_.image()))
    risks.emplace_back(
        "a partition would have too few in-sync replicas until another broker is running and has caught up; `braid "
        "cluster describe` names them");
  return risks;
}

asio::awaitable<void> ClusterService::hand_over(std::chrono::milliseconds timeout) {
  const protocol::Instant deadline = lane_.clock().now() + timeout;
  log(LogLevel::kInfo, "cluster", "handing over partitions");
  own_.status.stopping = shutting_down_ = true;
  work_.fire();
  while (!has_handed_over(*metadata_.image())) {
    if (backend_.error() || lane_.clock().now() >= deadline) {
      const std::string cause = backend_.error() ? history_.explain(backend_.error()) : "stop.drain.max.ms has passed";
      log(LogLevel::kWarning, "cluster", "stopping before all partitions were handed over", {{"cause", cause}});
      co_return;
    }
    co_await delay(kHandOverCheckInterval +
                   kHandOverCheckIntervalPerPartition * static_cast<std::int64_t>(metadata_.image()->partition_count));
  }
}

asio::awaitable<void> ClusterService::leave() {
  left_ = true;
  if (backend_.error() || !holds_lease()) co_return;
  const auto removed = co_await leases_.remove(holders_.at(own_.id));
  if (removed.has_error())
    log(LogLevel::kWarning, "cluster", "the lease is left to expire", {{"cause", history_.explain(removed.error())}});
}

}  // namespace braid::broker
