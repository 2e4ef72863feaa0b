#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/partition/store_set.h"
#include "broker/runtime/workers.h"
#include "storage/layout/directory_record.h"

namespace braid::broker {

struct DataDirectory;

/// Saves the record of the metadata directory, with space from the store's reserve if necessary. Waits for the disk.
protocol::Result<void> save_own_record(const DataDirectory& directory, const storage::DirectoryRecord& record);

/// The durable record of a broker's directories and of the partitions in each. A partition is recorded only after it is
/// durable in its directory, and served only after it is recorded. So a recorded partition that cannot be found is
/// missing, and one without a record has never had records. Lane only.
///
/// A broker that has only ever had one directory writes no file. Its store serves as the record: a partition is
/// recorded in the directory with the id zero exactly if the store has it.
class DirectoryLedger {
 public:
  using Key = storage::DirectoryRecord::PartitionName;

  /// The stores must outlive this object. `loaded` is the content of the file, if there is one.
  DirectoryLedger(StoreSet& stores, const std::optional<storage::DirectoryRecord>& loaded);

  bool has_file() const { return writer_ != nullptr; }
  const storage::DirectoryRecord& record() const { return record_; }
  std::optional<storage::DirectoryId> find(const Key& key) const;
  struct Location {
    std::optional<storage::DirectoryId> id = {};      // nothing if the partition is not recorded
    HostedStore* store = nullptr;                     // null while that directory is offline
    std::optional<storage::PartitionId> stored = {};  // nothing unless that store has the partition
  };
  /// Like find(), and with one look-up in the store.
  Location locate(const Key& key) const;
  std::size_t partition_count(const storage::DirectoryId& id) const;
  /// Null while the directory is offline.
  HostedStore* store_of(const storage::DirectoryId& id) const;

  /// One coroutine at a time may change partitions and their records.
  boost::asio::awaitable<void> lock();
  bool try_lock() { return !std::exchange(locked_, true); }
  void unlock();

  // These take effect in memory at once.
  void set_path(const storage::DirectoryId& id, const std::string& path);
  /// The directory must have no partitions.
  void forget_directory(const storage::DirectoryId& id);
  /// Also ends the partition's move to that directory.
  void place(const Key& key, const storage::DirectoryId& id);
  /// Also ends the partition's move.
  void erase(const Key& key);
  /// The partition must be recorded.
  void begin_move(const Key& key, const storage::DirectoryId& target);
  void end_move(const Key& key);

  /// Writes the changes to the file, which must exist. The caller holds the lock. After an error the file is unchanged,
  /// or else the metadata store has failed.
  boost::asio::awaitable<protocol::Result<void>> save();
  /// Reserves the space to record this many more partitions. The caller holds the lock. Fails with disk_full.
  boost::asio::awaitable<protocol::Result<void>> reserve(std::size_t added_partitions);

 private:
  StoreSet& stores_;
  storage::DirectoryRecord record_;
  std::map<storage::DirectoryId, std::size_t> counts_;
  bool changed_ = false;
  bool locked_ = false;
  const std::unique_ptr<Workers> writer_;  // the broker's workers may all be stuck on another disk
};

}  // namespace braid::broker
