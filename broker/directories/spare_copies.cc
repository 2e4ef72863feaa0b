#include "broker/directories/spare_copies.h"

#include <cstdint>
#include <optional>
#include <string>

#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"

namespace braid::broker {
namespace {

/// The end offset of a stored copy. Leader epochs do not order copies, because recovery can add one to a partial copy.
std::optional<std::int64_t> reach_of(HostedStore& store, const PartitionName& key) {
  const auto stored = find_stored(store, key.first, key.second);
  if (!stored) return std::nullopt;
  return store.log().view(*stored).end.value;
}

}  // namespace

protocol::Result<void> SpareCopies::remove(const MetadataImage& durable) {
  const auto image = metadata_.image();
  for (const LogDirectory& directory : registry_.stores().directories()) {
    HostedStore* const store = directory.store;
    if (store == nullptr || store->failed()) continue;
    for (const storage::PartitionId stored : store->log().partitions()) {
      const storage::PartitionView view = store->log().view(stored);
      const PartitionName key{view.topic, view.queue.value};
      const Partition* const partition = registry_.find(key.first, key.second);
      // A copy of a partition that is not open may be all that is left of it.
      if (partition != nullptr ? &partition->store() == store
                               : is_assigned_in(durable, key) || is_assigned_in(*image, key))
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
bool SpareCopies::keeps_unknown(const LogDirectory& directory, const storage::PartitionView& view) {
  const PartitionName key{view.topic, view.queue.value};
  if (metadata_.clustered() || directory.id == ledger_.record().self || ledger_.find(key) || view.start == view.end)
    return false;
  if (unknown_.insert(key).second)
    log(LogLevel::kError, "storage",
        "keeping a partition that the metadata does not know; the metadata directory may be older than this one",
        {{"topic", std::string(view.name)}, {"partition", std::to_string(key.second)}, {"directory", directory.path}});
  return true;
}

/// prefer_newest() cannot see a directory that comes online after the partition was opened.
bool SpareCopies::keeps_newer(const LogDirectory& directory, const storage::PartitionView& view) {
  const PartitionName key{view.topic, view.queue.value};
  const Partition* const served = registry_.find(key.first, key.second);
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

void SpareCopies::prefer_newest(const MetadataImage& durable, const PartitionName& key) {
  if (registry_.stores().directories().size() == 1) return;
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

}  // namespace braid::broker
