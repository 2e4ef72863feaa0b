#include "broker/indexing/indexer.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/indexing/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "storage/errors.h"
#include "storage/index/key_deadlines.h"
#include "storage/index/key_lookup.h"

namespace braid::broker {

class Indexer::Commit final : public IndexTask {
 public:
  explicit Commit(Indexer& indexer) : indexer_(indexer) {
    indexer.writer_->note_losses(indexer.catalog_->take_losses());
  }

  // The checkpoint is put together here, because copying it would hold up the lane.
  protocol::Result<void> run() override {
    checkpoint_ = {indexer_.catalog_->last_queue_id(), indexer_.stored_->partitions};
    for (const auto& [id, state] : indexer_.catalog_->changes()) {
      checkpoint_.partitions[id] = state;
      if (state == nullptr) checkpoint_.partitions.erase(id);
    }
    return indexer_.writer_->commit(checkpoint_, indexer_.has_failed_commit_ ? nullptr : indexer_.stored_.get());
  }
  void finish() override {
    indexer_.committed_ = indexer_.stored_ = std::make_shared<const storage::IndexCheckpoint>(std::move(checkpoint_));
    indexer_.has_failed_commit_ = false;
    indexer_.catalog_->checkpoint_stored();
  }

 private:
  Indexer& indexer_;
  storage::IndexCheckpoint checkpoint_;
};

void Indexer::start(storage::FileSystem& directory, storage::QueueTags* tags) {
  files_ = &directory;
  auto loaded = storage::load_index_checkpoint(directory);
  const bool is_lost = loaded.has_error();
  if (is_lost) {
    log(LogLevel::kWarning, "index", "cannot read index.checkpoint; rebuilding the indexes",
        {{"error", loaded.error().message()}});
    loaded = storage::IndexCheckpoint{};
  }
  committed_ = stored_ = std::make_shared<const storage::IndexCheckpoint>(*std::move(loaded));
  catalog_.emplace(registry_, tags, *committed_);
  if (is_lost) catalog_->mark_changed();
  writer_.emplace(directory, lane_.clock(), committed_->files);
  auto deadlines = storage::KeyDeadlines::load(directory);
  if (deadlines.has_error()) {
    log(LogLevel::kWarning, "index", "cannot read index.deadlines; replacing all IndexFiles",
        {{"error", deadlines.error().message()}});
    deadlines = storage::KeyDeadlines{};
    for (const storage::IndexFileInfo& file : committed_->files) deadlines->files[file.created_ms] = 0;
    catalog_->mark_changed();
  }
  for (auto& [id, entry] : catalog_->entries())
    if (const auto known = deadlines->generations.find(id); known != deadlines->generations.end())
      entry.generation = known->second;
  writer_->restore(*std::move(deadlines));
  if (storage::check_index_files(directory, *committed_).has_error()) corrupt_ = committed_;
  committed_at_ = lane_.clock().now();
  metadata_.listen([this](const MetadataChange& change) {
    for (const TopicChange& topic : change.topics) catalog_->mark_replicas(topic);
  });
  step();
}

void Indexer::stop() {
  if (!catalog_) return;
  timer_.cancel();
  if (thread_) thread_->stop();
  if (task_ != nullptr && task_entry_ != nullptr && !outcome_) {  // its loader may be running on a hung disk
    task_ = nullptr;
    task_entry_ = nullptr;
  }
  if (task_ == nullptr) {
    follow_changes();
    task_ = next_partition_task(SIZE_MAX);
  }
  const protocol::Instant deadline = lane_.clock().now() + kIndexShutdownMax;
  while (task_ != nullptr) {
    if (!outcome_) {
      task_->loader()();
      outcome_ = task_->run();
    }
    finish_task();
    follow_changes();
    if (lane_.clock().now() < deadline) task_ = next_partition_task(SIZE_MAX);
  }
}

void Indexer::close() {
  if (!catalog_ || !catalog_->changed()) return;
  task_ = std::make_unique<Commit>(*this);
  outcome_ = task_->run();
  finish_task();
}

void Indexer::step() {
  if (lane_.failed()) return;
  follow_changes();
  advance_replacement();
  const protocol::Instant now = lane_.clock().now();
  if (now >= rechecked_at_ + kIndexIdlePause) {
    rechecked_at_ = now;
    catalog_->mark_next_entries();
  }
  task_ = commit_is_due() ? next_commit() : next_partition_task(kIndexVisitsPerTurnMax);
  if (task_ == nullptr) {
    const bool is_busy = !awaited_sync_.empty() || now - worked_at_ < kIndexIdlePause ||
                         catalog_->marked().size() >= kIndexVisitsPerTurnMax;
    timer_.expires_after(is_busy ? kIndexBusyPause : kIndexIdlePause);
    timer_.on_expiry([this] { step(); });
    return;
  }
  // The indexer's own thread waits only for the metadata directory.
  const Partition* const partition =
      task_entry_ == nullptr ? nullptr : registry_.find(cursor_.topic, cursor_.queue.value);
  if (partition == nullptr) return run_task();
  const auto resume = [this](const boost::system::error_code& error) {
    if (!error) return run_task();
    outcome_ = error;
    finish_task();
    step();
  };
  partition->store().disk().submit(DiskQueue::Kind::kOwning, task_->loader(), resume, storage::IoClass::kBackground);
}

void Indexer::run_task() {
  if (!thread_) thread_.emplace(1);
  thread_->run([this] {
    outcome_ = task_->run();
    post_to(lane_.loop(), [this] {
      auto previous = stored_;
      finish_task();
      if (previous != stored_) thread_->run([replaced = std::move(previous)] {});  // frees it off the lane
      step();
    });
  });
}

void Indexer::finish_task() {
  const std::unique_ptr<IndexTask> task = std::move(task_);
  const protocol::Result<void> outcome = *std::exchange(outcome_, std::nullopt);
  IndexCatalog::Entry* const entry = std::exchange(task_entry_, nullptr);
  const protocol::Instant now = lane_.clock().now();
  (entry == nullptr ? committed_at_ : worked_at_) = now;
  if (outcome.has_value()) return task->finish();

  using enum storage::StorageErrc;
  const auto is = [&](storage::StorageErrc code) { return outcome.error() == make_error_code(code); };
  const bool is_transient = is(stale_read) || is(offset_out_of_range) || is(not_yet);
  if (entry == nullptr) {
    has_failed_commit_ = true;
    committed_at_ += kIndexRetryPause;
  } else {
    entry->retry_at = now + (is_transient ? kIndexIdlePause : kIndexRetryPause);
  }
  if (is_transient || !error_rate_.admit(now)) return;
  const std::string subject =
      entry == nullptr ? "write the index checkpoint"
                       : "index " + image_->find(cursor_.topic)->name + "-" + std::to_string(cursor_.queue.value);
  log(LogLevel::kWarning, "index", "cannot " + subject + "; views and look-ups scan until a retry succeeds",
      {{"error", outcome.error().message()}});
}

void Indexer::follow_changes() {
  image_ = metadata_.image();
  catalog_->configure(image_);
  if (const auto reported = std::exchange(corrupt_, nullptr); reported != nullptr && reported == committed_) {
    log(LogLevel::kWarning, "index", "an IndexFile is missing or corrupt; rebuilding the key index");
    committed_ = nullptr;
    catalog_->forget_keys();
    writer_.emplace(*files_, lane_.clock(), std::vector<storage::IndexFileInfo>{});
  }
}

void Indexer::advance_replacement() {
  // The rest of the time is for the retention check that reaches the end of the file.
  writer_->set_roll_ms(catalog_->file_span_ms() / 5 * 4);
  storage::KeyLosses limit;
  limit.deadline_ms_max = catalog_->deadline_ms_max();
  writer_->note_losses(limit);
  auto& entries = catalog_->entries();
  if (const auto spans = writer_->begin_replacement()) {
    for (const auto& [id, span] : *spans) {
      const auto entry = entries.find(id);
      if (entry == entries.end() || !entry->second.state->keys_end) continue;
      entry->second.replaced_keys = {span.begin, std::min(span.end, *entry->second.state->keys_end)};
      entry->second.mark();
    }
  }
  const auto is_done = [&](const storage::IndexedId& id) { return entries.at(id).replaced_keys.empty(); };
  if (!writer_->awaits_records() || !std::ranges::all_of(catalog_->marked(), is_done)) return;
  writer_->complete_replacement();
  catalog_->mark_changed();
}

bool Indexer::commit_is_due() const {
  const protocol::Instant now = lane_.clock().now();
  const bool is_idle = now - worked_at_ >= kIndexIdlePause;
  return catalog_->changed() && now - committed_at_ >= (is_idle ? kIndexIdleCommitInterval : kIndexBusyCommitInterval);
}

// With flush.mode=async a power loss can give indexed offsets to other records, so the log is synced first.
std::unique_ptr<IndexTask> Indexer::next_commit() {
  if (awaited_sync_.empty())
    for (const HostedStore* const store : registry_.stores().all())
      awaited_sync_.push_back(store->log().progress().written);
  bool is_synced = true;
  for (HostedStore* const store : registry_.stores().all().first(awaited_sync_.size())) {
    if (store->failed() || store->log().progress().synced >= awaited_sync_[store->index()]) continue;
    store->log().request_sync();
    store->tell_writer_soon();
    is_synced = false;
  }
  if (!is_synced) return nullptr;
  awaited_sync_.clear();
  if (const std::size_t backlog = catalog_->backlog(); backlog >= kIndexProgressOffsetsMin)
    log(LogLevel::kInfo, "index", "indexing", {{"remaining_offsets", std::to_string(backlog)}});
  return std::make_unique<Commit>(*this);
}

std::unique_ptr<IndexTask> Indexer::next_partition_task(std::size_t visits_max) {
  const IndexCatalog::Ids& marked = catalog_->marked();
  const protocol::Instant now = lane_.clock().now();
  for (std::size_t left = std::min(marked.size(), visits_max); left > 0; --left) {
    const auto next = marked.upper_bound(cursor_);
    cursor_ = next != marked.end() ? *next : *marked.begin();
    IndexCatalog::Entry& entry = catalog_->entries().at(cursor_);
    const Partition* const partition = catalog_->refresh(cursor_, entry);
    if (partition != nullptr && now >= entry.retry_at) {
      if (auto task = next_index_task({queue_tags_of(*partition), *writer_, *catalog_, cursor_, entry}, *partition)) {
        task_entry_ = &entry;
        return task;
      }
    }
    catalog_->unmark_if_done(entry, partition);
  }
  return nullptr;
}

}  // namespace braid::broker
