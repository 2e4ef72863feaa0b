#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "storage/commitlog/maintenance/block_preparation.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/env/file_system.h"
#include "storage/log_store.h"
#include "storage/space/volume_sizes.h"
#include "storage/threads/background_work.h"

/// What maintenance does for a CommitLogStore: each made by the lane with all it needs, run elsewhere, and looked at by
/// the lane when it is done.
namespace braid::storage {

/// A chore with an outcome, and with what follows from it on the lane.
class StoreChore : public Chore {
 public:
  /// Called by settle(), unless the chore failed for another reason than a full disk: that is the store's end.
  void then(std::function<void(bool disk_full)> settled) { settled_ = std::move(settled); }
  void settle() const {
    if (settled_) settled_(found_disk_full());
  }

  const Result<void>& outcome() const { return outcome_; }
  bool found_disk_full() const;
  /// A full disk may have room again afterwards.
  virtual bool frees_space() const { return false; }
  void run() final { outcome_ = work(); }

 protected:
  virtual Result<void> work() = 0;

 private:
  std::function<void(bool disk_full)> settled_;
  Result<void> outcome_ = protocol::ok();
};

/// Takes space ahead of the log. If the disk is too full for the first piece, it tries the second.
class AllocateBlocks final : public StoreChore {
 public:
  /// What is known about the volume. It is examined again with each new file.
  struct Volume {
    VolumeSizes sizes = {};
    std::optional<bool> reserves = {};  // whether allocated blocks take space before they are written
  };
  /// `unwritten_bytes` have been allocated before, and still need space on a volume that reserves nothing.
  AllocateBlocks(FileSystem& files, BlockPreparation preparation, BlockPreparation fallback, Volume volume,
                 std::int64_t unwritten_bytes)
      : files_(files),
        preparation_(preparation),
        fallback_(fallback),
        volume_(volume),
        unwritten_bytes_(unwritten_bytes) {}
  const BlockPreparation& allocated() const { return preparation_; }
  const Volume& volume() const { return volume_; }

 private:
  Result<void> work() override;
  Result<void> allocate();

  FileSystem& files_;
  BlockPreparation preparation_;
  const BlockPreparation fallback_;
  Volume volume_;
  const std::int64_t unwritten_bytes_;
};

/// Calls a function on the maintenance thread.
class FunctionChore : public StoreChore {
 public:
  explicit FunctionChore(std::function<Result<void>()> body) : body_(std::move(body)) {}

 private:
  Result<void> work() final { return body_(); }

  const std::function<Result<void>()> body_;
};

/// Deletes something by calling a function.
class FreeSpace final : public FunctionChore {
 public:
  using FunctionChore::FunctionChore;
  bool frees_space() const override { return true; }
};

class ZeroBlocks final : public StoreChore {
 public:
  ZeroBlocks(FileSystem& files, BlockPreparation preparation, std::mutex& page_cache_mutex)
      : files_(files), preparation_(preparation), page_cache_mutex_(page_cache_mutex) {}

 private:
  Result<void> work() override {
    const std::lock_guard lock(page_cache_mutex_);
    return zero_blocks(files_, preparation_);
  }

  FileSystem& files_;
  const BlockPreparation preparation_;
  std::mutex& page_cache_mutex_;
};

class RemoveQueues final : public StoreChore {
 public:
  RemoveQueues(ConsumeQueueFiles& queues, std::vector<Removal> removals)
      : queues_(queues), removals_(std::move(removals)) {}
  bool frees_space() const override { return true; }

 private:
  Result<void> work() override;

  ConsumeQueueFiles& queues_;
  const std::vector<Removal> removals_;
};

}  // namespace braid::storage
