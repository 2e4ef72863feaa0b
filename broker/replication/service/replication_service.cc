#include "broker/replication/service/replication_service.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "broker/cluster/model/cluster_image.h"
#include "broker/cluster/model/partition_image.h"
#include "broker/config/cluster_settings.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/service/cluster_decisions.h"
#include "broker/partition/epoch_end.h"
#include "broker/partition/hosted_store.h"
#include "broker/replication/service/amended_image.h"
#include "broker/replication/service/limits.h"
#include "broker/replication/service/replica_selector.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

std::chrono::milliseconds configured_interval(const Config& config, std::string_view key) {
  return std::clamp(std::chrono::milliseconds(config.integer(key)), kReplicaIntervalMin, kReplicaIntervalMax);
}

ReplicatorSettings replicator_settings(const Config& config) {
  const auto rate = [&](std::string_view key) {
    const std::int64_t bytes = config.integer(key);
    return bytes == INT64_MAX ? 0 : std::max<std::int64_t>(bytes, 1);
  };
  return {.lag_time_max = configured_interval(config, "replica.lag.time.max.ms"),
          .stream_timeout = configured_interval(config, "replica.socket.timeout.ms"),
          .voter_wait = std::chrono::milliseconds(config.integer("replica.election.wait.ms")),
          .silence_max = std::max<std::chrono::milliseconds>(cluster_settings(config).session_timeout, kPeerSilenceMin),
          .slow_time = configured_interval(config, "disk.stall.timeout.ms"),
          .leader_bytes_per_second = rate("leader.replication.throttled.rate"),
          .follower_bytes_per_second = rate("follower.replication.throttled.rate")};
}

/// A restore begins a new generation, whose indexes may be lower.
std::int64_t metadata_version_at(const HistoryPosition& position) {
  constexpr int kIndexBits = 48;
  return position.generation << kIndexBits | position.index;
}

bool leads_any_partition(const MetadataImage& image, BrokerId broker) {
  for (const auto& topic : image.by_id) {
    for (std::int32_t index = 0; index < topic->partition_count; ++index)
      if (const PartitionState* const state = topic->partitions.find(index);
          state != nullptr && state->leader == broker)
        return true;
  }
  return false;
}

void add_watermark(const ReplicaKey& key, const Partition& partition, std::vector<SavedHighWatermark>& all) {
  const storage::Offset offset = partition.high_watermark();
  if (offset.value > 0) all.push_back({key, offset, epoch_at(partition.view(), storage::Offset{offset.value - 1})});
}

void log_freshness(Freshness freshness) {
  switch (freshness) {
    case Freshness::kCurrent:
      return log(LogLevel::kInfo, "cluster", "this broker is in contact with the cluster again");
    case Freshness::kAmended:
      return log(LogLevel::kWarning, "cluster",
                 "this broker has missed a change of leaders, because etcd is unreachable or a disk is slow; giving "
                 "clients the leaders that other brokers have reported");
    case Freshness::kUnknown:
      return log(LogLevel::kWarning, "cluster",
                 "neither etcd nor a majority of the brokers is reachable, so other brokers may have taken over; "
                 "making clients reconnect");
    case Freshness::kOutdated:
      return log(LogLevel::kWarning, "cluster",
                 "another broker has newer metadata, in which this one is fenced or replaced; sending clients to the "
                 "others. Check the connection to etcd, and the disk");
  }
}

}  // namespace

ReplicationService::ReplicationService(PartitionRegistry& registry, MetadataLog& metadata, Workers& workers,
                                       MappedReads& mapped_reads, Peers& peers, BrokerId self,
                                       storage::FileSystem* files)
    : registry_(registry),
      metadata_(metadata),
      workers_(workers),
      peers_(peers),
      self_(self),
      files_(files),
      logs_(registry, mapped_reads,
            [this](std::uint64_t read_id, std::span<const CatchUpBatches> results) {
              replicator_->read_finished(read_id, results);
              flush_soon();
            }),
      copies_(registry, logs_, workers, files,
              [this](const ReplicaKey& key, const ReplacedFrom& outcome) {
                replicator_->files_finished(key, outcome);
                flush_soon();
              }),
      damage_watch_(registry),
      timer_(registry.lane().loop()),
      save_soon_(registry.lane().loop()) {
  const storage::TopicId metadata_topic = protocol::uuid_from_halves(0, 1);
  registry_.replicate(*this, metadata_topic);
}

void ReplicationService::start(BrokerEpoch epoch, std::function<asio::io_context&()> next_loop,
                               std::function<void(BrokerId, BrokerEpoch)> on_peer_down) {
  image_ = metadata_.image();
  const Config& config = *image_->broker;
  if (!selects_by_rack(config) && !config.text("replica.selector.class").empty())
    log(LogLevel::kWarning, "replication", "unsupported replica.selector.class; consumers fetch from leaders",
        {{"supported", std::string(kRackAwareSelector)}});
  const ReplicatorSettings settings = replicator_settings(config);
  replicator_.emplace(self_, epoch, logs_, copies_, static_cast<ReplicatorHost&>(*this),
                      static_cast<BrokerStatuses&>(*this));
  replicator_->configure(settings);
  streams_.emplace(lane_, peers_, *replicator_,
                   PeerStreams::Options{.cluster_id = std::string(metadata_.state().cluster_id()),
                                        .self = self_,
                                        .epoch = epoch,
                                        .write_timeout = settings.stream_timeout,
                                        .next_loop = std::move(next_loop),
                                        .on_events = [this] { flush_soon(); },
                                        .on_peer_down = std::move(on_peer_down),
                                        .on_clock = on_clock_,
                                        .may_probe = [this] { return has_feature(FeatureLevel::kPartialFailures); }});
  for (HostedStore* const store : registry_.stores().all()) progressed(*store);
  // The earlier listeners have closed the store's replicas. Catch-up for the others must not wait for its writes.
  registry_.stores().on_failure([this](const HostedStore& store) {
    if (!lane_.failed()) ignore_log(store);
  });
  report_membership();
  flush();  // gives the Replicator the time
  follow_brokers();
  load_watermarks();
  copies_.find_existing();
  // Proposals follow this order. A commit that changes neighbours copies few nodes of the indexes by name.
  for (const auto& topic : image_->by_name) follow_topic(nullptr, *topic);
  copies_.remove_unclaimed();
  remembered_.clear();
  std::vector<ReplicaKey> hosted;
  hosted.reserve(replicas_.size());
  for (const auto& entry : replicas_) hosted.push_back(entry.first);
  damage_watch_.start(std::move(hosted),
                      [this](const ReplicaKey& key, storage::Offset offset) { repair(key, offset); });
  metadata_.listen([this](const MetadataChange& change) { follow(change); });
  if (files_ != nullptr) spawn(lane_.loop(), keep_saving_watermarks());
  flush_soon();
}

// -- metadata

void ReplicationService::follow(const MetadataChange& change) {
  image_ = metadata_.image();
  leads_partitions_.clear();
  report_membership();
  if (change.before.broker != change.after.broker) replicator_->configure(replicator_settings(*image_->broker));
  if (change.before.cluster != change.after.cluster) follow_brokers();
  for (const auto& [before, after] : change.topics)
    if (after != nullptr && before != after) follow_topic(before.get(), *after);
  for (const ReplicaKey& key : std::exchange(opened_, {}))
    if (const TopicImage* const topic = image_->find(key.topic)) follow_partition(*topic, key.index);
  if (health_.freshness != Freshness::kCurrent) amend_image();
  flush_soon();
}

void ReplicationService::report_membership() {
  const AppliedMetadata& applied = metadata_.applied();
  const MembershipReport membership{metadata_version_at(applied.membership()->position),
                                    applied.may_be_fenced(lane_.clock().now()), image_->cluster->brokers.size() > 1};
  // A broker without streams has no timer that is short enough for the reconnects.
  if (std::exchange(membership_, membership) == membership && health_.freshness == Freshness::kCurrent) return;
  replicator_->report_membership(membership);
  flush_soon();
}

void ReplicationService::follow_health(const ReplicatorHealth& health) {
  const ReplicatorHealth before = std::exchange(health_, health);
  if (health.is_slow != before.is_slow)
    log(health.is_slow ? LogLevel::kWarning : LogLevel::kInfo, "replication",
        health.is_slow ? "a disk is much slower than those of other brokers; handing over its partitions and leaving "
                         "the ISRs that can do without it"
                       : "the disk has normal speed again; rejoining the ISRs");
  if (health.presumed_dead != before.presumed_dead) metadata_.applied().set_presumed_dead(health.presumed_dead);
  if (health.freshness != before.freshness || health.report_count != before.report_count) amend_image();
  if (health.freshness == before.freshness) return;
  log_freshness(health.freshness);
  metadata_.applied().set_outdated(health.freshness == Freshness::kOutdated);
  for (const auto& [key, replica] : replicas_) replica.partition().changed();  // a follower may have waiting consumers
}

// Otherwise the metadata itself follows a report at once, or the broker is outdated and sends its clients away.
void ReplicationService::amend_image() {
  const bool lags = health_.freshness == Freshness::kAmended || health_.freshness == Freshness::kUnknown;
  if (!lags) return metadata_.applied().set_amended_image(std::nullopt);
  const std::vector<ReportedLeader> leaders = replicator_->reported_leaders();
  metadata_.applied().set_amended_image(amended_image(*image_, leaders));
  // A fetch session looks at a partition again only when it has changed.
  for (const ReportedLeader& each : leaders) logs_.replica(each.key).partition().changed();
}

void ReplicationService::follow_brokers() {
  std::map<BrokerId, PeerStreams::LiveBroker> live;
  for (const auto& [id, broker] : image_->cluster->brokers) {
    if (id == self_ || !broker.status.alive) continue;
    if (const Endpoint* const endpoint = broker.endpoint(peers_.listener_name())) {
      live[id] = {broker.status.epoch, {endpoint->host, endpoint->port}};
    } else {
      warn_once("replication", "cannot replicate with a broker that lacks the inter-broker listener",
                {{"broker", std::to_string(id)}, {"listener", peers_.listener_name()}});
    }
  }
  streams_->set_live_brokers(std::move(live));
  save_soon_.fire();  // one failure is often followed by another
}

void ReplicationService::follow_topic(const TopicImage* before, const TopicImage& topic) {
  const PartitionTable none;
  for (const std::int32_t index : topic.partitions.changed_since(before != nullptr ? before->partitions : none))
    follow_partition(topic, index);
}

void ReplicationService::follow_partition(const TopicImage& topic, std::int32_t index) {
  Partition* const partition = registry_.find(topic.id, index);
  const PartitionState* const state = topic.partitions.find(index);
  if (partition == nullptr || state == nullptr) return;
  if (!has_broker(state->replicas, self_)) return removed(*partition);  // its removal waits for log space
  const ReplicaKey key{topic.id, index};
  replicas_.try_emplace(key, registry_, *partition, *replicator_).first->second.set_state(*state, self_);
  const auto saved = remembered_.find(key);
  replicator_->update(key, *state,
                      saved == remembered_.end() ? storage::Offset{} : saved->second.within(partition->view()),
                      storage::LeaderEpoch{topic.partitions.image(index)->last_lossy_election.leader_epoch});
  partition->changed();  // the ISR decides which replica serves a waiting consumer
}

BrokerStatus ReplicationService::status(BrokerId broker) const { return image_->cluster->status(broker); }

FeatureLevel ReplicationService::feature_level() const { return image_->cluster->level; }

ThrottledSides ReplicationService::throttled(const ReplicaKey& key, BrokerId follower) const {
  const TopicSettings& settings = logs_.replica(key).partition().settings();
  return {settings.leader_throttled.contains(key.index, self_),
          settings.follower_throttled.contains(key.index, follower)};
}

bool ReplicationService::rewrites_records(const ReplicaKey& key) const {
  return is_internal_topic(logs_.replica(key).partition().topic().name);
}

// The leader of a schedule topic delivers its records to the leaders of the target.
bool ReplicationService::hosts_coordinator(const ReplicaKey& key) const {
  return rewrites_records(key) || logs_.replica(key).partition().settings().schedule.has_value();
}

std::size_t ReplicationService::activity_class(const ReplicaKey& key) const {
  return hosts_coordinator(key) ? 0 : logs_.idle_time_class(key);
}

bool ReplicationService::leads_partitions(BrokerId broker) const {
  const auto [known, is_new] = leads_partitions_.try_emplace(broker);
  if (is_new) known->second = leads_any_partition(*image_, broker);
  return known->second;
}

asio::awaitable<void> ReplicationService::commit_proposals() {
  const std::vector<ReplicaProposal> proposals = replicator_->take_proposals(kPartitionChangesPerCommitMax);
  if (!proposals.empty()) {
    auto commit =
        metadata_.commit([this, &proposals] { return apply_proposals(*metadata_.state().image(), proposals); });
    const protocol::Result<void> outcome = co_await std::move(commit);
    if (outcome.has_error()) {  // the metadata log reports the cause, and the Replicator proposes again
      failed_proposals_ += proposals.size();
      co_await delay(kProposalRetryPause);
    }
  }
  committing_ = false;
  flush_soon();
}

// -- the stores

void ReplicationService::appended(Partition& partition, protocol::ByteView batch, const storage::Appended& where,
                                  const storage::BatchLoan* loan) {
  HostedReplica& replica = *partition.replica();
  replica.add_uncommitted(batch.size());
  logs_.appended(partition.store(), where.end_position);
  replicator_->appended(replica.key(), {where.base, where.end, partition.leader_epoch(), batch, loan},
                        position_in_log(partition.store().index(), where.end_position));
  flush_soon();
}

void ReplicationService::progressed(HostedStore& store) {
  const storage::Progress progress = store.log().progress();
  storage::Progress& reported = reported_[store.index()];
  if (!replicator_ || (progress.written == reported.written && progress.synced == reported.synced)) return;
  reported = progress;
  replicator_->progressed(position_in_log(store.index(), progress.written),
                          position_in_log(store.index(), progress.synced));
  flush();
}

void ReplicationService::report_full(StoreMask full) {
  if (std::exchange(full_stores_, full) == 0 && full == 0) return;
  std::vector<ReplicaKey> keys;
  for (const auto& [key, replica] : replicas_) {
    const bool is_full = (replica.partition().store().mask() & full) != 0;
    replicator_->set_full(key, is_full);
    if (is_full) keys.push_back(key);
  }
  flush();
  full_replicas_.withdraw(keys);
}

void ReplicationService::report_stall(std::chrono::nanoseconds stall) {
  replicator_->report_stall(stall);
  if (stall.count() > 0 || health_.stalls_alone) flush();
}

// Saving the high watermarks is a small write with an fsync, and does no harm at any time.
void ReplicationService::probe_disk() {
  probe_requested_ = true;
  save_soon_.fire();
  if (files_ == nullptr) post_to(lane_.loop(), [this] { replicator_->probe_finished(); });
}

void ReplicationService::ignore_log(const HostedStore& store) {
  const storage::LogPosition end{position_in_log(store.index() + 1, {}).value - 1};
  replicator_->progressed(end, end);
  flush_soon();
}

void ReplicationService::start_moved(Partition& partition) {
  if (!partition.is_leader()) return;
  replicator_->trimmed(partition.replica()->key());
  flush_soon();
}

// Posted, because the read may have been made during a call from the Replicator.
void ReplicationService::found_corrupt(const Partition& partition, storage::Offset offset) {
  post_to(lane_.loop(),
          [this, key = ReplicaKey{partition.topic().id, partition.place().index}, offset] { repair(key, offset); });
}

void ReplicationService::repair(const ReplicaKey& key, storage::Offset offset) {
  if (!replicas_.contains(key)) return;
  if (replicator_->damaged(key, offset))
    log(LogLevel::kWarning, "replication",
        "found a corrupt batch; the replica will be copied again once others are in sync",
        {{"topic", logs_.replica(key).partition().topic().name},
         {"partition", std::to_string(key.index)},
         {"offset", std::to_string(offset.value)}});
  flush_soon();
}

void ReplicationService::opened(const Partition& partition) {
  if (replicator_) opened_.push_back({partition.topic().id, partition.place().index});
}

void ReplicationService::removed(Partition& partition) {
  if (partition.replica() == nullptr) return;
  const ReplicaKey key = partition.replica()->key();
  partition.replica()->set_duty({});
  replicator_->remove(key);
  replicas_.erase(key);
  watermarks_unsaved_ = true;
}

asio::awaitable<protocol::Result<void>> ReplicationService::confirm_epoch(const Partition& partition,
                                                                          protocol::Instant deadline) {
  flush_soon();
  return confirmations_.await(replicator_->confirmer().request(partition.replica()->key()), deadline);
}

void ReplicationService::watermarks_changed(const ReplicaKey& key, const ReplicaWatermarks& watermarks) {
  watermarks_unsaved_ = true;
  logs_.replica(key).set_watermarks(watermarks);
}

// -- streams

void ReplicationService::send(BrokerId peer, const StreamMessage& message) {
  MessageStream* const stream = streams_->find(peer);
  if (stream == nullptr) return;
  stream->send(message, logs_.mapped_chunk());
  if (const auto* const append = std::get_if<StreamAppend>(&message)) {
    sent_bytes_ += append->batch.bytes.size();
    if (logs_.replica(append->session.key).is_adding(peer)) sent_reassigned_bytes_ += append->batch.bytes.size();
  }
}

std::size_t ReplicationService::unsent_bytes(BrokerId peer) const {
  const MessageStream* const stream = streams_->find(peer);
  return stream == nullptr ? 0 : stream->unsent_bytes();
}

void ReplicationService::flush_soon() {
  if (std::exchange(flush_posted_, true)) return;
  post_to(lane_.loop(), [this] {
    flush_posted_ = false;
    flush();
  });
}

void ReplicationService::flush() {
  const protocol::Instant now = lane_.clock().now();
  const protocol::Instant due = replicator_->flush(now);
  streams_->flush();
  confirmations_.release(replicator_->confirmer());
  follow_health(replicator_->health());
  const PeerContacts& contacts = replicator_->contacts();
  if (std::exchange(contacts_version_, contacts.version()) != contacts.version() && on_contacts_)
    on_contacts_(contacts);
  if (replicator_->has_proposals() && !std::exchange(committing_, true)) spawn(lane_.loop(), commit_proposals());
  if (timer_due_ && *timer_due_ <= due) return;
  timer_due_ = due;
  timer_.expires_after(due - now);
  timer_.on_expiry([this] {
    timer_due_.reset();
    flush();
  });
}

// -- high watermarks across restarts

void ReplicationService::load_watermarks() {
  if (files_ == nullptr) return;
  const auto loaded = load_high_watermarks(*files_);
  if (loaded.has_error())
    return log(LogLevel::kWarning, "replication",
               "cannot read the saved high watermarks; the replicas will agree on them again",
               {{"cause", loaded.error().message()}});
  for (const SavedHighWatermark& each : *loaded) remembered_.emplace(each.key, each);
}

asio::awaitable<std::vector<SavedHighWatermark>> ReplicationService::take_watermarks() {
  watermarks_unsaved_ = false;
  std::vector<SavedHighWatermark> all;
  Pacer pacer;
  for (auto next = replicas_.begin(); next != replicas_.end();) {
    const ReplicaKey key = next->first;
    add_watermark(key, next->second.partition(), all);
    ++next;
    if (!pacer.due()) continue;
    co_await pacer.yield();
    next = replicas_.upper_bound(key);
  }
  co_return all;
}

/// Any thread.
void ReplicationService::save_watermarks(const std::vector<SavedHighWatermark>& all) const {
  if (const auto saved = save_high_watermarks(*files_, all); saved.has_error())
    warn_once("replication", "cannot save the high watermarks", {{"cause", saved.error().message()}});
}

asio::awaitable<void> ReplicationService::keep_saving_watermarks() {
  const auto interval = configured_interval(*image_->broker, "replica.high.watermark.checkpoint.interval.ms");
  while (!lane_.failed()) {
    static_cast<void>(co_await save_soon_.wait(interval));
    const bool is_probe = std::exchange(probe_requested_, false);
    if (!watermarks_unsaved_ && !is_probe) continue;
    const std::vector<SavedHighWatermark> all = co_await take_watermarks();
    const auto save = [this, &all] { save_watermarks(all); };
    co_await workers_.finish(lane_.loop(), save);
    if (!is_probe) continue;
    replicator_->probe_finished();
    flush_soon();
  }
}

void ReplicationService::close() {
  if (!replicator_ || files_ == nullptr) return;
  std::vector<SavedHighWatermark> all;
  for (const auto& [key, replica] : replicas_) add_watermark(key, replica.partition(), all);
  save_watermarks(all);
}

}  // namespace braid::broker
