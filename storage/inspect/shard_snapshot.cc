#include "storage/inspect/shard_snapshot.h"

#include <optional>

#include "storage/errors.h"

namespace braid::storage {

Result<std::unique_ptr<ShardSnapshot>> ShardSnapshot::open(FileSystem& files, std::string_view shard) {
  constexpr int kAttempts = 3;  // a running broker may delete a file that recovery is about to read
  for (int attempt = 1;; ++attempt) {
    std::unique_ptr<ShardSnapshot> snapshot(new ShardSnapshot(files, shard));
    const Result<void> recovered = snapshot->recover();
    if (recovered.has_value()) return snapshot;
    if (attempt == kAttempts) return recovered.error();
  }
}

Result<void> ShardSnapshot::recover() {
  const std::optional<Layout> layout = detect_layout(overlay_);
  if (!layout) return make_error_code(StorageErrc::no_identity);
  OpenReport report;
  TRY(opened_, open_store(overlay_, {.layout = *layout, .partition = {.io_threads = 0}}, report));
  TRY(store_, RelocatingStore::open(space_of(opened_, overlay_), *this));
  return protocol::ok();
}

}  // namespace braid::storage
