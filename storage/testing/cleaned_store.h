#pragma once

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "protocol/records/record_batch_builder.h"
#include "storage/cleaner/cleaner.h"
#include "storage/errors.h"
#include "storage/layout/open_store.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/small_partition_store.h"
#include "storage/testing/small_store.h"
#include "storage/threads/background_work.h"

namespace braid::storage {

inline constexpr std::array kTestLayouts{Layout::kCommitLog, Layout::kPartition};
inline std::string layout_test_name(const testing::TestParamInfo<Layout>& test) {
  return test.param == Layout::kCommitLog ? "commitlog" : "partition";
}

struct KeyValue {
  std::string key;
  std::optional<std::string> value;
  std::int64_t timestamp = 0;  // 0: the time of the append
  bool operator==(const KeyValue&) const = default;
};
inline std::ostream& operator<<(std::ostream& out, const KeyValue& record) {
  return out << record.key << "=" << record.value.value_or("null").substr(0, 8) << "@" << record.timestamp;
}
using RecordsByOffset = std::map<std::int64_t, KeyValue>;

/// A store of either layout with its cleaner, on one thread and a clock that the test moves. Topic N is named "tN" and
/// has one partition. A topic without a policy is internal.
class CleanedStore final : public CleanerHost, public protocol::Clock {
 public:
  static constexpr std::int64_t kSegmentBytes = 16 * 1024;
  static TopicId topic_id(int topic) { return protocol::uuid_from_halves(7, static_cast<std::uint64_t>(topic)); }

  CleanedStore(FileSystem& files, Layout layout) : files_(files), layout_(layout) {}

  /// Opens the store, as after a kill if it was open.
  Result<void> open() {
    cleaner.reset();
    store.reset();
    inner_ = {};
    findings = {};
    StoreOptions options{layout_, commit_log_options, small_partition_options(), wall_now()};
    options.partition.may_lose_segments = [](const PartitionSpec& spec) { return spec.topic != kRelocationTopicId; };
    TRY(inner_, open_store(files_, options, findings));
    TRY(store, RelocatingStore::open(space_of(inner_, files_), *this, &findings));
    ages_ = load_age_clock(files_, *this);
    cleaner = std::make_unique<Cleaner>(*store, *this, *this);
    return protocol::ok();
  }

  /// Shuts the store down cleanly, if it is open, and releases the directory.
  Result<void> close() {
    const Result<void> closed = store != nullptr ? inner_.close() : protocol::ok();
    cleaner.reset();
    store.reset();
    inner_ = {};
    return closed;
  }

  PartitionId id(int topic) const { return store->find(topic_id(topic), QueueId{0}).value(); }
  PartitionView view(int topic) const { return store->view(id(topic)); }
  LogFootprint footprint() const { return inner_.footprint(); }
  CleanerCounters counters() const { return cleaner->status()->counters; }

  void create(int topic, const std::optional<CleaningPolicy>& policy) {
    if (policy) policies[topic_id(topic)] = *policy;
    ASSERT_TRUE(store->create({topic_id(topic), "t" + std::to_string(topic), QueueId{0}, Offset{0}}).has_value());
    settle();
  }

  /// Appends one durable batch. Returns false if the disk is full.
  bool append(int topic, std::vector<KeyValue> records, const protocol::BatchProperties& properties = {}) {
    std::vector<protocol::NewRecord> built;
    for (KeyValue& record : records) {
      if (record.timestamp == 0) record.timestamp = wall_ms;
      built.push_back({.timestamp = record.timestamp, .key = protocol::as_bytes(record.key)});
      if (record.value) built.back().value = protocol::as_bytes(*record.value);
    }
    const Bytes bytes = protocol::build_batch(properties, built, compressor_, INT32_MAX).value();
    settle();
    auto reservation = store->reserve(store->entry_bytes(bytes.size()), Purpose::kProduce);
    if (reservation.has_error()) return false;
    const auto epochs = view(topic).epochs;
    Batch batch;
    batch.bytes = bytes;
    batch.epoch = epochs.empty() ? LeaderEpoch{0} : epochs.back().epoch;
    batch.now = wall_now();
    batch.segments.bytes = segment_bytes;
    std::int64_t offset = store->append(id(topic), batch, *reservation).base.value;
    for (const KeyValue& record : records) appended[topic][offset++] = record;
    settle();
    return true;
  }

  /// Writes, syncs and runs the store's tasks until it is idle.
  void settle() {
    for (int idle = 0; idle < 3;) {
      const Result<Step> step = store->background().write_out(now());
      if (step.has_error()) return;
      std::unique_ptr<Chore> chore = store->background().next_chore(now());
      idle = chore == nullptr && *step == Step::kIdle ? idle + 1 : 0;
      if (chore == nullptr) continue;
      chore->run();
      if (store->background().finish(std::move(chore)).has_error()) return;
    }
  }

  void advance(std::int64_t duration_ms) {
    wall_ms += duration_ms;
    uptime_ms += duration_ms;
  }

  /// Lets time pass, then runs rounds of the cleaner.
  void clean(std::int64_t after_ms = 0, int rounds = 1) {
    for (int round = 0; round < rounds; ++round) {
      advance(after_ms);
      EXPECT_TRUE(cleaner->tick().has_value());
      settle();
    }
  }

  RecordsByOffset decode(const ReadBatches& read) {
    RecordsByOffset records;
    Bytes buffer;
    for (const ByteView bytes : read.batches) {
      const protocol::RecordBatch batch(bytes);
      EXPECT_TRUE(batch.crc_matches());
      protocol::RecordIterator iterator(batch, protocol::record_body(batch, INT32_MAX, decompressor_, buffer).value());
      while (const auto record = iterator.next().value()) {
        KeyValue& decoded =
            records[record->offset] = {std::string(protocol::as_text(*record->key)), {}, record->timestamp};
        if (record->value) decoded.value = protocol::as_text(*record->value);
      }
    }
    return records;
  }

  Result<ReadBatches> fetch(int topic, Offset from, std::optional<std::int64_t> timestamp_min = {}) {
    TRY(const ReadPlan plan, store->plan_read(id(topic), {from, view(topic).end, 20'000, timestamp_min}));
    return store->read(plan);
  }

  /// What a consumer gets from the log start to the end. Sets consumed_bytes.
  RecordsByOffset consume(int topic) {
    RecordsByOffset records;
    consumed_bytes = 0;
    for (Offset next = view(topic).start; next < view(topic).end;) {
      const auto read = fetch(topic, next);
      if (read.has_error() || read->batches.empty()) {
        ADD_FAILURE() << "t" << topic << " is unreadable at " << next.value << ": " << read.error().message();
        break;
      }
      records.merge(decode(*read));
      for (const ByteView batch : read->batches) consumed_bytes += static_cast<std::int64_t>(batch.size());
      next = Offset{protocol::RecordBatch(read->batches.back()).next_offset()};
    }
    records.erase(records.begin(), records.lower_bound(view(topic).start.value));
    return records;
  }

  RecordsByOffset appended_from(int topic, std::int64_t start) {
    return {appended[topic].lower_bound(start), appended[topic].end()};
  }
  /// The model of compaction: the latest record of each key.
  RecordsByOffset latest(int topic, bool with_tombstones) {
    std::map<std::string, std::int64_t> offsets;
    for (const auto& [offset, record] : appended[topic]) offsets[record.key] = offset;
    RecordsByOffset records = appended[topic];
    std::erase_if(records, [&](const auto& each) {
      return offsets[each.second.key] != each.first || (!each.second.value && !with_tombstones);
    });
    return records;
  }

  protocol::Instant now() const override { return protocol::Instant{} + std::chrono::milliseconds(uptime_ms); }
  protocol::WallTime wall_now() const override { return {wall_ms}; }
  Result<void> on_lane(const std::function<void()>& job) override {
    if (between_jobs) between_jobs();
    job();
    return protocol::ok();
  }
  Result<void> pause(std::int64_t duration_ms) override {
    paused_ms += duration_ms;
    if (duration_ms > 0) settle();
    if (duration_ms > 0 && in_pauses) in_pauses(duration_ms);
    return protocol::ok();
  }
  void report(Severity severity, const std::string& message) override {
    (severity == Severity::kInfo ? notices : messages) += message + "\n";
  }
  CleanerSettings settings() override { return cleaner_settings; }
  AgeClock& ages() override {
    ages_.advance(wall_now(), now());
    return ages_;
  }
  std::optional<Cleanable> cleanable(const PartitionKey& key) override {
    const auto policy = policies.find(key.topic);
    if (policy == policies.end() || moving.contains(key.topic)) return std::nullopt;
    const Offset end = std::min(high_watermark, store->view(*store->find(key.topic, key.queue)).end);
    const Offset stable = !unstable_topic || key.topic == topic_id(*unstable_topic) ? std::min(stable_end, end) : end;
    Cleanable partition{policy->second, stable, !followed.contains(key.topic), end};
    partition.frees_full_disk = frees_full_disk.contains(key.topic);
    return partition;
  }
  std::optional<CleaningPolicy> topic_policy(const PartitionKey& key) override {
    return policies.contains(key.topic) ? std::optional(policies.at(key.topic)) : std::nullopt;
  }
  CompactionConstraints constraints(const PartitionKey& /*key*/, Offset /*begin*/, Offset /*end*/) override {
    return known;
  }
  void keep_producers(const PartitionKey& /*key*/, Offset /*end*/) override {}
  void compacted(const PartitionKey& /*key*/, Offset end) override {
    std::erase_if(known.aborted, [&](const AbortedTransaction& aborted) { return aborted.marker < end; });
  }
  void start_moved(const PartitionKey& /*key*/) override {}
  void rewrite_internal_topics() override {}

 private:
  FileSystem& files_;
  const Layout layout_;
  OpenedStore inner_;
  AgeClock ages_;
  protocol::Compressor compressor_;
  protocol::Decompressor decompressor_;

 public:
  std::unique_ptr<RelocatingStore> store;
  std::unique_ptr<Cleaner> cleaner;

  CommitLogOptions commit_log_options = small_store_options();
  std::int64_t segment_bytes = kSegmentBytes;
  CleanerSettings cleaner_settings;
  std::map<TopicId, CleaningPolicy> policies;
  CompactionConstraints known;
  Offset stable_end{INT64_MAX};
  std::optional<int> unstable_topic;  // if set, stable_end applies to it alone
  Offset high_watermark{INT64_MAX};
  std::set<TopicId> followed;
  std::set<TopicId> moving;  // between directories
  std::set<TopicId> frees_full_disk;
  std::int64_t wall_ms = 1'700'000'000'000;
  std::int64_t uptime_ms = 0;
  std::function<void()> between_jobs;           // what clients do while the cleaner works
  std::function<void(std::int64_t)> in_pauses;  // and while it waits for this many milliseconds

  std::map<int, RecordsByOffset> appended;
  OpenReport findings;   // of the last open()
  std::string messages;  // warnings and errors
  std::string notices;
  std::int64_t paused_ms = 0;
  std::int64_t consumed_bytes = 0;
};

/// A fixture with an open CleanedStore.
class CleanedStoreTest : public testing::TestWithParam<Layout> {
 protected:
  void SetUp() override { restart(); }
  void restart() {
    disk.restart({CutVariant::kKeepAll});
    ASSERT_EQ(world.open().error(), boost::system::error_code{});
  }
  std::int64_t used_bytes() {
    const DiskSpace space = disk.space().value();
    return static_cast<std::int64_t>(space.total_bytes - space.available_bytes);
  }
  /// Appends batches of one record, `step_ms` apart.
  void fill(int topic, int batches, std::size_t value_bytes, std::int64_t step_ms = 0) {
    for (int i = 0; i < batches; ++i) {
      ASSERT_TRUE(world.append(topic, {{"k" + std::to_string(i % 10), std::string(value_bytes, 'v')}}));
      world.advance(step_ms);
    }
  }
  void expect_contents(int topic, const RecordsByOffset& expected) {
    EXPECT_EQ(world.consume(topic), expected);
    EXPECT_EQ(world.view(topic).size_bytes, world.consumed_bytes) << "the size is exact";
    EXPECT_EQ(world.view(topic).end.value, static_cast<std::int64_t>(world.appended[topic].size()));
  }

  MemoryFileSystem disk;
  CleanedStore world{disk, GetParam()};
};

}  // namespace braid::storage
