#include "broker/directories/placement/directory_placement.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/directories/placement/copy_opening.h"
#include "broker/directories/placement/directory_choice.h"
#include "broker/directories/placement/loss_reports.h"
#include "broker/directories/placement/remote_continuation.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/limits.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/partition/write_retry.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/errors.h"

namespace braid::broker {

namespace asio = boost::asio;
using protocol::Result;
using storage::StorageErrc;

DirectoryPlacement::DirectoryPlacement(PartitionRegistry& registry, MetadataLog& metadata, DirectoryLedger& ledger,
                                       const DeclaredLosses& lost)
    : registry_(registry),
      metadata_(metadata),
      ledger_(ledger),
      lost_(lost),
      offline_(registry, metadata, [this](const Key& key) { enqueue(key); }),
      mover_(registry, metadata, ledger,
             [this](const Key& key) {
               has_spare_copies_ = true;
               enqueue(key);
             }),
      spare_copies_(registry, metadata, ledger, mover_, [this](const Key& key) { spare_copy_changed(key); }),
      work_(registry.lane().loop()) {
  metadata.applied().use_replicas(*this);
}

void DirectoryPlacement::enqueue(const Key& key) {
  pending_.add(key);
  work_.fire();
}

void DirectoryPlacement::spare_copy_changed(const Key& key) {
  if (Partition* const partition = find(key); partition != nullptr && spare_copies_.is_contested(key)) {
    offline_.set_away(key);
    offline_.publish();
    registry_.close(*partition);
  }
  has_spare_copies_ = true;
  enqueue(key);
  if (!started_) registry_.lane().wake_moved();
}

void DirectoryPlacement::store_opened() {
  has_spare_copies_ = true;
  for (const Key& key : offline_.keys()) pending_.add(key);
  for (const auto& entry : ledger_.record().partitions)
    if (loaded_ && !is_assigned(entry.first)) pending_.add(entry.first);
  work_.fire();
}

void DirectoryPlacement::store_failed(const HostedStore& store) {
  std::vector<Partition*> closing = registry_.partitions();
  std::erase_if(closing, [&](const Partition* partition) { return &partition->store() != &store; });
  for (const Partition* const partition : closing) offline_.set_away({partition->topic().id, partition->place().index});
  offline_.publish();
  for (Partition* const partition : closing) registry_.close(*partition);
  for (const Key& key : offline_.keys()) enqueue(key);  // some may have been about to return
  has_spare_copies_ = true;                             // a contest may have lost one of its copies
  work_.fire();
}

void DirectoryPlacement::move(const Partition& partition, HostedStore& target) {
  const Key key{partition.topic().id, partition.place().index};
  mover_.move(partition, target);
  enqueue(key);  // saves the ledger
}

void DirectoryPlacement::resume_moves() {
  moves_allowed_ = true;
  mover_.resume();
}

asio::awaitable<Result<void>> DirectoryPlacement::open() {
  const auto image = metadata_.image();
  for (const auto& topic : image->by_id)
    for (std::int32_t index = 0; index < topic->partition_count; ++index)
      if (image->hosts(*topic, index, image->node_id)) pending_.add({topic->id, index});
  for (const auto& entry : ledger_.record().partitions) pending_.add(entry.first);
  loaded_ = true;
  if (ledger_.has_file() && !metadata_.clustered()) producers_.start(metadata_.state().next_producer_id());
  Result<storage::LogPosition> done = co_await reconciled();
  LaneServices& lane = registry_.lane();
  const protocol::Instant deadline = lane.clock().now() + kContestStartupWait;
  const auto is_unsettled = [this] { return spare_copies_.has_contested() || has_spare_copies_; };
  while (done.has_value() && is_unsettled() && lane.clock().now() < deadline && !lane.failed()) {
    if (!has_spare_copies_) static_cast<void>(co_await lane.moved_by(deadline));
    done = co_await reconciled();
  }
  // Only a running broker can delete or move records, so it starts without the partitions that have no space.
  // What it had before it gained directories is recorded only at startup, and would count as a spare copy later.
  if (done.has_error() && (done.error() != make_error_code(StorageErrc::disk_full) ||
                           has_stored_records(registry_.stores(), *metadata_.image(), uncreated_)))
    co_return done.error();
  started_ = true;
  if (const std::size_t count = registry_.offline()->size(); count > 0)
    log(LogLevel::kError, "storage",
        "partitions are offline, because their directory is offline or full, or lacks them",
        {{"partitions", std::to_string(count)}});
  spawn(registry_.lane().loop(), work());
  co_return protocol::ok();
}

void DirectoryPlacement::update(const MetadataChange& change) {
  for (const TopicChange& topic : change.topics)
    if (topic.after != nullptr) registry_.set_settings(topic.after->id, topic.after->settings);
  const bool was_idle = !pending_.has_next();
  for (const Key& key : close_logs_below_remote_end(registry_, change)) pending_.add(key);
  KeyList changed = changed_partitions(change);
  const bool is_large = changed.size() > PendingReplicas::kPerRoundMax;
  std::erase_if(changed, [&](const Key& key) { return !needs_round(change.after, key, is_large); });
  if (!pending_.add_or_defer(changed)) return work_.fire();
  if (was_idle && pending_.has_next() && !ledger_.has_file()) reconcile_without_waiting();
  if (pending_.has_next()) work_.fire();
}

/// A cluster's metadata is durable before it is applied, and replication expects a replica to go at once. Only the
/// replicas of a topic that a large change has deleted wait for their round, because no request can find them.
bool DirectoryPlacement::needs_round(const MetadataImage& image, const Key& key, bool is_large_change) {
  Partition* const partition = find(key);
  if (partition == nullptr) return is_assigned_in(image, key) || ledger_.find(key) || uncreated_.contains(key);
  if (is_assigned_in(image, key)) return false;
  const bool goes_at_once = metadata_.clustered() && (!is_large_change || image.find(key.first) != nullptr);
  if (goes_at_once && registry_.remove(*partition).has_value()) ledger_.erase(key);
  return true;
}

asio::awaitable<void> DirectoryPlacement::work() {
  while (!registry_.lane().failed()) {
    const Result<storage::LogPosition> done = co_await reconciled();
    if (done.has_error())
      warn_once("metadata", "cannot create or remove a partition; retrying", {{"cause", done.error().message()}});
    if (done.has_error() || !postponed_.empty()) {
      co_await delay(kReplicaRetryInterval);
      for (const Key& key : std::exchange(postponed_, {})) pending_.add(key);
    } else {
      static_cast<void>(co_await work_.wait());
    }
  }
}

asio::awaitable<Result<storage::LogPosition>> DirectoryPlacement::reconciled() {
  const bool has_work = pending_.has_next() || pending_.backlog_size() > 0 || has_spare_copies_ || reconciling_;
  if (!loaded_ || !has_work) co_return end_position_;
  co_await ledger_.lock();
  reconciling_ = true;
  Result<void> done = protocol::ok();
  for (std::size_t left = pending_.backlog_size();;) {
    // After an error one round takes the rest, which may have removals that free space.
    const std::size_t count = done.has_value() ? std::min(left, PendingReplicas::round_size(ledger_.has_file())) : left;
    pending_.admit(count);
    left -= count;
    const Result<void> round = co_await reconcile_pending();
    if (done.has_value()) done = round;
    if (left == 0) break;
    co_await yield_between_rounds(registry_.stores().replication());
  }
  if (done.has_error()) work_.fire();
  reconciling_ = false;
  if (moves_allowed_) mover_.resume();  // a partition or a directory may have returned
  ledger_.unlock();
  if (done.has_error()) co_return done.error();
  co_return end_position_;
}

/// One round, with the ledger locked.
asio::awaitable<Result<void>> DirectoryPlacement::reconcile_pending() {
  const KeyList keys = pending_.take();
  Result<void> done = protocol::ok();
  if (!keys.empty() || has_spare_copies_) done = co_await reconcile(keys);
  while (is_round_worth_retrying(done.error()) && !registry_.lane().failed()) {
    co_await registry_.lane().moved();
    done = co_await reconcile(keys);
  }
  // What lacks space is retried in the background, so that it does not fail the changes that free some.
  if (is_refused_for_space(done)) {
    postponed_.insert(keys.begin(), keys.end());
  } else if (done.has_error()) {
    for (const Key& key : keys) pending_.add(key);
  }
  co_return done;
}

/// Only for the partitions of the current change, whose listeners run next and so need no separate announcement. What
/// fails is left to reconcile().
void DirectoryPlacement::reconcile_without_waiting() {
  if (!ledger_.try_lock()) return;
  const KeyList keys = pending_.take();
  Round round = begin_round(keys, metadata_.image());
  Result<void> done = remove_unassigned(round);
  if (done.has_value()) {
    find_unplaced(round);
    done = create(round);
    serve(open_recorded(round));
  }
  if (done.has_error())
    for (const Key& key : keys) pending_.add(key);
  ledger_.unlock();
}

asio::awaitable<Result<void>> DirectoryPlacement::reconcile(const KeyList& keys) {
  const auto durable = metadata_.image();
  Result<void> done = protocol::ok();
  if (ledger_.has_file()) {
    // No other store may act on metadata that a power loss could take back.
    HostedStore& metadata_store = registry_.stores().metadata_store();
    StorePositions metadata_end;
    metadata_end.add(metadata_store, metadata_store.appended_end());
    done = co_await metadata_end.synced_unless_full(registry_.lane());
  }
  Round round = begin_round(keys, durable);
  if (done.has_value()) done = remove_unassigned(round);
  // Without space, the round still opens the partitions that exist.
  if (done.has_error() && !is_refused_for_space(done)) co_return done;
  if (done.has_value()) co_await forget_deleted(std::move(round.deleted));
  follow_metadata(round);
  find_unplaced(round);
  if (done.has_value()) done = co_await create_and_record(round);
  follow_metadata(round);
  for (const Replica* const replica : round.unplaced) {
    if (replica->topic == nullptr || is_round_worth_retrying(done.error())) continue;
    uncreated_.insert(replica->key);
    offline_.set_away(replica->key);  // in a cluster another replica takes over
  }
  metadata_.applied().announce_late_replicas(serve(open_recorded(round)));
  if (done.has_value() && std::exchange(has_spare_copies_, false) && ledger_.has_file()) {
    done = spare_copies_.sweep(*round.durable);  // those of what is open now
    if (done.has_error()) has_spare_copies_ = true;
  }
  co_return done;
}

/// A key that has been assigned since `durable` is pending again, and is left to the next round.
DirectoryPlacement::Round DirectoryPlacement::begin_round(const KeyList& keys,
                                                          std::shared_ptr<const MetadataImage> durable) const {
  Round round{.durable = durable, .image = std::move(durable)};
  round.replicas.reserve(keys.size());
  for (const Key& key : keys) {
    if (const TopicImage* const topic = assigned_topic(*round.durable, key)) {
      if (find(key) == nullptr) round.replicas.push_back({key, topic});
    } else if (!is_assigned(key)) {
      round.deleted.push_back(key);
    }
  }
  return round;
}

/// Removals come first, because they free space and names.
Result<void> DirectoryPlacement::remove_unassigned(const Round& round) {
  for (const Key& key : round.deleted) {
    if (Partition* const partition = find(key)) {
      const HostedStore& store = partition->store();
      TRY(const storage::LogPosition position, registry_.remove(*partition));
      note_position(store, position);
    }
    for (const HostedStore* const store : registry_.stores().all())
      if (!store->failed() && find_stored(*store, key.first, key.second)) has_spare_copies_ = true;
    if (metadata_.clustered()) ledger_.erase(key);  // see forget_deleted() otherwise
    offline_.erase(key);
    uncreated_.erase(key);
  }
  if (has_spare_copies_) return spare_copies_.sweep(*round.durable);
  return protocol::ok();
}

void DirectoryPlacement::note_position(const HostedStore& store, storage::LogPosition position) {
  if (&store == &registry_.stores().metadata_store()) end_position_ = std::max(end_position_, position);
}

/// A single broker records a deleted partition until it is durably gone, so that SpareCopies never takes it for a
/// new one. The partitions must have been removed from all online stores, except the target of a running move.
asio::awaitable<void> DirectoryPlacement::forget_deleted(std::vector<Key> keys) {
  const auto is_away = [this](const storage::DirectoryId& id) {
    return ledger_.store_of(id) == nullptr && !lost_.directories.contains(id);
  };
  std::erase_if(keys, [&](const Key& key) {
    const std::optional<storage::DirectoryId> id = ledger_.find(key);
    if (!id || is_away(*id) || mover_.copy_target(key) != nullptr) return true;
    return ledger_.record().moves.contains(key) && is_away(ledger_.record().moves.at(key));
  });
  if (keys.empty()) co_return;
  StorePositions positions;
  for (HostedStore* const store : registry_.stores().all())
    if (!store->failed()) positions.add(*store, store->parts().relocation->changes().end());
  const Result<void> synced = co_await positions.synced_unless_full(registry_.lane());
  for (const Key& key : keys) {
    if (synced.has_value()) {
      ledger_.erase(key);
    } else if (is_refused_for_space(synced)) {
      postponed_.insert(key);
      work_.fire();
    } else {
      enqueue(key);
    }
  }
}

/// After each wait, so that the steps between waits need not look at the metadata again.
void DirectoryPlacement::follow_metadata(Round& round) {
  const auto before = std::exchange(round.image, metadata_.image());
  if (before == round.image) return;
  for (Replica& replica : round.replicas) {
    if (replica.topic != nullptr) replica.topic = assigned_topic(*round.image, replica.key);
    if (replica.topic == nullptr) enqueue(replica.key);
  }
}

void DirectoryPlacement::find_unplaced(Round& round) {
  for (Replica& replica : round.replicas)
    if (replica.topic != nullptr && must_create(replica, *round.image)) round.unplaced.push_back(&replica);
  std::ranges::reverse(round.unplaced);
  // Should such a directory turn up again, it is then refused instead of being cleared of its partitions.
  for (const storage::DirectoryId& id : lost_.directories)
    if (ledger_.partition_count(id) == 0) ledger_.forget_directory(id);
}

/// Carries out plan_replica(), except for the creation.
bool DirectoryPlacement::must_create(Replica& replica, const MetadataImage& image) {
  const Key& key = replica.key;
  const DirectoryLedger::Location place = ledger_.locate(key);
  const bool is_missing = place.id && !place.stored;
  switch (plan_replica({.is_contested = spare_copies_.is_contested(key),
                        .is_recorded = place.id.has_value(),
                        .directory_is_online = place.store != nullptr,
                        .is_stored = place.stored.has_value(),
                        .directory_is_lost = is_missing && lost_.directories.contains(*place.id),
                        .is_declared_lost = is_missing && lost_.has_partition(*replica.topic, key.second),
                        .has_other_leader = is_missing && has_other_leader(image, key)})) {
    case ReplicaAction::kOpen:
      replica.place = place;
      return false;
    case ReplicaAction::kStayOffline:
      if (is_missing && !offline_.contains(key)) report_missing_partition(*replica.topic, key.second, place);
      offline_.set_away(key);
      return false;
    case ReplicaAction::kCreateAgain:
      if (!offline_.may_return(key, ReplicaPresence::kReturnedDamaged)) return false;
      report_lost_records(*replica.topic, key.second, place);
      ledger_.erase(key);
      if (!metadata_.clustered()) emptied_.insert(key);
      break;
    case ReplicaAction::kCreate:
      break;
  }
  return true;
}

/// Leaves the partitions that it could not create or record in `unplaced`.
asio::awaitable<Result<void>> DirectoryPlacement::create_and_record(Round& round) {
  Result<void> done = protocol::ok();
  // Each attempt that cannot be recorded uses up some of the space that the stores keep for deletions.
  const bool is_retry =
      std::ranges::any_of(round.unplaced, [this](const Replica* each) { return uncreated_.contains(each->key); });
  if (is_retry && ledger_.has_file()) done = co_await ledger_.reserve(round.unplaced.size());
  const auto create_rest = [&] {
    follow_metadata(round);
    done = create(round);
    return registry_.lane().failed() ? boost::system::error_code() : done.error();
  };
  if (done.has_value())
    static_cast<void>(co_await write_when_possible(registry_.lane(), create_rest));  // `done` has the result
  if (!ledger_.has_file()) co_return done;
  const Result<void> recorded = co_await record_created(round);
  co_return recorded.has_error() ? recorded : done;
}

/// Stops at the first error, with the rest in `unplaced`.
Result<void> DirectoryPlacement::create(Round& round) {
  for (; !round.unplaced.empty(); round.unplaced.pop_back())
    if (Replica& replica = *round.unplaced.back(); replica.topic != nullptr) TRY_DO(create_one(replica, round));
  return protocol::ok();
}

Result<void> DirectoryPlacement::create_one(Replica& replica, Round& round) {
  if (registry_.lane().failed()) return make_error_code(StorageErrc::failed);
  const Key& key = replica.key;
  const TopicImage& topic = *replica.topic;
  const DirectoryChoice choice =
      choose_directory(registry_.stores(), ledger_, *round.image, topic, key.second, !started_, round.internal_count);
  HostedStore& store = *choice.directory->store;
  store.tell_writer_soon();
  std::optional<storage::PartitionId> stored = choice.existing;
  if (choice.keeps_existing) {
    if (emptied_.contains(key)) report_partial_copy(store.log().view(*stored), choice.directory->path);
  } else {
    if (stored) TRY_DO(store.log().remove(*stored));
    TRY(const storage::Created created,
        store.log().create({key.first, topic.name, storage::QueueId{key.second}, first_offset(topic, key.second)}));
    stored = created.partition;
    round.positions.add(store, created.end_position);
    note_position(store, created.end_position);
  }
  // The epoch tells clients, and later SpareCopies, that this log does not continue the earlier one.
  if (emptied_.contains(key) || (choice.replaced_epoch && !metadata_.clustered())) {
    const storage::LeaderEpoch above_replaced{choice.replaced_epoch ? choice.replaced_epoch->value + 1 : 0};
    const auto epoch = std::max(epoch_after_loss(registry_.lane().clock().wall_now()), above_replaced);
    TRY_DO(raise_stored_epoch(store, *stored, epoch, round.positions));
  }
  if (choice.replaced_epoch) has_spare_copies_ = true;
  ledger_.place(key, choice.directory->id);
  replica.place = {choice.directory->id, &store, stored};
  replica.is_new = true;
  round.created.push_back(&replica);
  return protocol::ok();
}

asio::awaitable<Result<void>> DirectoryPlacement::record_created(Round& round) {
  Result<void> saved = co_await round.positions.synced_unless_full(registry_.lane());
  if (saved.has_value()) saved = co_await ledger_.save();
  if (saved.has_value()) {
    for (const Replica* const replica : round.created) emptied_.erase(replica->key);
    co_return saved;
  }
  // The record of a deletion can wait for space.
  if (round.created.empty() && !registry_.lane().failed()) co_return protocol::ok();
  for (Replica* const replica : round.created) {
    ledger_.erase(replica->key);
    replica->place = {};
  }
  round.unplaced.insert(round.unplaced.end(), round.created.rbegin(), round.created.rend());
  round.created.clear();
  has_spare_copies_ = true;
  co_return saved;
}

/// Also opens the partitions that did not have to be created.
std::vector<Partition*> DirectoryPlacement::open_recorded(const Round& round) {
  // At startup the broker's registration accounts for a crash, and for the damage of its only directory.
  const bool directories_return = ledger_.has_file();
  std::vector<Partition*> opened;
  opened.reserve(round.replicas.size());
  for (const auto& [key, topic, place, is_new] : round.replicas) {
    if (topic == nullptr || !place.stored) continue;
    if (place.store->failed()) {
      if (!offline_.contains(key)) offline_.set_away(key);
      if (!registry_.lane().failed()) enqueue(key);  // its directory may be back already
      continue;
    }
    if (uncreated_.contains(key) || (directories_return && !is_new)) {
      const bool is_damaged = directories_return && place.store->parts().directory->lost_synced_data;
      const auto presence = is_damaged ? ReplicaPresence::kReturnedDamaged : ReplicaPresence::kReturned;
      if ((started_ || is_damaged) && !offline_.may_return(key, presence)) continue;
    }
    if (prepare_to_serve(*place.store, *place.stored, *topic, key.second, metadata_.clustered()).has_error()) {
      postponed_.insert(key);
      work_.fire();
      continue;
    }
    if (!is_new) producers_.note_opened();
    if (!is_new && directories_return) has_spare_copies_ = true;  // they wait until their partition is served
    opened.push_back(&registry_.open(*place.store, *place.stored, topic->name, topic->settings));
  }
  return opened;
}

/// Requests could find an open partition, so it gets its producers at once or is closed again. Returns the topics of
/// the partitions that stay open.
std::set<protocol::Uuid> DirectoryPlacement::serve(std::vector<Partition*> opened) {
  if (started_ && !opened.empty()) {
    for (Partition* const unready : registry_.try_restore_producers(ProducerKeeper::Patience::kWaits)) {
      if (std::erase(opened, unready) == 0) continue;
      postponed_.emplace(unready->topic().id, unready->place().index);
      registry_.close(*unready);
      work_.fire();
    }
  }
  metadata_.applied().note_opening_epochs(opened);
  std::set<protocol::Uuid> topics;
  for (Partition* const partition : opened) {
    offline_.erase({partition->topic().id, partition->place().index});
    uncreated_.erase({partition->topic().id, partition->place().index});
    topics.insert(partition->topic().id);
    registry_.announce(*partition);
  }
  offline_.publish();
  return topics;
}

}  // namespace braid::broker
