#include "broker/testing/tiered_node.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/metadata/tiering_records.h"
#include "broker/runtime/spawn.h"
#include "broker/tiering/catalog/catalog.h"
#include "broker/tiering/manifest/manifest_tree.h"

namespace braid::broker {
namespace {

TestNode::Settings with_tiered_defaults(TestNode::Settings given, const TestNode::Settings& defaults) {
  for (const auto& each : defaults) {
    if (std::ranges::find(given, each.first, &TestNode::Settings::value_type::first) == given.end())
      given.push_back(each);
  }
  return given;
}

template <class Value>
boost::asio::awaitable<void> keep_tiered_result(boost::asio::awaitable<Value> operation, std::optional<Value>& result) {
  result = co_await std::move(operation);
}

// NOLINTNEXTLINE(misc-no-recursion)
protocol::Result<void> copy_memory_folder(storage::FileSystem& from, storage::FileSystem& to,
                                          const std::string& folder) {
  TRY(const std::vector<storage::DirectoryEntry> entries, from.list(folder));
  for (const storage::DirectoryEntry& entry : entries) {
    const std::string path = folder.empty() ? entry.name : folder + "/" + entry.name;
    if (entry.kind != storage::FileKind::kFile) {
      TRY_DO(to.make_directory(path));
      TRY_DO(copy_memory_folder(from, to, path));
    } else if (path != "reserve") {
      TRY(const auto source, from.open(path, {}));
      TRY(const std::uint64_t size, source->size());
      protocol::Bytes bytes(size);
      TRY_DO(source->read(0, bytes));
      TRY(const auto copy, to.open(path, {.mode = storage::OpenMode::kCreate}));
      TRY_DO(copy->write(0, bytes));
    }
  }
  return protocol::ok();
}

}  // namespace

TieredNode::TieredNode(const TestNode::Settings& settings)
    : settings_(with_tiered_defaults(settings, {{"log.dirs", "/a"},
                                                {"remote.log.manager.task.interval.ms", "2"},
                                                {"remote.log.manager.task.retry.backoff.ms", "2"},
                                                {"remote.log.manager.task.retry.backoff.max.ms", "10"},
                                                {"remote.log.manager.copier.thread.pool.size", "2"},
                                                {"remote.log.manager.expiration.thread.pool.size", "1"},
                                                {"log.retention.check.interval.ms", "10"},
                                                {"log.cleaner.grace.ms", "0"}})) {
  restart();
}

void TieredNode::restart(std::shared_ptr<MemoryBucket> other) {
  node_.reset();
  if (other != nullptr) bucket_ = std::move(other);
  node_.emplace(settings_, volumes_, std::make_shared<MemoryObjectStore>(bucket_));
}

void TieredNode::back_up() {
  backup_ += '+';
  const auto snapshot = volumes_.shard("/a").after_cut({storage::CutVariant::kKeepAll});
  protocol::check(copy_memory_folder(*snapshot, volumes_.shard(backup_), "").has_value(), "the directory is copied");
}

void TieredNode::restart_on_backup() {
  std::ranges::find(settings_, "log.dirs", &TestNode::Settings::value_type::first)->second = backup_;
  restart();
  const auto has_retired_writer = [this] {
    return std::ranges::any_of(node().node().metadata.image()->tiering->writers,
                               [](const auto& writer) { return writer->retired_ms != INT64_MAX; });
  };
  protocol::check(eventually(has_retired_writer), "the node registers as a writer");
}

void TieredNode::create(const TestNode::Settings& configs, const std::string& topic, std::int32_t partitions) {
  create_topic(node(), topic, partitions,
               with_tiered_defaults(
                   configs, {{"remote.storage.enable", "true"}, {"remote.upload.ms", "0"}, {"retention.ms", "-1"}}));
}

ApiError TieredNode::alter(const TestNode::Settings& configs, const std::string& topic) {
  ConfigWish wish{ConfigResource::kTopic, topic, {}};
  for (const auto& [key, value] : configs) wish.changes.push_back({key, ConfigOperation::kSet, value});
  std::optional<ApiError> error;
  spawn(node().node().lane.loop(), keep_tiered_result(node().node().configs.alter(wish), error));
  node().run_until([&] { return error.has_value(); });
  return *error;
}

void TieredNode::append(int count, std::size_t value_bytes, const std::string& topic, std::int32_t index) {
  for (int each = 0; each < count; ++each) {
    std::string value = std::to_string(partition(topic, index).view().end.value);
    value.resize(std::max(value.size(), value_bytes), '.');
    const protocol::Bytes batch = batch_of_values({value});
    const Produced produced = produce(node(), protocol::ByteView(batch), {.topic = topic, .partition = index});
    protocol::check(produced.error == protocol::ErrorCode::kNone, "a tiered topic takes records");
  }
}

void TieredNode::commit(const std::vector<MetadataRecord>& records) {
  std::optional<protocol::Result<void>> result;
  const DecideMetadata decide = [&] { return records; };
  spawn(node().node().lane.loop(), keep_tiered_result(node().node().metadata.commit(decide), result));
  node().run_until([&] { return result.has_value(); });
  protocol::check(result->has_value(), "the records are committed");
}

Partition& TieredNode::partition(const std::string& topic, std::int32_t index) {
  Partition* const found = node().node().registry.find(topic_of(node(), topic)->id, index);
  protocol::check(found != nullptr, "the partition is open");
  return *found;
}

RemotePartition TieredNode::remote(const std::string& topic, std::int32_t index) {
  return remote_state_of(*topic_of(node(), topic), index);
}

std::string TieredNode::folder(const std::string& topic, std::int32_t index) {
  return partition_folder(topic_of(node(), topic)->settings->remote->folder, index);
}

std::vector<ManifestEntry> TieredNode::objects(const std::string& topic, std::int32_t index) {
  MemoryObjectStore store(bucket_);
  const ManifestLoader load = caching_manifest_loader(store);
  const RemotePartition state = remote(topic, index);
  const auto tree = open_manifest_tree(folder(topic, index), state.manifest, load);
  std::vector<ManifestEntry> entries;
  const auto collect = [&](const ManifestEntry& entry) {
    entries.push_back(entry);
    return true;
  };
  protocol::check(tree.has_value() && tree->for_each_object(state.start, std::nullopt, collect).has_value(),
                  "the committed manifest can be read");
  return entries;
}

bool TieredNode::eventually(const std::function<bool()>& condition) {
  const protocol::Clock& clock = node().node().clock;
  const protocol::Instant deadline = clock.now() + std::chrono::minutes(1);
  bool holds = false;
  node().run_until([&] {
    holds = condition();
    return holds || clock.now() > deadline;
  });
  return holds;
}

bool TieredNode::uploads_all(const std::string& topic, std::int32_t index) {
  return eventually([&] { return remote(topic, index).end == partition(topic, index).view().end; });
}

bool TieredNode::saves_topics() {
  return eventually([&] {
    const auto image = node().node().metadata.image();
    const std::vector<std::string> keys =
        bucket_->keys(store_folder(node().node().metadata.state().cluster_id(), image->tiering->store.id) + "topics/");
    if (keys.size() != 1) return false;
    const auto saved = decode_saved_topics(bucket_->find(keys.front()).value_or(protocol::Bytes()));
    const auto is_current = [&](const SavedTopic& each) {
      const TopicImage* const topic = image->find(each.id);
      for (std::int32_t index = 0; topic != nullptr && index < topic->partition_count; ++index)
        if (remote_state_of(*topic, index).manifest.empty() == each.has_uploads(index)) return false;
      return topic != nullptr && topic->configs == each.configs && topic->partition_count == each.partition_count &&
             (topic->settings->remote == nullptr || topic->settings->remote->generation == each.generation);
    };
    return saved && saved->topics.size() == image->tiered.size() + image->views.size() &&
           std::ranges::all_of(saved->topics, is_current);
  });
}

void TieredNode::idle() {
  const auto rounds = [this] -> std::int64_t {
    const LogCleaner* const cleaner = node().parts().directories.all().front().cleaner();
    return cleaner == nullptr ? 0 : static_cast<std::int64_t>(cleaner->status()->counters.rounds);
  };
  const std::int64_t before = rounds();
  protocol::check(eventually([&] { return rounds() >= before + 2; }), "the cleaner runs");
}

}  // namespace braid::broker
