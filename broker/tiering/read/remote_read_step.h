#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/partition/read/remote_reader.h"
#include "broker/tiering/read/remote_loader.h"

namespace braid::broker {

/// One call of the RemoteReader: it looks a partition's offset up in the caches, and requests what is missing or will
/// be needed soon. It lives for that call only.
///
/// Blocks are cached by offset and keep their object's index, so a hit needs no manifest.
class RemoteReadStep {
 public:
  /// The partition must have a committed remote state.
  RemoteReadStep(RemoteLoader& loader, const Partition& partition, protocol::Instant now);

  RemoteBatches read(const RemoteReadRequest& request, storage::ReadBudget& budget);
  protocol::Result<EpochEnd> find_epoch_end(std::int32_t epoch);
  /// Whether the call has met a failed load, which an outage reports as pending.
  bool has_failed() const { return has_failed_; }

 private:
  using Kind = RemoteLoader::Kind;
  using Object = std::shared_ptr<const OpenObject>;

  /// The entry that covers the offset. A failure that a newer manifest may have mended does not count.
  CachedRange* find(Kind kind, const std::string& name, storage::Offset offset);
  /// Fails unless the entry, which is null if it was refused, is ready.
  protocol::Result<CachedRange*> await(CachedRange* entry);
  RemoteLoader::Request index_request(std::string name, storage::BatchOffsets offsets, CachedRange::Load load) const;
  RemoteLoader::Request blocks_request(const Object& object, std::size_t first, std::size_t bytes_max,
                                       storage::Offset end);

  protocol::Result<CachedRange*> find_object(const storage::ReadRequest& request);
  RemoteBatches seek(const RemoteReadRequest& request);
  RemoteBatches take(CachedRange& entry, const RemoteReadRequest& request, storage::ReadBudget& budget);

  void read_ahead(Object object, storage::Offset from, storage::Offset end, std::size_t window_bytes);
  /// The object after `object`, or null if it is not open yet.
  Object open_ahead(const OpenObject& object, storage::Offset end);

  RemoteLoader& loader_;
  const RemotePartition& state_;
  const RemoteLog log_;
  const CachedRange::Owner owner_;
  const storage::Offset local_start_;
  const protocol::Instant now_;
  bool has_failed_ = false;
};

}  // namespace braid::broker
