#include "broker/tiering/read/remote_loader.h"

#include <algorithm>
#include <utility>

#include "broker/config/config.h"
#include "broker/logging/log.h"
#include "broker/partition/partition_registry.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/read/limits.h"

namespace braid::broker {
namespace {

/// Damage may have happened in transit, and consumers give up when they hear of it, so it is confirmed first.
ObjectResult<RemoteContent> run_remote_load(ObjectStore* store, const CachedRange::Load& load) {
  if (store == nullptr) {
    return ObjectError{.cause = ObjectErrorCause::kBucket,
                       .message = "this broker lacks remote.log.storage.system.enable=true or remote.storage.url"};
  }
  ObjectResult<RemoteContent> result = load(*store);
  if (result.has_error() && result.error().cause == ObjectErrorCause::kDamaged) return load(*store);
  return result;
}

bool is_store_outage(ObjectErrorCause cause) {
  return cause != ObjectErrorCause::kNotFound && cause != ObjectErrorCause::kDamaged;
}

}  // namespace

RemoteLoader::RemoteLoader(PartitionRegistry& registry, std::shared_ptr<ObjectStore> store, std::size_t cache_bytes,
                           CurrentConfig config)
    : registry_(registry),
      store_(std::move(store)),
      current_config_(std::move(config)),
      indexes_(kRemoteIndexCacheBytes),
      blocks_(cache_bytes),
      timer_(registry.lane().loop()) {}

RemoteLoader::~RemoteLoader() { stop(); }

protocol::Instant RemoteLoader::now() const { return registry_.lane().clock().now(); }

const RemoteReadSettings& RemoteLoader::settings() {
  std::shared_ptr<const Config> config = current_config_();
  if (config == config_) return settings_;
  config_ = std::move(config);
  // Deadlines are counted in nanoseconds, which a key of 64 bits could overflow.
  const auto milliseconds = [&](std::string_view key) {
    return std::chrono::milliseconds(std::clamp<std::int64_t>(config_->integer(key), 1, INT32_MAX));
  };
  const auto threads = static_cast<std::size_t>(config_->integer("remote.log.reader.threads"));
  settings_ = {
      .threads = std::clamp<std::size_t>(threads, 1, kRemoteReaderThreadsMax),
      .bytes_per_second = static_cast<double>(config_->integer("remote.log.manager.fetch.max.bytes.per.second")),
      .fetch_wait = milliseconds("remote.fetch.max.wait.ms"),
      .list_offsets_timeout = milliseconds("remote.list.offsets.request.timeout.ms"),
      .retry_backoff = milliseconds("remote.log.manager.task.retry.backoff.ms")};
  return settings_;
}

CachedRange& RemoteLoader::add(Request request) {
  CachedRange& entry = cache(request.kind).add(std::move(request.name), request.offsets, request.bytes, now());
  entry.owner = request.owner;
  entry.manifest = request.manifest;
  entry.load = std::move(request.load);
  return entry;
}

CachedRange* RemoteLoader::demand(Request request) {
  schedule_tick(kRemoteTickInterval);
  std::deque<CachedRange*>& queue = demands_[static_cast<std::size_t>(request.kind)];
  if (queue.size() >= kRemoteQueuedLoadsMax) {
    refused_.insert(request.owner);
    return nullptr;
  }
  CachedRange& entry = add(std::move(request));
  entry.is_awaited = true;
  queue.push_back(&entry);
  return &entry;
}

CachedRange* RemoteLoader::load_ahead(Request request) {
  const Kind kind = request.kind;
  if (has_demands() || !is_within_quota() || !cache(kind).make_room_ahead(request.bytes, now())) return nullptr;
  schedule_tick(kRemoteTickInterval);
  CachedRange& entry = add(std::move(request));
  cache(kind).reserve(entry);
  ahead_.push_back({kind, &entry});
  return &entry;
}

// A steady flow of demands would otherwise keep this reader waiting.
void RemoteLoader::await(CachedRange& entry) {
  if (entry.state != CachedRange::State::kFailed) entry.used_at = now();
  if (std::exchange(entry.is_awaited, true) || entry.state != CachedRange::State::kQueued) return;
  const auto queued = std::ranges::find(ahead_, &entry, &Queued::entry);
  cache(queued->kind).release(entry);  // it must not hold the memory that an earlier demand waits for
  demands_[static_cast<std::size_t>(queued->kind)].push_back(&entry);
  ahead_.erase(queued);
}

void RemoteLoader::hurry(const CachedRange::Owner& owner) {
  for (std::deque<CachedRange*>& queue : demands_) {
    for (CachedRange* const entry : queue) entry->is_urgent = entry->is_urgent || entry->owner == owner;
    std::ranges::stable_partition(queue, &CachedRange::is_urgent);
  }
}

// Loads may run one second ahead of the quota.
bool RemoteLoader::is_within_quota() {
  const double rate = settings().bytes_per_second;
  const protocol::Instant time = now();
  const std::chrono::duration<double> elapsed = time - std::exchange(debt_at_, time);
  debt_bytes_ = std::max(0.0, debt_bytes_ - elapsed.count() * rate);
  return debt_bytes_ < rate;
}

RemoteLoader::Queued RemoteLoader::take_next() {
  const bool may_read_blocks = is_within_quota();
  for (const Kind kind : {last_started_ == Kind::kIndex ? Kind::kBlocks : Kind::kIndex, last_started_}) {
    std::deque<CachedRange*>& queue = demands_[static_cast<std::size_t>(kind)];
    if (queue.empty() || (kind == Kind::kBlocks && !may_read_blocks)) continue;
    CachedRange* const entry = queue.front();
    if (!cache(kind).make_room(entry->bytes, entry->is_urgent ? now() + kRemoteProtectionTime : now())) continue;
    queue.pop_front();
    cache(kind).reserve(*entry);
    last_started_ = kind;
    return {kind, entry};
  }
  if (ahead_.empty() || !may_read_blocks) return {};
  const Queued next = ahead_.front();
  ahead_.pop_front();
  return next;
}

void RemoteLoader::start_queued() {
  while (!is_stopped_ && (has_demands() || !ahead_.empty()) && running_ < settings().threads) {
    const Queued next = take_next();
    if (next.entry == nullptr) return;
    start(next);
  }
}

void RemoteLoader::start(Queued next) {
  if (idle_threads_.empty()) idle_threads_.push_back(threads_.emplace_back(std::make_unique<Workers>(1)).get());
  Workers* const thread = idle_threads_.back();
  idle_threads_.pop_back();
  ++running_;
  next.entry->state = CachedRange::State::kLoading;
  if (next.kind == Kind::kBlocks) debt_bytes_ += static_cast<double>(next.entry->bytes);
  thread->run([this, next, thread, lane = &registry_.lane().loop(), load = std::exchange(next.entry->load, nullptr)] {
    post_to(*lane, [this, next, thread, result = run_remote_load(store_.get(), load)] mutable {
      finish(next, *thread, std::move(result));
    });
  });
}

void RemoteLoader::finish(Queued done, Workers& thread, ObjectResult<RemoteContent> result) {
  if (is_stopped_) return;
  --running_;
  idle_threads_.push_back(&thread);
  CachedRange& entry = *done.entry;
  const CachedRange::Owner owner = entry.owner;
  const auto count = [&](TopicCounters& counters) {
    ++counters.remote_fetch_requests;
    if (result.has_error()) {
      ++counters.remote_fetch_errors;
    } else if (result->batches != nullptr) {
      counters.remote_fetch_bytes += result->batches->bytes.size();
    }
  };
  count(registry_.counters());
  Partition* const partition = registry_.find(owner.first, owner.second);
  if (partition != nullptr) count(partition->counters());

  if (result.has_value() || !is_store_outage(result.error().cause)) ++answered_loads_;
  if (result.has_value()) {
    cache(done.kind).fill(entry, *std::move(result), now());
  } else {
    cache(done.kind).fail(entry, result.error().cause, now());
    schedule_tick(std::min(kRemoteTickInterval, settings().retry_backoff));
    // Retention deletes objects, and each upload replaces a manifest, also while they are being read.
    const RemotePartition* const state = partition == nullptr ? nullptr : partition->remote();
    const bool is_outdated = state == nullptr || state->manifest != entry.manifest || entry.content.end <= state->start;
    if (!is_outdated || !result.error().not_found())
      report(owner, result.error().message, is_store_outage(entry.failure));
  }
  const bool is_awaited = entry.is_awaited;
  start_queued();
  if (is_awaited) wake(owner);
}

void RemoteLoader::wake(const CachedRange::Owner& owner) {
  if (Partition* const partition = registry_.find(owner.first, owner.second)) partition->changed();
}

void RemoteLoader::report(const CachedRange::Owner& owner, const std::string& message, bool is_outage) {
  if (failures_.size() < kRemoteFailureTopicsMax || failures_.contains(owner.first))
    failures_[owner.first] = {message, now()};
  schedule_tick(kRemoteIdleTime);
  const Partition* const partition = registry_.find(owner.first, owner.second);
  LogRate& rate = is_outage ? outage_log_rate_ : loss_log_rate_;
  const auto suppressed = partition == nullptr ? std::nullopt : rate.admit(now());
  if (!suppressed) return;
  log(is_outage ? LogLevel::kWarning : LogLevel::kError, "tiering", "cannot read remote records: " + message,
      {{"topic", partition->topic().name},
       {"partition", std::to_string(owner.second)},
       {"suppressed", std::to_string(*suppressed)}});
}

std::string RemoteLoader::last_failure(const storage::TopicId& topic) const {
  const auto found = failures_.find(topic);
  return found == failures_.end() ? std::string() : found->second.message;
}

void RemoteLoader::schedule_tick(std::chrono::milliseconds delay) {
  if (is_stopped_ || tick_at_ <= now() + delay) return;
  tick_at_ = now() + delay;
  timer_.expires_after(delay);
  timer_.on_expiry([this] { tick(); });
}

/// Returns true if the entry is to be erased, and adds the partitions whose readers should ask again.
bool RemoteLoader::expire(CachedRange& entry, std::set<CachedRange::Owner>& woken) {
  const protocol::Instant::duration unused = now() - entry.used_at;
  switch (entry.state) {
    case CachedRange::State::kLoading:
      return false;
    case CachedRange::State::kReady:
      return unused >= (entry.is_awaited && !entry.is_spent ? kRemoteAwaitedIdleTime : kRemoteIdleTime);
    case CachedRange::State::kQueued:
      if (entry.is_awaited && unused >= kRemoteRenewalTime) woken.insert(entry.owner);
      schedule_tick(kRemoteTickInterval);
      return false;
    case CachedRange::State::kFailed:
      break;
  }
  const bool awaits_reader = !is_store_outage(entry.failure) && !entry.is_failure_known && unused < kRemoteIdleTime;
  if (awaits_reader || unused < settings().retry_backoff) {
    schedule_tick(awaits_reader ? kRemoteTickInterval : std::min(kRemoteTickInterval, settings().retry_backoff));
    return false;
  }
  if (entry.is_awaited) woken.insert(entry.owner);
  return true;
}

void RemoteLoader::tick() {
  tick_at_ = protocol::Instant::max();
  if (is_stopped_) return;
  std::set<CachedRange::Owner> woken = std::exchange(refused_, {});
  const auto abandon = [&](Kind kind, CachedRange& entry) {
    if (now() - entry.used_at < kRemoteAbandonTime) return false;
    if (entry.is_awaited) woken.insert(entry.owner);
    cache(kind).erase(entry);
    return true;
  };
  std::erase_if(ahead_, [&](const Queued& each) { return abandon(each.kind, *each.entry); });
  for (const Kind kind : {Kind::kIndex, Kind::kBlocks}) {
    std::erase_if(demands_[static_cast<std::size_t>(kind)], [&](CachedRange* each) { return abandon(kind, *each); });
    cache(kind).erase_if([&](CachedRange& entry) { return expire(entry, woken); });
  }
  std::erase_if(failures_, [&](const auto& each) { return now() - each.second.at >= kRemoteIdleTime; });
  start_queued();
  if (!indexes_.empty() || !blocks_.empty() || !failures_.empty()) schedule_tick(kRemoteIdleTime);
  for (const CachedRange::Owner& owner : woken) wake(owner);
}

RemoteReadStatistics RemoteLoader::statistics() {
  return {.queued_loads = demands_[0].size() + demands_[1].size() + ahead_.size(),
          .running_loads = running_,
          .threads = settings().threads,
          .cache_bytes = indexes_.used_bytes() + blocks_.used_bytes()};
}

void RemoteLoader::stop() {
  is_stopped_ = true;
  if (store_ != nullptr && !threads_.empty()) store_->cancel();
  for (const std::unique_ptr<Workers>& thread : threads_) thread->stop();
}

}  // namespace braid::broker
