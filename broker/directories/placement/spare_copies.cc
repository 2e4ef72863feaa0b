#include "broker/directories/placement/spare_copies.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "broker/directories/placement/stored_copy.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/replication/service/side_files.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::StorageErrc;

/// The copies have changed during the attempt, or an index is being rebuilt.
bool is_passing_read_error(const boost::system::error_code& error) {
  using enum StorageErrc;
  return error == make_error_code(not_yet) || error == make_error_code(stale_read) ||
         error == make_error_code(offset_out_of_range) || error == make_error_code(unknown_partition);
}

/// `served` is the open partition, or null.
void check_spare_is_deletable(const SpareFacts& facts, const HostedStore& store, const Partition* served) {
  protocol::check(served == nullptr || &served->store() != &store, "the served copy is not deleted as a spare");
  if (!facts.is_assigned) return;
  protocol::check(served != nullptr, "a copy of an assigned partition is deleted only while another is served");
  if (facts.has_other_replicas || !facts.spare.has_records()) return;
  protocol::check(facts.state == SpareState::kLeftByMove || facts.state == SpareState::kSaved,
                  "unreplicated records are deleted only if they were moved or saved");
}

}  // namespace

SpareCopies::SpareCopies(PartitionRegistry& registry, MetadataLog& metadata, DirectoryLedger& ledger,
                         const ReplicaMover& mover, Changed changed)
    : registry_(registry), metadata_(metadata), ledger_(ledger), mover_(mover), changed_(std::move(changed)) {}

Result<void> SpareCopies::sweep(const MetadataImage& durable) {
  std::erase_if(spares_, [this](const auto& entry) {
    const PartitionName& key = entry.first.first;
    const HostedStore& store = store_at(entry.first);
    return store.failed() || !find_stored(store, key.first, key.second) || ledger_.locate(key).store == &store;
  });
  Result<void> done = protocol::ok();
  for (const LogDirectory& directory : registry_.stores().directories()) {
    if (directory.store == nullptr || directory.store->failed()) continue;
    if (const Result<void> swept = sweep_store(durable, directory); swept.has_error()) done = swept;
  }
  const std::set<PartitionName> before = std::exchange(contested_, {});
  for (const auto& [place, spare] : spares_)
    if (spare.fate == SpareFate::kContest) contested_.insert(place.first);
  std::vector<PartitionName> changes;
  std::ranges::set_symmetric_difference(before, contested_, std::back_inserter(changes));
  for (const PartitionName& key : changes) changed_(key);

  for (const LogDirectory& directory : registry_.stores().directories()) wake_examiners(directory);
  return done;
}

void SpareCopies::wake_examiners(const LogDirectory& directory) {
  if (!ledger_.has_file() || directory.store == nullptr || directory.store->failed()) return;
  for (const SpareFate fate : {SpareFate::kContest, SpareFate::kSetAside}) {
    const auto [entry, is_new] = examiners_.try_emplace({directory.store->index(), fate}, registry_.lane().loop());
    if (is_new) spawn(registry_.lane().loop(), examine(*directory.store, fate, entry->second));
    entry->second.fire();
  }
}

Result<void> SpareCopies::sweep_store(const MetadataImage& durable, const LogDirectory& directory) {
  const auto image = metadata_.image();
  HostedStore& store = *directory.store;
  const bool is_alone = registry_.stores().directories().size() == 1;
  for (const storage::PartitionId stored : store.log().partitions()) {
    const storage::PartitionView view = store.log().view(stored);
    const PartitionName key{view.topic, view.queue.value};
    const Partition* const partition = registry_.find(key.first, key.second);
    if ((partition != nullptr && &partition->store() == &store) || mover_.copy_target(key) == &store) continue;
    const TopicImage* topic = assigned_topic(durable, key);
    if (topic == nullptr) topic = assigned_topic(*image, key);
    if (topic != nullptr && (is_alone || ledger_.find(key) == directory.id)) continue;
    TRY_DO(settle(directory, stored, topic));
  }
  swept_ |= store.mask();
  return protocol::ok();
}

/// `topic` is null unless the partition is assigned.
SpareFacts SpareCopies::facts_of(const PartitionName& key, const TopicImage* topic,
                                 const LogDirectory& directory) const {
  const DirectoryLedger::Location recorded = ledger_.locate(key);
  const auto move = ledger_.record().moves.find(key);
  const bool is_moving = move != ledger_.record().moves.end();
  SpareFacts facts{.is_assigned = topic != nullptr,
                   .metadata_is_current = metadata_.clustered() || directory.id == ledger_.record().self,
                   .is_in_ledger = recorded.id == directory.id || (is_moving && move->second == directory.id),
                   .has_other_replicas = topic != nullptr && has_other_replicas(*topic, key.second),
                   .is_served = registry_.find(key.first, key.second) != nullptr,
                   // Beside a missing original, the target of a move may hold only a part.
                   .recorded_is_gone = recorded.store != nullptr && !recorded.stored && !is_moving};
  if (recorded.stored) facts.recorded = CopyExtent::of(recorded.store->log().view(*recorded.stored));
  return facts;
}

Result<void> SpareCopies::settle(const LogDirectory& directory, storage::PartitionId stored, const TopicImage* topic) {
  HostedStore& store = *directory.store;
  const storage::PartitionView view = store.log().view(stored);
  const Place place{{view.topic, view.queue.value}, store.index()};
  const auto [entry, is_new] = spares_.try_emplace(place);
  Spare& spare = entry->second;
  // Only a move adds a copy to a store that has been swept.
  if (is_new && (swept_ & store.mask()) != 0) spare.state = SpareState::kLeftByMove;
  spare.topic = view.name;
  spare.size_bytes = view.size_bytes;
  SpareFacts facts = facts_of(place.first, topic, directory);
  facts.spare = CopyExtent::of(view);
  facts.state = spare.state;
  // Metadata that has known the partition earlier in this run has since deleted it.
  if (!is_new && spare.fate != SpareFate::kKeepUnknown) facts.metadata_is_current = true;
  const SpareFate before = std::exchange(spare.fate, judge_spare(facts));
  switch (spare.fate) {
    case SpareFate::kKeepUnknown:
      if (before != spare.fate)
        report(LogLevel::kError,
               "keeping a partition that the metadata does not know; the metadata directory may be older than this "
               "one (see `braid inspect set-aside`)",
               place);
      break;
    case SpareFate::kAdopt:
      return adopt(directory, place, facts);
    case SpareFate::kDelete:
      check_spare_is_deletable(facts, store, registry_.find(place.first.first, place.first.second));
      protocol::check(mover_.copy_target(place.first) != &store, "the target of a running move is not deleted");
      store.tell_writer_soon();
      TRY_DO(store.log().remove(stored));
      if (facts.spare.has_records())
        log(LogLevel::kInfo, "storage", "deleting a partition that the metadata does not place in this directory",
            {{"topic_id", protocol::to_text(place.first.first)},
             {"partition", std::to_string(place.first.second)},
             {"end_offset", std::to_string(facts.spare.end.value)},
             {"directory", directory.path}});
      spares_.erase(entry);
      break;
    case SpareFate::kContest:
      if (before != spare.fate)
        report(LogLevel::kWarning,
               "keeping a copy of a partition that is newer than the recorded one or differs from it; the partition is "
               "offline until they are compared",
               place);
      break;
    case SpareFate::kKeep:
    case SpareFate::kSetAside:
      break;
  }
  return protocol::ok();
}

Result<void> SpareCopies::adopt(const LogDirectory& directory, const Place& place, const SpareFacts& facts) {
  const PartitionName& key = place.first;
  HostedStore& store = *directory.store;
  if (facts.recorded) {
    protocol::check(!facts.is_served, "a spare copy does not replace one that is served");
    protocol::check(facts.spare.end > facts.recorded->end, "only a longer copy replaces the recorded one");
    // Clients may know the epoch of the recorded copy.
    if (!metadata_.clustered() && facts.recorded->last_epoch > facts.spare.last_epoch) {
      store.tell_writer_soon();
      TRY_DO(store.log().start_epoch(*find_stored(store, key.first, key.second),
                                     storage::LeaderEpoch{facts.recorded->last_epoch.value + 1}));
    }
    spares_[{key, ledger_.locate(key).store->index()}] = {};
  }
  report(LogLevel::kWarning, "using a copy of a partition that is newer than the recorded one", place);
  ledger_.place(key, directory.id);
  spares_.erase(place);
  // What was known of further copies referred to the copy that is replaced. One of them may be newer still.
  for (auto next = spares_.lower_bound({key, 0}); next != spares_.end() && next->first.first == key; ++next) {
    Spare& other = next->second;
    other.state = SpareState::kUnexamined;
    other.fate = SpareFate::kKeep;
    other.unsaved.reset();
  }
  changed_(key);
  return protocol::ok();
}

void SpareCopies::report(LogLevel level, const std::string& message, const Place& place,
                         const std::string& cause) const {
  const LogDirectory* const directory = registry_.stores().directory_of(store_at(place));
  log(level, "storage", cause.empty() ? message : message + ": " + cause,
      {{"topic", spares_.at(place).topic},
       {"partition", std::to_string(place.first.second)},
       {"directory", directory != nullptr ? directory->path : "offline"}});
}

std::int64_t SpareCopies::set_aside_bytes(const HostedStore& store) const {
  const auto files = file_bytes_.find(store.index());
  auto bytes = files == file_bytes_.end() ? 0 : static_cast<std::int64_t>(files->second);
  for (const auto& [place, spare] : spares_)
    if (place.second == store.index() && (spare.fate == SpareFate::kKeepUnknown || spare.unsaved))
      bytes += spare.size_bytes;
  return bytes;
}

std::optional<SpareCopies::Place> SpareCopies::next_due(const HostedStore& store, SpareFate fate) const {
  const protocol::Instant now = registry_.lane().clock().now();
  for (const auto& [place, spare] : spares_)
    if (place.second == store.index() && spare.fate == fate && spare.retry_at <= now) return place;
  return std::nullopt;
}

asio::awaitable<void> SpareCopies::examine(HostedStore& store, SpareFate fate, Trigger& trigger) {
  const auto has_fate = [&store, fate](const auto& entry) {
    return entry.first.second == store.index() && entry.second.fate == fate;
  };
  co_await yield_to(registry_.lane().loop());  // the first sweep is still running
  while (!registry_.lane().failed() && !store.failed()) {
    const std::optional<Place> place = next_due(store, fate);
    if (!place) {
      if (fate == SpareFate::kSetAside) co_await measure_files(store);
      Trigger::Duration pause = Trigger::Duration::max();
      if (fate == SpareFate::kSetAside && file_bytes_[store.index()] > 0) pause = kSetAsideMeasureInterval;
      if (std::ranges::any_of(spares_, has_fate)) pause = kDirectoryCheckInterval;
      static_cast<void>(co_await trigger.wait(pause));
      continue;
    }
    const PartitionName& key = place->first;
    const DirectoryLedger::Location recorded = ledger_.locate(key);
    Result<SpareState> outcome = make_error_code(StorageErrc::unknown_partition);
    if (recorded.stored && recorded.store != &store && find_stored(store, key.first, key.second)) {
      auto examining = fate == SpareFate::kContest ? contest(*place, *recorded.store) : save(*place, *recorded.store);
      outcome = co_await std::move(examining);
    }
    // The result says nothing about another recorded copy.
    if (ledger_.locate(key).store != recorded.store) outcome = make_error_code(StorageErrc::stale_read);
    if (const auto spare = spares_.find(*place); spare != spares_.end() && has_fate(*spare)) conclude(*place, outcome);
  }
}

asio::awaitable<Result<SpareState>> SpareCopies::contest(Place place, HostedStore& recorded) {
  const StoredCopy older(registry_.lane().loop(), recorded, place.first);
  const StoredCopy longer(registry_.lane().loop(), store_at(place), place.first);
  const std::optional<storage::Offset> from = contest_start(older.extent(), longer.extent());
  if (!from) co_return SpareState::kPreferred;
  const Result<storage::Offset> own = co_await older.find_own_records(longer, *from);
  if (own.has_error() && is_passing_read_error(own.error())) co_return own.error();
  co_return own.has_value() && *own == older.extent().end ? SpareState::kPreferred : SpareState::kRejected;
}

asio::awaitable<Result<SpareState>> SpareCopies::save(Place place, HostedStore& recorded) {
  HostedStore& store = store_at(place);
  const std::string directory = registry_.stores().directory_of(store)->path;
  const std::string topic = spares_.at(place).topic;
  const StoredCopy copy(registry_.lane().loop(), store, place.first);
  const StoredCopy served(registry_.lane().loop(), recorded, place.first);
  const Partition* const partition = registry_.find(place.first.first, place.first.second);
  if (partition != nullptr && has_expired(copy.extent(), served.extent(), partition->log_start()))
    co_return SpareState::kSaved;
  Result<storage::Offset> from = spares_.at(place).unsaved.value_or(copy.extent().start);
  if (!spares_.at(place).unsaved && !was_created_anew(served.extent(), copy.extent()))
    from = co_await copy.find_own_records(served, comparison_start(copy.extent(), served.extent()));
  if (from.has_error()) co_return from.error();
  while (*from < copy.extent().end) {
    const auto spare = spares_.find(place);
    if (spare == spares_.end() || spare->second.fate != SpareFate::kSetAside)
      co_return make_error_code(StorageErrc::stale_read);
    spare->second.unsaved = *from;
    const Result<StoredCopy::SavedFile> saved = co_await copy.save_file(*from);
    if (saved.has_error()) co_return saved.error();
    if (saved->bytes > 0)
      log_data_loss(LogLevel::kError, "storage",
                    "set aside records that the partition in use does not have (see `braid inspect set-aside`)",
                    {{"topic", topic},
                     {"partition", std::to_string(place.first.second)},
                     {"start_offset", std::to_string(from->value)},
                     {"end_offset", std::to_string(saved->end.value)},
                     {"file", directory + "/shard-0/" + saved->path},
                     {"bytes", std::to_string(saved->bytes)}});
    file_bytes_[store.index()] += saved->bytes;
    from = saved->end;
  }
  co_return SpareState::kSaved;
}

void SpareCopies::conclude(const Place& place, const Result<SpareState>& outcome) {
  Spare& spare = spares_.at(place);
  if (outcome.has_value()) {
    spare.state = *outcome;
    spare.fate = SpareFate::kKeep;  // until the next sweep
    spare.unsaved.reset();
    return changed_(place.first);
  }
  spare.retry_at = registry_.lane().clock().now() + spare.backoff.next();
  if (!is_passing_read_error(outcome.error()) && std::exchange(spare.reported, outcome.error()) != outcome.error())
    report(LogLevel::kError, "cannot set aside the records of an unused copy yet, so the copy stays in its log", place,
           outcome.error().message());
}

/// The operator deletes the files while the broker runs.
asio::awaitable<void> SpareCopies::measure_files(HostedStore& store) {
  if (const auto [known, is_new] = file_bytes_.try_emplace(store.index()); !is_new && known->second == 0) co_return;
  Result<std::uint64_t> bytes = std::uint64_t{0};
  const auto measure = [&] { bytes = tree_bytes(*store.parts().directory->files, std::string(kDiscardedDirectory)); };
  co_await store.disk().threads().finish(registry_.lane().loop(), measure);
  if (bytes.has_value()) file_bytes_[store.index()] = *bytes;  // the directory's monitor reports a failing disk
}

}  // namespace braid::broker
