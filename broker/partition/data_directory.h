#pragma once

#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "broker/config/settings.h"
#include "protocol/base/clock.h"
#include "storage/env/disk_activity.h"
#include "storage/env/file_system.h"
#include "storage/index/queue_tags.h"
#include "storage/layout/open_store.h"
#include "storage/log_footprint.h"
#include "storage/log_store.h"
#include "storage/relocation/layout_space.h"

namespace braid::broker {

/// The directory that a broker keeps its shard in, opened; or memory, for a broker that may forget.
class DataDirectory {
 public:
  virtual ~DataDirectory() = default;
  virtual storage::LogStore& store() = 0;
  /// The shard's directory. Null for a store in memory.
  virtual storage::FileSystem* files() { return nullptr; }
  /// The calls that are modifying files(). Null for a store in memory.
  virtual const storage::DiskActivity* activity() const { return nullptr; }
  /// Null if the layout has no ConsumeQueues.
  virtual storage::QueueTags* queue_tags() { return nullptr; }
  virtual storage::QueueFormats* queue_formats() { return nullptr; }
  /// The same store if it has the partition layout, otherwise null.
  virtual storage::PartitionStore* partition_store() { return nullptr; }
  /// What the cleaner needs of the store. Null for a store in memory.
  virtual std::unique_ptr<storage::LayoutSpace> space() { return nullptr; }
  /// The lane's.
  virtual storage::LogFootprint footprint() const = 0;
  /// What an operator should know of the opening, one line each.
  virtual std::vector<std::string> findings() const = 0;
  /// Whether recovery found that fsynced records are gone.
  virtual bool lost_synced_data() const { return false; }
  /// The clean stop. No other thread is in the store. The text says what went wrong; empty: nothing.
  virtual std::string close() = 0;
};

/// How many of the process's file descriptors the store may keep open for segments or queues. Connections get the rest.
std::int64_t segment_descriptors_max(const StorageSettings& settings);
/// The options for opening a store, with fresh ids in case it is created. The clock must outlive the store.
storage::StoreOptions store_options(const StorageSettings& settings, const protocol::Clock& clock);

/// Opens what `path` holds, or makes it; waits for the disk. The text says why that can't be done.
/// Recovery raises no leader epochs for a member of a cluster.
std::variant<std::unique_ptr<DataDirectory>, std::string> open_data_directory(const std::string& path,
                                                                              const StorageSettings& settings,
                                                                              const protocol::Clock& clock,
                                                                              bool clustered = false);

}  // namespace braid::broker
