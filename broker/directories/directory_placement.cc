#include "broker/directories/directory_placement.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/cordoning.h"
#include "broker/metadata/limits.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/partition/write_retry.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::StorageErrc;

/// A store that has failed is about to go offline, which changes what there is to do.
bool is_worth_retrying(const boost::system::error_code& error) {
  return error == make_error_code(StorageErrc::not_yet) || error == make_error_code(StorageErrc::failed);
}

bool is_refused_for_space(const Result<void>& result) {
  return result.error() == make_error_code(StorageErrc::disk_full);
}

Result<void> start_epoch_after_loss(HostedStore& store, const PartitionName& key, protocol::WallTime now,
                                    StorePositions& positions) {
  const storage::LeaderEpoch epoch = epoch_after_loss(now);
  const auto stored = find_stored(store, key.first, key.second);
  if (!stored) return make_error_code(StorageErrc::unknown_partition);
  if (const auto known = store.log().view(*stored).epochs; !known.empty() && known.back().epoch >= epoch)
    return protocol::ok();
  TRY(const storage::LogPosition position, store.log().start_epoch(*stored, epoch));
  positions.add(store, position);
  return protocol::ok();
}

/// It is logged before the ledger forgets the lost directory, so that no crash can leave the loss unreported.
void report_lost_records(const TopicImage& topic, std::int32_t index, const storage::DirectoryId& directory) {
  const PartitionState* const state = topic.partitions.find(index);
  if (state != nullptr && state->replicas.size() > 1) return;
  log(LogLevel::kError, "storage",
      "a partition's records are lost, because log.dirs.lost lists the directory of its only replica",
      {{"topic", topic.name}, {"partition", std::to_string(index)}, {"directory_id", protocol::to_text(directory)}});
}

void report_partial_copy(const storage::PartitionView& copy, const std::string& directory) {
  if (copy.start == copy.end) return;
  log(LogLevel::kError, "storage",
      "continuing a lost partition from the partial copy of a move; any later records are lost",
      {{"topic", std::string(copy.name)},
       {"partition", std::to_string(copy.queue.value)},
       {"first_lost_offset", std::to_string(copy.end.value)},
       {"directory", directory}});
}

std::size_t internal_partition_count(const MetadataImage& image, const DirectoryLedger& ledger,
                                     const storage::DirectoryId& id) {
  std::size_t count = 0;
  for (auto next = image.by_name.from("__"); next != image.by_name.end() && (*next)->name.starts_with("__"); ++next) {
    const TopicImage& topic = **next;
    if (!is_internal_topic(topic.name)) continue;
    for (std::int32_t index = 0; index < topic.partition_count; ++index)
      if (ledger.find({topic.id, index}) == id) ++count;
  }
  return count;
}

}  // namespace

DirectoryPlacement::DirectoryPlacement(PartitionRegistry& registry, MetadataLog& metadata, DirectoryLedger& ledger,
                                       const std::set<storage::DirectoryId>& lost)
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
      work_(registry.lane().loop()) {
  metadata.applied().use_replicas(*this);
}

void DirectoryPlacement::enqueue(const Key& key) {
  pending_.insert(key);
  work_.fire();
}

void DirectoryPlacement::store_opened() {
  has_spare_copies_ = true;
  for (const Key& key : offline_.keys()) pending_.insert(key);
  for (const auto& entry : ledger_.record().partitions)
    if (loaded_ && !is_assigned(entry.first)) pending_.insert(entry.first);
  work_.fire();
}

void DirectoryPlacement::store_failed(const HostedStore& store) {
  std::vector<Partition*> closing = registry_.partitions();
  std::erase_if(closing, [&](const Partition* partition) { return &partition->store() != &store; });
  for (const Partition* const partition : closing) offline_.set_away({partition->topic().id, partition->place().index});
  offline_.publish();
  for (Partition* const partition : closing) registry_.close(*partition);
  for (const Key& key : offline_.keys()) enqueue(key);  // some may have been about to return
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
      if (image->hosts(*topic, index, image->node_id)) pending_.emplace_hint(pending_.end(), topic->id, index);
  for (const auto& entry : ledger_.record().partitions) pending_.insert(entry.first);
  loaded_ = true;
  const Result<storage::LogPosition> done = co_await reconciled();
  // Only a running broker can delete or move records, so it starts without the partitions that have no space.
  if (done.has_error() && (done.error() != make_error_code(StorageErrc::disk_full) || has_unrecorded_records()))
    co_return done.error();
  started_ = true;
  if (const std::size_t count = registry_.offline()->size(); count > 0)
    log(LogLevel::kError, "storage",
        "partitions are offline, because their directory is offline or full, or lacks them",
        {{"partitions", std::to_string(count)}});
  spawn(registry_.lane().loop(), work());
  co_return protocol::ok();
}

/// What a broker had before it gained directories is recorded only at startup. Later it would count as a spare copy.
bool DirectoryPlacement::has_unrecorded_records() const {
  const auto image = metadata_.image();
  for (HostedStore* const store : registry_.stores().all()) {
    for (const Key& key : uncreated_) {
      const auto stored = store->failed() ? std::nullopt : find_stored(*store, key.first, key.second);
      const TopicImage* const topic = image->find(key.first);
      if (stored && topic != nullptr && store->log().view(*stored).end > first_offset(*topic, key.second)) return true;
    }
  }
  return false;
}

void DirectoryPlacement::update(const MetadataChange& change) {
  for (const TopicChange& topic : change.topics)
    if (topic.after != nullptr) registry_.set_settings(topic.after->id, topic.after->settings);
  const bool was_idle = pending_.empty();
  for (const Key& key : changed_partitions(change)) {
    Partition* const partition = find(key);
    if (is_assigned_in(change.after, key) ? partition != nullptr
                                          : partition == nullptr && !ledger_.find(key) && !uncreated_.contains(key))
      continue;
    // A cluster's metadata is durable before it is applied, and replication expects the replica to go at once.
    if (partition != nullptr && metadata_.clustered() && registry_.remove(*partition).has_value()) ledger_.erase(key);
    pending_.insert(pending_.end(), key);
  }
  if (was_idle && !pending_.empty() && !ledger_.has_file()) reconcile_without_waiting();
  if (!pending_.empty()) work_.fire();
}

asio::awaitable<void> DirectoryPlacement::work() {
  while (!registry_.lane().failed()) {
    const Result<storage::LogPosition> done = co_await reconciled();
    if (done.has_error())
      warn_once("metadata", "cannot create or remove a partition; retrying", {{"cause", done.error().message()}});
    if (done.has_error() || !postponed_.empty()) {
      co_await delay(kReplicaRetryInterval);
      pending_.merge(std::exchange(postponed_, {}));
    } else {
      static_cast<void>(co_await work_.wait());
    }
  }
}

asio::awaitable<Result<storage::LogPosition>> DirectoryPlacement::reconciled() {
  if (!loaded_ || (pending_.empty() && !has_spare_copies_ && !reconciling_)) co_return end_position_;
  co_await ledger_.lock();
  reconciling_ = true;
  const Keys keys = std::exchange(pending_, {});
  Result<void> done = protocol::ok();
  if (!keys.empty() || has_spare_copies_) done = co_await reconcile(keys);
  while (is_worth_retrying(done.error()) && !registry_.lane().failed()) {
    co_await registry_.lane().moved();
    done = co_await reconcile(keys);
  }
  // What lacks space is retried in the background, so that it does not fail the changes that free some.
  if (done.has_error()) (is_refused_for_space(done) ? postponed_ : pending_).insert(keys.begin(), keys.end());
  if (done.has_error()) work_.fire();
  reconciling_ = false;
  if (moves_allowed_) mover_.resume();  // a partition or a directory may have returned
  ledger_.unlock();
  if (done.has_error()) co_return done.error();
  co_return end_position_;
}

/// Only for the partitions of the current change, whose listeners run next and so need no separate announcement. What
/// fails is left to reconcile().
void DirectoryPlacement::reconcile_without_waiting() {
  if (!ledger_.try_lock()) return;
  Keys keys = std::exchange(pending_, {});
  Round round = begin_round(keys, metadata_.image());
  Result<void> done = remove_unassigned(round);
  if (done.has_value()) {
    find_unplaced(round);
    done = create(round);
    serve(open_recorded(round));
  }
  if (done.has_error()) pending_.merge(keys);
  ledger_.unlock();
}

asio::awaitable<Result<void>> DirectoryPlacement::reconcile(const Keys& keys) {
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
  find_unplaced(round);
  if (done.has_value()) done = co_await create_and_record(round);
  for (const Key& key : round.unplaced) {
    if (!is_assigned(key) || is_worth_retrying(done.error())) continue;
    uncreated_.insert(key);
    offline_.set_away(key);  // in a cluster another replica takes over
  }
  metadata_.applied().announce_late_replicas(serve(open_recorded(round)));
  if (done.has_value() && has_spare_copies_) {
    if (ledger_.has_file()) done = spare_copies_.remove(*round.durable);  // those of what is open now
    has_spare_copies_ = done.has_error();
  }
  co_return done;
}

DirectoryPlacement::Round DirectoryPlacement::begin_round(const Keys& keys,
                                                          std::shared_ptr<const MetadataImage> durable) const {
  Round round{.durable = std::move(durable)};
  const auto image = metadata_.image();
  for (const Key& key : keys)
    (is_assigned_in(*round.durable, key) || is_assigned_in(*image, key) ? round.assigned : round.deleted)
        .push_back(key);
  return round;
}

/// Removals come first, because they free space and names.
Result<void> DirectoryPlacement::remove_unassigned(const Round& round) {
  for (const Key& key : round.deleted) {
    if (Partition* const partition = find(key)) {
      const HostedStore& store = partition->store();
      TRY(const storage::LogPosition position, registry_.remove(*partition));
      note_position(store, position);
    } else if (ledger_.find(key)) {
      has_spare_copies_ = true;
    }
    if (metadata_.clustered()) ledger_.erase(key);  // see forget_deleted() otherwise
    offline_.erase(key);
    uncreated_.erase(key);
  }
  if (has_spare_copies_) return spare_copies_.remove(*round.durable);
  return protocol::ok();
}

void DirectoryPlacement::note_position(const HostedStore& store, storage::LogPosition position) {
  if (&store == &registry_.stores().metadata_store()) end_position_ = std::max(end_position_, position);
}

/// A single broker records a deleted partition until it is durably gone, so that SpareCopies never takes it for a
/// new one. The partitions must have been removed from all online stores.
asio::awaitable<void> DirectoryPlacement::forget_deleted(std::vector<Key> keys) {
  const auto is_away = [this](const storage::DirectoryId& id) {
    return ledger_.store_of(id) == nullptr && !lost_.contains(id);
  };
  std::erase_if(keys, [&](const Key& key) {
    const std::optional<storage::DirectoryId> id = ledger_.find(key);
    const auto move = ledger_.record().moves.find(key);
    return !id || is_away(*id) || (move != ledger_.record().moves.end() && is_away(move->second));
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

void DirectoryPlacement::find_unplaced(Round& round) {
  const auto image = metadata_.image();
  for (const Key& key : round.assigned) {
    if (find(key) != nullptr) continue;
    if (image != round.durable && !(is_assigned_in(*round.durable, key) && is_assigned_in(*image, key))) continue;
    spare_copies_.prefer_newest(*round.durable, key);
    if (must_create(key)) round.unplaced.push_back(key);
  }
  std::ranges::reverse(round.unplaced);
  // Should such a directory turn up again, it is then refused instead of being cleared of its partitions.
  for (const storage::DirectoryId& id : lost_)
    if (ledger_.partition_count(id) == 0) ledger_.forget_directory(id);
}

/// For an assigned replica that is not open. One whose records are gone is created again only on the operator's word,
/// or if another broker has the partition.
bool DirectoryPlacement::must_create(const Key& key) {
  const std::optional<storage::DirectoryId> id = ledger_.find(key);
  if (!id || !ledger_.has_file()) return !id;
  const HostedStore* const store = ledger_.store_of(*id);
  if (store != nullptr && find_stored(*store, key.first, key.second)) return false;
  if (lost_.contains(*id) || (store != nullptr && has_other_leader(*metadata_.image(), key))) {
    if (!offline_.may_return(key, ReplicaPresence::kReturnedDamaged)) return false;
    if (lost_.contains(*id)) report_lost_records(*metadata_.image()->find(key.first), key.second, *id);
    ledger_.erase(key);
    if (!metadata_.clustered()) emptied_.insert(key);
    return true;
  }
  offline_.set_away(key);
  return false;
}

const LogDirectory& DirectoryPlacement::choose_directory(const TopicImage& topic, const Key& key) const {
  StoreSet& stores = registry_.stores();
  const LogDirectory* const home = stores.directory_of(stores.metadata_store());
  if (stores.directories().size() == 1) return *home;
  const auto image = metadata_.image();
  std::vector<const LogDirectory*> candidates;
  for (const LogDirectory& directory : stores.directories()) {
    if (directory.store == nullptr || directory.store->failed()) continue;
    // At startup, what a broker had before it gained directories stays where it is.
    if (!started_ && find_stored(*directory.store, key.first, key.second)) return directory;
    candidates.push_back(&directory);
  }
  // Groups and transactions then depend on no disk that the broker could do without.
  if (is_internal_topic(topic.name) || candidates.empty()) return *home;
  // Most partitions of the internal topics are idle.
  const std::size_t internal = internal_partition_count(*image, ledger_, home->id);
  const auto load = [&](const LogDirectory* directory) {
    const auto space = directory->store->log().reserve(kPlacementProbeBytes, storage::Purpose::kProduce);
    return DirectoryLoad{
        .is_cordoned = is_cordoned(*image, directory->path),
        .is_full = space.error() == make_error_code(StorageErrc::disk_full),
        .partition_count = ledger_.partition_count(directory->id) - (directory == home ? internal : 0)};
  };
  return *std::ranges::min(candidates, {}, load);
}

/// Leaves the partitions that it could not create or record in `unplaced`.
asio::awaitable<Result<void>> DirectoryPlacement::create_and_record(Round& round) {
  Result<void> done = protocol::ok();
  // Each attempt that cannot be recorded uses up some of the space that the stores keep for deletions.
  const bool is_retry =
      std::ranges::any_of(round.unplaced, [this](const Key& key) { return uncreated_.contains(key); });
  if (is_retry && ledger_.has_file()) done = co_await ledger_.reserve(round.unplaced.size());
  const auto create_rest = [&] {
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
  const auto image = metadata_.image();
  for (; !round.unplaced.empty(); round.unplaced.pop_back()) {
    const Key key = round.unplaced.back();
    if (image != round.durable && !is_assigned_in(*image, key)) continue;
    const TopicImage& topic = *image->find(key.first);
    if (registry_.lane().failed()) return make_error_code(StorageErrc::failed);
    const LogDirectory& directory = choose_directory(topic, key);
    HostedStore& store = *directory.store;
    store.tell_writer_soon();
    const auto found = ledger_.has_file() ? find_stored(store, key.first, key.second) : std::nullopt;  // a spare copy
    if (found && started_) TRY_DO(store.log().remove(*found));
    if (found && !started_ && emptied_.contains(key)) report_partial_copy(store.log().view(*found), directory.path);
    if (!found || started_) {
      TRY(const storage::Created created,
          store.log().create({key.first, topic.name, storage::QueueId{key.second}, first_offset(topic, key.second)}));
      round.positions.add(store, created.end_position);
      note_position(store, created.end_position);
    }
    if (emptied_.contains(key))
      TRY_DO(start_epoch_after_loss(store, key, registry_.lane().clock().wall_now(), round.positions));
    ledger_.place(key, directory.id);
    round.created.push_back(key);
  }
  return protocol::ok();
}

asio::awaitable<Result<void>> DirectoryPlacement::record_created(Round& round) {
  Result<void> saved = co_await round.positions.synced_unless_full(registry_.lane());
  if (saved.has_value()) saved = co_await ledger_.save();
  if (saved.has_value()) {
    for (const Key& key : round.created) emptied_.erase(key);
    co_return saved;
  }
  // The record of a deletion can wait for space.
  if (round.created.empty() && !registry_.lane().failed()) co_return protocol::ok();
  for (const Key& key : round.created) ledger_.erase(key);
  round.unplaced.insert(round.unplaced.end(), round.created.rbegin(), round.created.rend());
  round.created.clear();
  has_spare_copies_ = true;
  co_return saved;
}

/// Also opens the partitions that did not have to be created.
std::vector<Partition*> DirectoryPlacement::open_recorded(const Round& round) {
  const auto image = metadata_.image();
  std::vector<Partition*> opened;
  for (const Key& key : round.assigned) {
    const std::optional<storage::DirectoryId> id = ledger_.find(key);
    if (!id || find(key) != nullptr) continue;
    if (image != round.durable && !is_assigned_in(*image, key)) {
      enqueue(key);  // it was deleted during this round
      continue;
    }
    HostedStore* const store = ledger_.store_of(*id);
    const auto stored = store == nullptr ? std::nullopt : find_stored(*store, key.first, key.second);
    if (!stored) {
      if (!offline_.contains(key)) offline_.set_away(key);
      continue;
    }
    // At startup the broker's registration accounts for a crash, and for the damage of its only directory.
    if (uncreated_.contains(key) || (ledger_.has_file() && !std::ranges::binary_search(round.created, key))) {
      const bool is_damaged = ledger_.has_file() && store->parts().directory->lost_synced_data;
      const auto presence = is_damaged ? ReplicaPresence::kReturnedDamaged : ReplicaPresence::kReturned;
      if ((started_ || is_damaged) && !offline_.may_return(key, presence)) continue;
    }
    const TopicImage& topic = *image->find(key.first);
    opened.push_back(&registry_.open(*store, *stored, topic.name, topic.settings));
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
