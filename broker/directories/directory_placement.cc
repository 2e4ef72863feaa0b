#include "broker/directories/directory_placement.h"

#include <algorithm>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/local_replicas.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/errors.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::StorageErrc;

bool is_assigned_in(const MetadataImage& image, const ReplicaPlacement::Key& key) {
  const TopicImage* const topic = image.find(key.first);
  return topic != nullptr && image.hosts(*topic, key.second, image.node_id);
}

/// A store that has failed is about to go offline, which changes what there is to do.
bool is_worth_retrying(const boost::system::error_code& error) {
  return error == make_error_code(StorageErrc::not_yet) || error == make_error_code(StorageErrc::failed);
}

/// Consumers and share groups detect the loss by a leader epoch above the ones they know. A single broker kept those
/// only in the lost log, where each crash added one, so a count of seconds is certain to be higher.
Result<void> start_epoch_after_loss(HostedStore& store, const ReplicaPlacement::Key& key, protocol::WallTime now,
                                    StorePositions& positions) {
  constexpr std::int64_t kSecondsUntil2020 = 1'577'836'800;
  constexpr std::int64_t kEpochMin = 1 << 20;  // for a clock that is not set
  constexpr std::int64_t kEpochMax = 2'000'000'000;
  const storage::LeaderEpoch epoch{
      static_cast<std::int32_t>(std::clamp(now.milliseconds / 1000 - kSecondsUntil2020, kEpochMin, kEpochMax))};
  const auto stored = find_stored(store, key.first, key.second);
  if (!stored) return make_error_code(StorageErrc::unknown_partition);
  if (const auto known = store.log().view(*stored).epochs; !known.empty() && known.back().epoch >= epoch)
    return protocol::ok();
  TRY(const storage::LogPosition position, store.log().start_epoch(*stored, epoch));
  positions.add(store, position);
  return protocol::ok();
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

bool has_other_leader(const MetadataImage& image, const ReplicaPlacement::Key& key) {
  const PartitionState* const state = image.find(key.first)->partitions.find(key.second);
  return state != nullptr && state->phase != PartitionPhase::kElecting && state->leader != image.node_id;
}

/// The end offset of a stored copy. Leader epochs do not order copies, because recovery can add one to a partial copy.
std::optional<std::int64_t> reach_of(HostedStore& store, const ReplicaPlacement::Key& key) {
  const auto stored = find_stored(store, key.first, key.second);
  if (!stored) return std::nullopt;
  return store.log().view(*stored).end.value;
}

}  // namespace

DirectoryPlacement::DirectoryPlacement(PartitionRegistry& registry, MetadataLog& metadata, Workers& workers,
                                       DirectoryLedger& ledger, std::set<storage::DirectoryId> lost)
    : registry_(registry),
      metadata_(metadata),
      replicas_(metadata.applied().replicas()),
      ledger_(ledger),
      lost_(std::move(lost)),
      offline_(registry, metadata, [this](const Key& key) { enqueue(key); }),
      mover_(registry, metadata, workers, ledger,
             [this](const Key& key) {
               has_leftovers_ = true;
               enqueue(key);
             }),
      work_(registry.lane().loop()) {
  replicas_.use_placement(*this);
}

bool DirectoryPlacement::is_assigned(const Key& key) const { return is_assigned_in(*metadata_.image(), key); }

void DirectoryPlacement::enqueue(const Key& key) {
  pending_.insert(key);
  work_.fire();
}

void DirectoryPlacement::store_opened() {
  has_leftovers_ = true;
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
      if (image->hosts(*topic, index, image->node_id)) pending_.emplace(topic->id, index);
  for (const auto& entry : ledger_.record().partitions) pending_.insert(entry.first);
  loaded_ = true;
  const Result<void> done = co_await reconciled();
  if (done.has_error()) co_return done;
  started_ = true;
  if (const std::size_t count = registry_.offline()->size(); count > 0)
    log(LogLevel::kError, "storage", "partitions are offline, because their directory is offline or lacks them",
        {{"partitions", std::to_string(count)}});
  spawn(registry_.lane().loop(), work());
  co_return done;
}

void DirectoryPlacement::update(const Key& key) {
  Partition* const partition = registry_.find(key.first, key.second);
  const bool assigned = is_assigned(key);
  if (assigned ? partition != nullptr : partition == nullptr && !ledger_.find(key)) return;
  // A cluster's metadata is durable before it is applied, and replication expects the replica to go at once.
  if (partition != nullptr && metadata_.clustered() && registry_.remove(*partition).has_value()) ledger_.erase(key);
  enqueue(key);
}

asio::awaitable<void> DirectoryPlacement::work() {
  while (!registry_.lane().failed()) {
    const Result<void> done = co_await reconciled();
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

asio::awaitable<Result<void>> DirectoryPlacement::reconciled() {
  if (!loaded_ || (pending_.empty() && !has_leftovers_ && !reconciling_)) co_return protocol::ok();
  co_await ledger_.lock();
  reconciling_ = true;
  const Keys keys = std::exchange(pending_, {});
  Result<void> done = protocol::ok();
  if (!keys.empty() || has_leftovers_) done = co_await reconcile(keys);
  while (is_worth_retrying(done.error()) && !registry_.lane().failed()) {
    co_await registry_.lane().moved();
    done = co_await reconcile(keys);
  }
  if (done.has_error()) pending_.insert(keys.begin(), keys.end());
  reconciling_ = false;
  if (moves_allowed_) mover_.resume();  // a partition or a directory may have returned
  ledger_.unlock();
  co_return done;
}

asio::awaitable<Result<void>> DirectoryPlacement::reconcile(const Keys& keys) {
  // No other store may act on metadata that a power loss could take back.
  const auto durable = metadata_.image();
  HostedStore& metadata_store = registry_.stores().metadata_store();
  const bool synced = co_await metadata_store.reached(storage::Durability::kSynced, metadata_store.appended_end());
  if (!synced) co_return make_error_code(StorageErrc::failed);
  Keys deleted;
  Keys remaining;
  for (const Key& key : keys) (is_assigned_in(*durable, key) || is_assigned(key) ? remaining : deleted).insert(key);
  Result<void> done = remove_unassigned(deleted);
  if (done.has_value() && has_leftovers_) done = remove_leftovers(*durable);  // frees their space and names
  if (done.has_error()) co_return done;
  co_await forget_deleted(std::move(deleted));

  std::vector<Key> unplaced;
  for (const Key& key : remaining) {
    if (!is_assigned_in(*durable, key) || !is_assigned(key) || find(key) != nullptr) continue;
    prefer_newest_copy(*durable, key);
    if (must_create(key)) unplaced.push_back(key);
  }
  // Should such a directory turn up again, it is then refused instead of being cleared of its partitions.
  for (const storage::DirectoryId& id : lost_)
    if (ledger_.partition_count(id) == 0) ledger_.forget_directory(id);
  done = co_await create_all(std::move(unplaced));
  std::vector<Partition*> opened = open_recorded(remaining);  // also those that did not have to be created
  co_await serve(std::move(opened));
  if (done.has_value() && has_leftovers_) {
    done = remove_leftovers(*durable);  // the spare copies of what is open now
    has_leftovers_ = done.has_error();
  }
  co_return done;
}

Result<void> DirectoryPlacement::remove_unassigned(const Keys& keys) {
  for (const Key& key : keys) {
    if (Partition* const partition = registry_.find(key.first, key.second)) {
      TRY_DO(registry_.remove(*partition));
    } else if (ledger_.find(key)) {
      has_leftovers_ = true;
    }
    if (metadata_.clustered()) ledger_.erase(key);  // see forget_deleted() otherwise
    offline_.erase(key);
  }
  return protocol::ok();
}

/// Deletes what moves, interrupted creations and deletions during an outage have left in the stores.
Result<void> DirectoryPlacement::remove_leftovers(const MetadataImage& durable) {
  for (const LogDirectory& directory : registry_.stores().directories()) {
    HostedStore* const store = directory.store;
    if (store == nullptr || store->failed()) continue;
    for (const storage::PartitionId stored : store->log().partitions()) {
      const storage::PartitionView view = store->log().view(stored);
      const Key key{view.topic, view.queue.value};
      const Partition* const partition = find(key);
      // A copy of a partition that is not open may be all that is left of it.
      if (partition != nullptr ? &partition->store() == store : is_assigned_in(durable, key) || is_assigned(key))
        continue;
      if (mover_.copy_target(key) == store || keeps_unknown(directory, view) || keeps_newer(directory, view)) continue;
      if (view.end > view.start)
        log(LogLevel::kInfo, "storage", "deleting a partition that the metadata does not place in this directory",
            {{"topic_id", protocol::to_text(key.first)},
             {"partition", std::to_string(key.second)},
             {"end_offset", std::to_string(view.end.value)},
             {"directory", directory.path}});
      store->tell_writer_soon();
      TRY_DO(store->log().remove(stored));
    }
  }
  return protocol::ok();
}

/// A single broker's metadata can go back in time without its other directories, when it is restored from a backup.
bool DirectoryPlacement::keeps_unknown(const LogDirectory& directory, const storage::PartitionView& view) {
  const Key key{view.topic, view.queue.value};
  if (metadata_.clustered() || directory.id == ledger_.record().self || ledger_.find(key) || view.start == view.end)
    return false;
  if (unknown_.insert(key).second)
    log(LogLevel::kError, "storage",
        "keeping a partition that the metadata does not know; the metadata directory may be older than this one",
        {{"topic", std::string(view.name)}, {"partition", std::to_string(key.second)}, {"directory", directory.path}});
  return true;
}

/// prefer_newest_copy() cannot see a directory that comes online after the partition was opened.
bool DirectoryPlacement::keeps_newer(const LogDirectory& directory, const storage::PartitionView& view) {
  const Key key{view.topic, view.queue.value};
  const Partition* const served = find(key);
  if (served == nullptr || served->has_other_replicas()) return false;
  if (view.end > served->view().end && newer_copies_.emplace(key, directory.id).second)
    log(LogLevel::kError, "storage",
        "keeping a copy of a partition that is newer than the one in use; stop its producers and restart the broker, "
        "which then deletes the shorter copy",
        {{"topic", std::string(view.name)},
         {"partition", std::to_string(key.second)},
         {"end_offset", std::to_string(view.end.value)},
         {"directory", directory.path}});
  return newer_copies_.contains({key, directory.id});
}

/// A single broker records a deleted partition until it is durably gone, so that keeps_unknown() never takes it for a
/// new one. The partitions must have been removed from all online stores.
asio::awaitable<void> DirectoryPlacement::forget_deleted(Keys keys) {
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
  const StoreMask failed = co_await positions.synced();
  for (const Key& key : keys) {
    if (failed == 0) {
      ledger_.erase(key);
    } else {
      enqueue(key);
    }
  }
}

/// For an assigned replica that is not open. A restored record does not know of later moves. With other replicas, the
/// recorded copy catches up instead.
void DirectoryPlacement::prefer_newest_copy(const MetadataImage& durable, const Key& key) {
  const std::optional<storage::DirectoryId> id = ledger_.find(key);
  HostedStore* const recorded = id ? ledger_.store_of(*id) : nullptr;
  const PartitionState* const state = durable.find(key.first)->partitions.find(key.second);
  if (recorded == nullptr || (state != nullptr && state->replicas.size() > 1)) return;
  auto best = reach_of(*recorded, key);
  // Beside a missing original, the target of a move may hold only a part.
  if (!best && ledger_.record().moves.contains(key)) return;
  for (const LogDirectory& directory : registry_.stores().directories()) {
    if (directory.store == nullptr || directory.store->failed() || mover_.copy_target(key) == directory.store) continue;
    const auto reach = reach_of(*directory.store, key);
    if (reach <= best) continue;
    best = reach;
    ledger_.place(key, directory.id);
    log(LogLevel::kWarning, "storage", "using a copy of a partition that is newer than the recorded one",
        {{"topic", durable.find(key.first)->name},
         {"partition", std::to_string(key.second)},
         {"directory", directory.path}});
  }
}

/// For an assigned replica that is not open. One whose records are gone is created again only on the operator's word,
/// or if another broker has the partition.
bool DirectoryPlacement::must_create(const Key& key) {
  const std::optional<storage::DirectoryId> id = ledger_.find(key);
  if (!id) return true;
  const HostedStore* const store = ledger_.store_of(*id);
  if (store != nullptr && find_stored(*store, key.first, key.second)) return false;
  if (lost_.contains(*id) || (store != nullptr && has_other_leader(*metadata_.image(), key))) {
    if (!offline_.may_return(key, ReplicaPresence::kReturnedDamaged)) return false;
    ledger_.erase(key);
    if (!metadata_.clustered()) emptied_.insert(key);
    return true;
  }
  offline_.set_away(key);
  return false;
}

const LogDirectory* DirectoryPlacement::choose_directory(const TopicImage& topic, const Key& key) const {
  StoreSet& stores = registry_.stores();
  const LogDirectory* const home = stores.directory_of(stores.metadata_store());
  const auto image = metadata_.image();
  std::vector<const LogDirectory*> candidates;
  for (const LogDirectory& directory : stores.directories()) {
    if (directory.store == nullptr || directory.store->failed()) continue;
    // At startup, what a broker had before it gained directories stays where it is.
    if (!started_ && find_stored(*directory.store, key.first, key.second)) return &directory;
    candidates.push_back(&directory);
  }
  // Groups and transactions then depend on no disk that the broker could do without.
  if (is_internal_topic(topic.name) || candidates.empty()) return home;
  // Most partitions of the internal topics are idle.
  const std::size_t internal = internal_partition_count(*image, ledger_, home->id);
  const auto load = [&](const LogDirectory* directory) {
    const auto space = directory->store->log().reserve(kPlacementProbeBytes, storage::Purpose::kProduce);
    return std::tuple(space.error() == make_error_code(StorageErrc::disk_full), is_cordoned(*image, directory->path),
                      ledger_.partition_count(directory->id) - (directory == home ? internal : 0));
  };
  return std::ranges::min(candidates, {}, load);
}

/// Stops at the first error, with the rest in `unplaced`.
Result<void> DirectoryPlacement::create(std::vector<Key>& unplaced, std::vector<Key>& placed,
                                        StorePositions& positions) {
  const auto image = metadata_.image();
  for (; !unplaced.empty(); unplaced.pop_back()) {
    const Key key = unplaced.back();
    if (!is_assigned_in(*image, key)) continue;
    const TopicImage& topic = *image->find(key.first);
    if (registry_.lane().failed()) return make_error_code(StorageErrc::failed);
    const LogDirectory& directory = *choose_directory(topic, key);
    HostedStore& store = *directory.store;
    store.tell_writer_soon();
    const auto found = find_stored(store, key.first, key.second);
    if (found && started_) TRY_DO(store.log().remove(*found));
    if (!found || started_) {
      TRY(const storage::Created created,
          store.log().create({key.first, topic.name, storage::QueueId{key.second}, first_offset(topic, key.second)}));
      positions.add(store, created.end_position);
    }
    if (emptied_.contains(key))
      TRY_DO(start_epoch_after_loss(store, key, registry_.lane().clock().wall_now(), positions));
    ledger_.place(key, directory.id);
    placed.push_back(key);
  }
  return protocol::ok();
}

asio::awaitable<Result<void>> DirectoryPlacement::create_all(std::vector<Key> unplaced) {
  std::ranges::reverse(unplaced);
  std::vector<Key> placed;
  StorePositions positions;
  Result<void> done = create(unplaced, placed, positions);
  while (done.error() == make_error_code(StorageErrc::not_yet) && !registry_.lane().failed()) {
    co_await registry_.lane().moved();
    done = create(unplaced, placed, positions);
  }
  const StoreMask failed = co_await positions.synced();
  Result<void> saved = make_error_code(StorageErrc::failed);
  if (failed == 0) saved = co_await ledger_.save();
  if (saved.has_value()) {
    created_.insert(placed.begin(), placed.end());
    for (const Key& key : placed) emptied_.erase(key);
    co_return done;
  }
  for (const Key& key : placed) ledger_.erase(key);
  has_leftovers_ = has_leftovers_ || !placed.empty();
  // The record of a deletion can wait for space.
  if (!placed.empty() || registry_.lane().failed()) done = saved;
  co_return done;
}

std::vector<Partition*> DirectoryPlacement::open_recorded(const Keys& keys) {
  const auto image = metadata_.image();
  const Keys created = std::exchange(created_, {});
  std::vector<Partition*> opened;
  for (const Key& key : keys) {
    const std::optional<storage::DirectoryId> id = ledger_.find(key);
    if (!id || find(key) != nullptr) continue;
    if (!is_assigned_in(*image, key)) {
      enqueue(key);  // it was deleted during this round
      continue;
    }
    HostedStore* const store = ledger_.store_of(*id);
    const auto stored = store == nullptr ? std::nullopt : find_stored(*store, key.first, key.second);
    if (!stored) {
      if (!offline_.contains(key)) offline_.set_away(key);
      continue;
    }
    // At startup the broker's registration accounts for a crash.
    const bool is_damaged = store->parts().directory->lost_synced_data();
    if ((started_ || is_damaged) && !created.contains(key) &&
        !offline_.may_return(key, is_damaged ? ReplicaPresence::kReturnedDamaged : ReplicaPresence::kReturned))
      continue;
    const TopicImage& topic = *image->find(key.first);
    opened.push_back(&registry_.open(*store, *stored, topic.name, topic.settings));
  }
  return opened;
}

/// Does not suspend while a partition is open without its producers, because requests could find it.
asio::awaitable<void> DirectoryPlacement::serve(std::vector<Partition*> opened) {
  if (started_ && !opened.empty()) {
    for (HostedStore* const store : registry_.stores().all()) {
      std::vector<Partition*> own = opened;
      std::erase_if(own, [&](const Partition* partition) { return &partition->store() != store; });
      if (own.empty()) continue;
      const auto patience = ProducerKeeper::Patience::kWaits;
      for (Partition* const unready : store->producer_keeper().restore(own, registry_.lane().age_now(), patience)) {
        postponed_.emplace(unready->topic().id, unready->place().index);
        std::erase(opened, unready);
        registry_.close(*unready);
        work_.fire();
      }
    }
    co_await registry_.restore_producers();
  }
  for (const Partition* const partition : opened) offline_.erase({partition->topic().id, partition->place().index});
  replicas_.opened(opened);
  offline_.publish();
}

}  // namespace braid::broker
