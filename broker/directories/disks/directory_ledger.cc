#include "broker/directories/disks/directory_ledger.h"

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/stored_partitions.h"
#include "storage/errors.h"

namespace braid::broker {

protocol::Result<void> save_own_record(const DataDirectory& directory, const storage::DirectoryRecord& record) {
  const auto write = [&] { return storage::save_directory_record(*directory.files, record); };
  const protocol::Result<void> saved = write();
  return storage::is_disk_full(saved) ? directory.store->layout().retry_with_reserve(write) : saved;
}

boost::asio::awaitable<void> DirectoryLedger::lock() {
  while (!try_lock()) co_await stores_.lane().moved();
}

void DirectoryLedger::unlock() {
  locked_ = false;
  stores_.lane().wake_moved();
}

DirectoryLedger::DirectoryLedger(StoreSet& stores, const std::optional<storage::DirectoryRecord>& loaded)
    : stores_(stores),
      record_(loaded.value_or(storage::DirectoryRecord{})),
      writer_(loaded ? std::make_unique<Workers>(1) : nullptr) {
  for (const auto& [key, id] : record_.partitions) ++counts_[id];
}

std::optional<storage::DirectoryId> DirectoryLedger::find(const Key& key) const {
  if (!has_file() && find_stored(stores_.metadata_store(), key.first, key.second)) return record_.self;
  const auto found = record_.partitions.find(key);
  return found == record_.partitions.end() ? std::nullopt : std::optional(found->second);
}

DirectoryLedger::Location DirectoryLedger::locate(const Key& key) const {
  if (!has_file()) {
    HostedStore& only = stores_.metadata_store();
    const auto stored = find_stored(only, key.first, key.second);
    return stored ? Location{record_.self, &only, stored} : Location{};
  }
  Location location{.id = find(key)};
  if (location.id) location.store = store_of(*location.id);
  if (location.store != nullptr) location.stored = find_stored(*location.store, key.first, key.second);
  return location;
}

std::size_t DirectoryLedger::partition_count(const storage::DirectoryId& id) const {
  const auto found = counts_.find(id);
  return found == counts_.end() ? 0 : found->second;
}

HostedStore* DirectoryLedger::store_of(const storage::DirectoryId& id) const {
  for (const LogDirectory& directory : stores_.directories())
    if (directory.id == id && directory.store != nullptr && !directory.store->failed()) return directory.store;
  return nullptr;
}

void DirectoryLedger::set_path(const storage::DirectoryId& id, const std::string& path) {
  if (std::exchange(record_.paths[id], path) != path) changed_ = true;
}

void DirectoryLedger::forget_directory(const storage::DirectoryId& id) {
  if (record_.paths.erase(id) > 0) changed_ = true;
  std::erase_if(record_.moves, [&](const auto& move) { return move.second == id; });
}

void DirectoryLedger::place(const Key& key, const storage::DirectoryId& id) {
  if (!has_file()) return;
  if (const auto before = find(key)) --counts_[*before];
  record_.partitions[key] = id;
  if (const auto move = record_.moves.find(key); move != record_.moves.end() && move->second == id) end_move(key);
  ++counts_[id];
  changed_ = true;
}

void DirectoryLedger::erase(const Key& key) {
  const auto found = record_.partitions.find(key);
  if (found == record_.partitions.end()) return;
  --counts_[found->second];
  record_.partitions.erase(found);
  record_.moves.erase(key);
  changed_ = true;
}

void DirectoryLedger::begin_move(const Key& key, const storage::DirectoryId& target) {
  if (std::exchange(record_.moves[key], target) != target) changed_ = true;
}

void DirectoryLedger::end_move(const Key& key) {
  if (record_.moves.erase(key) > 0) changed_ = true;
}

boost::asio::awaitable<protocol::Result<void>> DirectoryLedger::save() {
  if (!std::exchange(changed_, false)) co_return protocol::ok();
  storage::DirectoryRecord snapshot = record_;
  protocol::Result<void> saved = protocol::ok();
  const DataDirectory& directory = *stores_.metadata_store().parts().directory;
  const auto write = [&] { saved = save_own_record(directory, std::exchange(snapshot, {})); };  // frees it too
  co_await writer_->finish(stores_.lane().loop(), write);
  if (saved.has_value()) co_return saved;
  changed_ = true;
  if (saved.error() == make_error_code(storage::StorageErrc::failed)) {
    log(LogLevel::kError, "storage", "cannot fsync the record of the data directories: nothing more is acknowledged");
    stores_.metadata_store().fail();
  }
  if (storage::is_disk_full(saved)) co_return make_error_code(storage::StorageErrc::disk_full);
  co_return saved;
}

boost::asio::awaitable<protocol::Result<void>> DirectoryLedger::reserve(std::size_t added_partitions) {
  const storage::DirectoryRecord snapshot = record_;
  protocol::Result<void> reserved = protocol::ok();
  storage::FileSystem& files = *stores_.metadata_store().parts().directory->files;
  const auto occupy = [&] { reserved = storage::reserve_directory_record(files, snapshot, added_partitions); };
  co_await writer_->finish(stores_.lane().loop(), occupy);
  if (storage::is_disk_full(reserved)) co_return make_error_code(storage::StorageErrc::disk_full);
  co_return reserved;
}

}  // namespace braid::broker
