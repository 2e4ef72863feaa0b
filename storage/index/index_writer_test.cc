#include <gtest/gtest.h>
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "protocol/testing/document_example.h"
#include "protocol/testing/test_batches.h"
#include "storage/consumequeue/tag_hash.h"
#include "storage/errors.h"
#include "storage/index/index_writer.h"
#include "storage/index/key_lookup.h"
#include "storage/index/limits.h"
#include "storage/index/record_tag.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/test_clock.h"

namespace braid::storage {
namespace {
namespace index_writer_test {

constexpr IndexGeometry kSmall{.slots = 3000, .entries = 50};
constexpr IndexedId kId{TopicId{{7}}, QueueId{2}};
constexpr std::int64_t kBatchRecords = 20;

/// Indexes batches in which the first record has the key "k" and the tag "paid". Timestamps fall by 1 s per record.
struct Subject {
  explicit Subject(FileSystem& given)
      : files(given), checkpoint(load_index_checkpoint(given).value()), writer(given, clock, checkpoint.files, kSmall) {
    if (checkpoint.partitions.contains(kId)) state = *checkpoint.partitions[kId];
  }

  Result<void> add_batch() {
    const std::int64_t base = state.keys_end->value;
    std::vector<protocol::OwnedRecord> records;
    records.reserve(kBatchRecords);
    for (std::int64_t i = 0; i < kBatchRecords; ++i)
      records.push_back({1'000'000 - 1000 * (base + i),
                         i == 0 ? "k" : std::to_string(i * 7919),
                         "v",
                         {{"tag", i == 0 ? "paid" : "new"}}});
    const Bytes batch = protocol::build_owned({.base_offset = base}, records);
    const std::array batches{ByteView(batch)};
    IndexedPartition extended = state;
    TRY_DO(writer.add({kId, "orders", {Offset{base}, Offset{base + kBatchRecords}}, batches}, extended));
    state = std::move(extended);
    return protocol::ok();
  }
  Result<void> commit() {
    checkpoint.partitions[kId] = std::make_shared<const IndexedPartition>(state);
    return writer.commit(checkpoint);
  }
  Result<void> index_up_to(std::int64_t end) {
    while (state.keys_end->value < end) {
      TRY_DO(commit());
      TRY_DO(add_batch());
    }
    return commit();
  }
  Result<KeyMatches> look_up(std::int64_t since = INT64_MIN, std::int64_t until = INT64_MAX) const {
    return look_up_key(files, load_index_checkpoint(files).value(), {kId.topic, "orders", "k", since, until}, kSmall);
  }
  void expect_complete() const {
    const OffsetSpan span{state.start, *state.keys_end};
    std::vector<OffsetSpan> expected;
    for (std::int64_t at = span.begin.value; at < span.end.value; at += kBatchRecords)
      expected.push_back({Offset{at}, Offset{at + 1}});
    EXPECT_EQ(look_up().value().candidates(kId.queue, span).ranges, expected);
    EXPECT_EQ(find_in_tag_queues(files, state.queues, span).value().ranges, expected);
  }

  FileSystem& files;
  TestClock clock;
  IndexCheckpoint checkpoint;
  IndexWriter writer;
  IndexedPartition state{.keys_end = Offset{0}, .tag_header = "tag", .queues = {{tag_hash("paid"), 1, Offset{0}}}};
};

TEST(IndexWriter, RollsFilesAndExpiresThemWithTheRecords) {
  MemoryFileSystem files;
  Subject subject(files);
  ASSERT_TRUE(subject.index_up_to(120));
  EXPECT_EQ(files.list("index")->size(), 3U);
  subject.expect_complete();
  subject.state.expire(Offset{60});
  ASSERT_TRUE(subject.commit());
  EXPECT_EQ(files.list("index")->size(), 2U);
  subject.expect_complete();
  subject.state.expire(Offset{120});
  ASSERT_TRUE(subject.commit());
  EXPECT_EQ(files.list("index")->size() + files.list("tags")->size(), 0U);
  ASSERT_TRUE(subject.index_up_to(160));
  subject.expect_complete();
}

TEST(IndexWriter, FindsRecordsThatAreOlderThanTheFirstOfTheirFile) {
  MemoryFileSystem files;
  Subject subject(files);
  ASSERT_TRUE(subject.index_up_to(120));
  const auto found = subject.look_up(960'000, 960'000).value().addresses;
  ASSERT_FALSE(found.empty());
  EXPECT_EQ(found.back().offset, Offset{40});
}

TEST(IndexWriter, ContinuesAfterAPowerLossAtAnyStep) {
  MemoryFileSystem files;
  std::uint64_t seed = 0;
  files.observe([&](const MemoryCall& call) {
    if (!call.changes_disk) return;
    for (const CutVariant variant : kCutVariants) {
      SCOPED_TRACE(std::string(name_of(variant)) + " " + std::to_string(++seed));
      const auto found = files.after_cut({variant, seed});
      Subject restarted(*found);
      ASSERT_TRUE(restarted.index_up_to(80));
      restarted.expect_complete();
    }
  });
  ASSERT_TRUE(Subject(files).index_up_to(60));
  EXPECT_GT(seed, 100U);
}

TEST(IndexWriter, ContinuesAfterAFullDiskAtAnyWrite) {
  for (std::uint64_t nth = 1;; ++nth) {
    MemoryFileSystem files;
    Subject subject(files);
    files.plan({.operation = Operation::kWrite, .nth = nth, .error = ENOSPC});
    if (subject.index_up_to(80)) {
      EXPECT_GT(nth, 10U);
      break;
    }
    ASSERT_TRUE(subject.index_up_to(80)) << nth;
    subject.expect_complete();
  }
}

TEST(IndexWriter, CorruptFilesAreErrorsRatherThanMissingMatches) {
  MemoryFileSystem files;
  Subject subject(files);
  ASSERT_TRUE(subject.index_up_to(40));
  const Bytes zeros(16);
  const auto corrupt = make_error_code(StorageErrc::corrupt);
  ASSERT_TRUE(files.damage(index_file_path(subject.checkpoint.files[0].created_ms), kSmall.entry_position(21), zeros));
  EXPECT_EQ(subject.look_up().error(), corrupt);
  ASSERT_TRUE(files.damage("tags/1-0", 16, ByteView(zeros).first(8)));
  EXPECT_EQ(find_in_tag_queues(files, subject.state.queues, {Offset{0}, Offset{40}}).error(), corrupt);
  ASSERT_TRUE(files.damage(kIndexCheckpointPath, 24, zeros));
  EXPECT_EQ(load_index_checkpoint(files).error(), corrupt);
}

void expect_documented(FileSystem& files, const std::string& path, const std::string& page) {
  const auto examples = protocol::hex_examples("docs/internals/formats/" + page, "hex");
  ASSERT_FALSE(examples.empty());
  for (const auto& example : examples) {
    Bytes stored(example.bytes.size());
    ASSERT_TRUE(files.open(path, {}).value()->read(std::stoull(example.meaning), stored));
    EXPECT_EQ(stored, example.bytes) << page << " at " << example.meaning;
  }
}

TEST(IndexFormats, MatchTheDocuments) {
  MemoryFileSystem files;
  auto writer = IndexFileWriter::create(files, "file", {}).value();
  const IndexKeyHasher hash("orders");
  writer.add(hash("k1"), RecordAddress{QueueId{2}, Offset{5}}.encode(), protocol::kExampleTimestamp);
  writer.add(hash("k1"), RecordAddress{QueueId{2}, Offset{9}}.encode(), protocol::kExampleTimestamp + 3500);
  ASSERT_TRUE(writer.sync());
  EXPECT_EQ(*files.open("file", {}).value()->size(), 420'000'040U);
  expect_documented(files, "file", "index_file.md");
  IndexCheckpoint checkpoint{.last_queue_id = 3};
  ASSERT_TRUE(store_index_checkpoint(files, checkpoint));
  expect_documented(files, "index.checkpoint", "index_checkpoint.md");
  ASSERT_TRUE(Subject(files).index_up_to(40));
  expect_documented(files, "tags/1-0", "tag_queue.md");
  EXPECT_EQ(hash("customer-42"), 347'769'391);
  EXPECT_EQ(index_file_path(protocol::kExampleTimestamp + 7), "index/20231114221320007");
}

TEST(IndexFileSlots, NearbyPagesShareOneWrite) {
  constexpr std::int32_t kSlotsPerPage = 1024;
  MemoryFileSystem files;
  auto writer = IndexFileWriter::create(files, "file", {.slots = 200 * kSlotsPerPage, .entries = 50}).value();
  const std::array pages{2, 4, 9, 17, 100, 103};
  for (const std::int32_t page : pages) writer.add(page * kSlotsPerPage, page, 0);
  ASSERT_TRUE(writer.write_entries());
  const std::uint64_t before = files.calls(Operation::kWrite);
  ASSERT_TRUE(writer.sync());
  EXPECT_EQ(files.calls(Operation::kWrite) - before, 3U) << "the header and two runs of slots";
  for (std::size_t index = 0; index < pages.size(); ++index) {
    std::array<std::byte, kIndexFileSlotBytes> slot{};
    ASSERT_TRUE(files.open("file", {}).value()->read(IndexGeometry::slot_position(pages[index] * kSlotsPerPage), slot));
    EXPECT_EQ(std::to_integer<std::size_t>(slot.back()), index + 1);
  }
}

TEST(TagQueue, MergesQueuesOfDifferentDensityAcrossFiles) {
  MemoryFileSystem files;
  ASSERT_TRUE(files.make_directory("tags"));
  constexpr std::int64_t kEnd = 20 * (kTagQueueFileEntries + 1000);
  std::vector<std::int64_t> hashes(kEnd);
  for (std::size_t i = 0; i < hashes.size(); i += 20) hashes[i] = 1;
  for (std::size_t i = 10; i < hashes.size(); i += 5000) hashes[i] = 2;
  std::vector<TagQueue> queues{{1, 1, Offset{0}}, {2, 2, Offset{0}}};
  std::set<std::string> written;
  for (TagQueue& queue : queues) ASSERT_TRUE(queue.append(files, Offset{0}, hashes, written));
  EXPECT_EQ(written, (std::set<std::string>{"tags/1-0", "tags/1-1", "tags/2-0"}));
  for (Offset next; next.value < kEnd;) {
    const Candidates found = find_in_tag_queues(files, queues, {next, Offset{kEnd}}).value();
    ASSERT_GT(found.end, next);
    for (const OffsetSpan& range : found.ranges)
      ASSERT_NE(std::exchange(hashes[static_cast<std::size_t>(range.begin.value)], 0), 0);
    next = found.end;
  }
  EXPECT_EQ(std::ranges::count(hashes, 0), kEnd);
}

TEST(IndexWriter, ReplacesAFileWithTheKeysThatAreStillServedAlsoAfterARestart) {
  MemoryFileSystem files;
  Subject first(files);
  ASSERT_TRUE(first.index_up_to(80).has_value());
  const std::string replaced = index_file_path(first.checkpoint.files.front().created_ms);
  first.state.expire(Offset{kBatchRecords});
  first.writer.note_losses({.partitions = {{kId, {Offset{kBatchRecords}, 0}}}});
  ASSERT_TRUE(first.commit().has_value());

  Subject subject(files);
  subject.writer.restore(KeyDeadlines::load(files).value());
  const auto spans = subject.writer.begin_replacement();
  ASSERT_TRUE(spans);
  ASSERT_EQ(spans->at(kId), (OffsetSpan{Offset{0}, Offset{kSmall.entries - 1}}));
  const std::vector<protocol::OwnedRecord> records{{1'000'000, "k", "v", {}}};
  const Bytes batch = protocol::build_owned({.base_offset = 40}, records);
  const std::array batches{ByteView(batch)};
  ASSERT_TRUE(subject.commit().has_value());
  ASSERT_TRUE(subject.writer.add_again({kId, "orders", {Offset{20}, Offset{49}}, batches}).has_value());
  ASSERT_TRUE(subject.commit().has_value()) << "an unfinished replacement is kept";
  subject.writer.complete_replacement();
  ASSERT_TRUE(subject.commit().has_value());

  const auto found = look_up_key(files, subject.checkpoint, {kId.topic, "orders", "k", 0, INT64_MAX}, kSmall);
  EXPECT_EQ(found.value().addresses, (std::vector<RecordAddress>{{kId.queue, Offset{40}}, {kId.queue, Offset{60}}}));
  EXPECT_TRUE(files.open(replaced, {}).has_error());
  EXPECT_FALSE(subject.writer.begin_replacement()) << "the later file has lost nothing";
}

}  // namespace index_writer_test
}  // namespace

}  // namespace braid::storage
