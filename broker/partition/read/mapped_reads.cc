#include "broker/partition/read/mapped_reads.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/config/config.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "broker/runtime/descriptors.h"
#include "broker/runtime/spawn.h"
#include "storage/batches/reload_batches.h"
#include "storage/env/mapping_registry.h"

namespace braid::broker {
namespace {

/// Each mapping keeps a file open, and most descriptors are for connections.
std::size_t mappings_max() {
  constexpr std::int64_t kDescriptorsPerMapping = 32;
  return std::min(kMappingsMax, static_cast<std::size_t>(raise_descriptor_limit() / kDescriptorsPerMapping));
}

}  // namespace

struct MappedReads::Reload {
  storage::MappingSet files;
  std::vector<protocol::ByteView> pieces;  // those of the stores that are still to come
  boost::asio::io_context& loop;
  std::function<void(bool)> done;
  bool is_intact = true;
};

MappedReads::Disk::Disk(HostedStore& of_store, const protocol::Clock& clock)
    : store(of_store), cache(clock, mappings_max(), of_store.index()) {}

MappedReads::MappedReads(const Config& config, boost::asio::io_context& lane, const protocol::Clock& clock)
    : enabled_(config.boolean("fetch.zero.copy.enable")),
      deleted_limits_{static_cast<std::uint64_t>(config.integer("fetch.deleted.files.max.bytes")),
                      std::chrono::milliseconds(config.integer("fetch.deleted.files.max.ms"))},
      lane_(lane),
      clock_(clock),
      abandoned_(std::make_shared<const std::vector<protocol::ByteView>>()),
      sweep_timer_(lane) {}

MappedReads::~MappedReads() {
  for (const Disk& disk : disks_) disk.store.disk().stop();
}

std::int64_t MappedReads::extra_descriptors(std::size_t loop_count) {
  constexpr std::size_t kDescriptorsPerPipe = 3;  // its two ends, and /dev/null to empty it
  constexpr std::int64_t kAlreadyReserved = 16;
  const auto all = static_cast<std::int64_t>(mappings_max() + kDescriptorsPerPipe * loop_count);
  return std::max<std::int64_t>(0, all - kAlreadyReserved);
}

storage::MappingCache* MappedReads::mappings(HostedStore& store) {
  if (!enabled_) return nullptr;
  for (Disk& disk : disks_)
    if (&disk.store == &store) return &disk.cache;
  return &disks_.emplace_back(store, clock_).cache;
}

void MappedReads::schedule_sweep() {
  if (sweep_scheduled_ || disks_.empty()) return;
  sweep_scheduled_ = true;
  sweep_timer_.expires_after(kMappingSweepInterval);
  sweep_timer_.on_expiry([this] {
    sweep_scheduled_ = false;
    for (Disk& disk : disks_)
      if (!disk.is_sweeping && (disk.cache.size() > 0 || disk.held.bytes > 0)) sweep(disk);
  });
}

void MappedReads::sweep(Disk& disk) {
  disk.is_sweeping = true;
  disk.store.disk().threads().run([this, &disk] {
    post_to(lane_, [this, &disk, found = disk.cache.sweep(deleted_limits_)] mutable {
      const bool may_have_changed = !found.abandoned.empty() || !disk.held.abandoned.empty();
      disk.held = std::move(found);
      disk.is_sweeping = false;
      if (may_have_changed) publish_abandoned();
      schedule_sweep();
    });
  });
}

void MappedReads::publish_abandoned() {
  auto all = std::make_shared<std::vector<protocol::ByteView>>();
  for (const Disk& disk : disks_) all->insert(all->end(), disk.held.abandoned.begin(), disk.held.abandoned.end());
  abandoned_.publish(std::move(all));
}

bool MappedReads::has_abandoned(const storage::MappingSet& files) const {
  if (files.empty()) return false;
  const auto all = abandoned_.load();
  return std::ranges::any_of(*all, [&](protocol::ByteView mapping) {
    const storage::MappedFile* const file = files.find(mapping);
    return file != nullptr && file->is_abandoned();  // another mapping may have the address by now
  });
}

void MappedReads::reload(storage::MappingSet files, std::vector<protocol::ByteView> pieces,
                         boost::asio::io_context& loop, std::function<void(bool)> done) {
  ++reloads_;
  std::erase_if(pieces, [&](protocol::ByteView piece) { return files.find(piece) == nullptr; });
  auto started = std::make_shared<Reload>(Reload{std::move(files), std::move(pieces), loop, std::move(done)});
  post_to(lane_, [this, request = std::move(started)] { reload_next(request); });
}

void MappedReads::reload_next(const std::shared_ptr<Reload>& request) {
  if (request->pieces.empty() || !request->is_intact)
    return post_to(request->loop,
                   [is_intact = request->is_intact, done = std::move(request->done)] { done(is_intact); });
  const std::size_t index = request->files.find(request->pieces.front())->disk();
  std::vector<protocol::ByteView> own;
  for (const protocol::ByteView piece : std::exchange(request->pieces, {}))
    (request->files.find(piece)->disk() == index ? own : request->pieces).push_back(piece);
  const auto disk = std::ranges::find(disks_, index, [](const Disk& each) { return each.store.index(); });
  // The response has begun, so it is also completed from a store that has failed.
  disk->store.disk().submit(
      DiskQueue::Kind::kRequired,
      [request, views = std::move(own)] { request->is_intact = storage::reload_batches(request->files, views); },
      [this, request](const boost::system::error_code& /*never*/) { reload_next(request); });
}

MappedReadStatistics MappedReads::statistics() const {
  MappedReadStatistics result{.fetch_bytes = fetch_bytes_.totals(),
                              .catch_up_bytes = catch_up_bytes_.totals(),
                              .prefetched_bytes = prefetched_bytes_,
                              .reloads = reloads_,
                              .mapped_bytes = storage::MappingRegistry::shared().mapped_bytes(),
                              .abandoned_responses = abandoned_responses_};
  for (const Disk& disk : disks_) {
    const std::size_t active = disk.cache.active_count();
    result.active_mappings += active;
    result.idle_mappings += std::max(disk.cache.size(), active) - active;
    result.deleted_file_bytes += disk.held.bytes;
  }
  return result;
}

}  // namespace braid::broker
