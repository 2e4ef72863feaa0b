#include "broker/partition/read/fetch_prefetch.h"

#include <utility>

#include "broker/partition/lane_services.h"
#include "broker/partition/limits.h"
#include "broker/partition/read/remote_reader.h"

namespace braid::broker {

FetchPrefetch::FetchPrefetch(PartitionRegistry& registry, MappedReads& mapped, ByteShare share)
    : reader_(registry), share_(std::move(share)), expiry_(registry.lane().loop()) {
  reader_.allow_mappings(mapped);
  reader_.make_speculative();
}

void FetchPrefetch::start() {
  is_running_ = true;
  reader_.read(share_.bytes(), [self = shared_from_this()] { self->finish(); });
}

void FetchPrefetch::finish() {
  is_running_ = false;
  share_.become(reader_.memory_bytes());
  if (waiter_) return std::exchange(waiter_, nullptr)(reader_);
  expiry_.expires_after(kFetchPrefetchLifetime);
  expiry_.on_expiry([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    self->reader_.clear();
    self->share_.reset();
  });
}

void FetchPrefetch::when_finished(std::function<void(VisibleReader&)> use) {
  if (!is_running_) return use(reader_);
  waiter_ = std::move(use);
}

bool can_prefetch(const Partition& partition, storage::Offset offset) { return !is_remote(partition, offset); }

}  // namespace braid::broker
