#pragma once

#include <cstdint>
#include <memory>

#include "broker/config/settings.h"
#include "protocol/base/clock.h"
#include "storage/env/disk_activity.h"
#include "storage/env/file_system.h"
#include "storage/env/io_scheduler.h"
#include "storage/index/queue_tags.h"
#include "storage/layout/open_store.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {

/// The files and the store of an open data directory. Each member depends on the ones before it.
struct DataDirectory {
  std::shared_ptr<storage::IoScheduler> scheduler;  // paces `files`
  std::shared_ptr<storage::DiskActivity> activity;  // the calls that are modifying `files`
  std::unique_ptr<storage::FileSystem> files;       // the shard's directory
  storage::OpenedStore layout;
  std::unique_ptr<storage::RelocatingStore> store;  // wraps `layout`
  bool lost_synced_data = false;                    // recovery found that fsynced records are gone
  bool ignores_case = false;                        // its file system takes Orders and orders for one name

  /// These two are null if the layout has no ConsumeQueues.
  storage::QueueTags* queue_tags() const { return layout.commit_log ? &layout.commit_log->queue_tags() : nullptr; }
  storage::QueueFormats* queue_formats() const {
    return layout.commit_log ? &layout.commit_log->queue_formats() : nullptr;
  }
};

/// How many of the process's file descriptors the store may keep open for segments or queues. Connections get the rest.
std::int64_t segment_descriptors_max(const StorageSettings& settings);
/// The options for opening a store, with fresh ids in case it is created. The clock must outlive the store.
storage::StoreOptions store_options(const StorageSettings& settings, const protocol::Clock& clock);

}  // namespace braid::broker
