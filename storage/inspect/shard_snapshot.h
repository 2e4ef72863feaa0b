#pragma once

#include <memory>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/inspect/read_only_files.h"
#include "storage/layout/open_store.h"
#include "storage/layout/overlay_file_system.h"
#include "storage/relocation/relocating_store.h"

namespace braid::storage {

/// A shard of either layout with its relocated records, as a broker would recover it now. It takes no lock and writes
/// nothing to the disk. One thread; drive the store with OfflineStore.
class ShardSnapshot final : private protocol::Clock {
 public:
  /// `shard` is a directory of `files`, which must outlive the result.
  static Result<std::unique_ptr<ShardSnapshot>> open(FileSystem& files, std::string_view shard);

  RelocatingStore& store() { return *store_; }

 private:
  ShardSnapshot(FileSystem& files, std::string_view shard) : read_only_(files, shard) {}
  Result<void> recover();

  // Nothing that a snapshot writes is kept, so it needs no real time.
  protocol::Instant now() const override { return {}; }
  protocol::WallTime wall_now() const override { return {}; }

  ReadOnlyFiles read_only_;
  OverlayFileSystem overlay_{read_only_};
  OpenedStore opened_;
  std::unique_ptr<RelocatingStore> store_;
};

}  // namespace braid::storage
