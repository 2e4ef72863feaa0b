#include <gtest/gtest.h>

#include <array>
#include <cerrno>
#include <sstream>
#include <string>
#include <vector>

#include "protocol/base/hex.h"
#include "protocol/testing/document_example.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/env/split_mix.h"
#include "storage/errors.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/random_seed.h"

namespace braid::storage::compact_queue_test {
namespace {

constexpr LogPosition kAllSynced{INT64_MAX};
constexpr const char* kFirstFile = "cq/orders/3.compact/00000000000000000000.batches";

TEST(CompactFormat, EntriesAreTheDocumentsBytes) {
  const auto examples = protocol::hex_examples("docs/internals/formats/consume_queue.md", "hex batches");
  ASSERT_EQ(examples.size(), 3U);
  for (const protocol::HexExample& example : examples) {
    CompactEntry entry;
    std::istringstream(example.meaning) >> entry.index >> entry.first.value >> entry.end.value >>
        entry.position.value >> entry.size_bytes >> entry.timestamp_max;
    const CompactFileId file = compact_file_id(protocol::uuid_from_halves(1, 2), QueueId{5}, entry.first);
    std::array<std::byte, kCompactEntryBytes> bytes{};
    encode(entry, file, bytes);
    EXPECT_EQ(protocol::to_hex(bytes), protocol::to_hex(example.bytes)) << example.meaning;
    EXPECT_EQ(decode_compact(bytes, file, entry.index), entry);
    EXPECT_FALSE(decode_compact(bytes, file, entry.index + 1)) << "at another place";
    const CompactFileId other = compact_file_id(protocol::uuid_from_halves(1, 2), QueueId{6}, entry.first);
    EXPECT_FALSE(decode_compact(bytes, other, entry.index)) << "in another queue";
    for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
      auto flipped = bytes;
      flipped[bit / 8] ^= std::byte{1} << (bit % 8);
      EXPECT_FALSE(decode_compact(flipped, file, entry.index)) << "bit " << bit;
    }
  }
}

TEST(CompactFormat, AFileIsNamedAfterItsFirstOffset) {
  EXPECT_EQ(compact_file_name(Offset{1'199'999}), "00000000000000000000.batches");
  EXPECT_EQ(parse_compact_file_name("00000000000001200000.batches"), Offset{1'200'000});
  for (const char* const name : {"", "00000000000001200000", "00000000000001200001.batches", "1200000.batches",
                                 "-0000000000001200000.batches", "99999999999999999999.batches"})
    EXPECT_FALSE(parse_compact_file_name(name)) << name;
}

/// A compact queue and, as its model, the list of its batches.
struct Scene {
  struct Batch {
    Offset first;
    Extent entry;
  };

  explicit Scene(std::int64_t begin = 0) : queue(Offset{begin}) { expect_ok(disk.make_directory("cq")); }

  void append(std::int32_t count) {
    batches.push_back({queue.end(), {LogPosition{position += 160}, 160}});
    queue.append({LogPosition{position}, 160, position}, count);
  }
  void truncate(std::size_t batch_count) {
    queue.truncate(batches[batch_count].first);
    batches.resize(batch_count);
  }
  Result<void> write_out(std::int64_t units_max = 10'000'000) {
    for (QueueWrite units; queue.take(kAllSynced, units, units_max); queue.written()) {
      const Result<void> done = files.write(name, units);
      if (done.has_value()) continue;
      queue.give_back();
      return done;
    }
    return protocol::ok();
  }
  /// Scans from an offset inside the batch `first`, and compares up to `count` batches.
  void expect_batches(std::size_t first, std::size_t count, std::uint64_t inside = 0) {
    const Offset end = first + 1 < batches.size() ? batches[first + 1].first : queue.end();
    const auto records = static_cast<std::uint64_t>(end.value - batches[first].first.value);
    const Offset from{batches[first].first.value + static_cast<std::int64_t>(inside % records)};
    std::vector<Extent> found;
    expect_ok(files.scan(name, {from, queue.written_end(), 0}, [&](const Extent& entry) {
      if (found.empty() || found.back() != entry) found.push_back(entry);
      return found.size() < count;
    }));
    ASSERT_EQ(found.size(), std::min(count, batches.size() - first));
    for (std::size_t i = 0; i < found.size(); ++i) ASSERT_EQ(found[i], batches[first + i].entry) << from.value;
  }

  MemoryFileSystem disk;
  OpenFiles open{disk, 4};
  ConsumeQueueFiles files{disk, open, "cq"};
  ConsumeQueue queue;
  QueueName name{.topic_id = TopicId{{1}}, .topic = "orders", .queue = QueueId{3}, .format = QueueFormat::kCompact};
  std::vector<Batch> batches;
  std::int64_t position = 4096;
};

TEST(CompactQueue, ABatchTakesOneEntryWhateverItsRecordsAndTags) {
  Scene scene;
  scene.append(100'000);
  const std::array<std::int64_t, 4> tags{1, 2, 2, 3};
  scene.queue.append({LogPosition{9000}, 200, 77}, tags);
  expect_ok(scene.write_out());
  EXPECT_EQ(*(*scene.disk.open(kFirstFile, {}))->size(), 2 * kCompactEntryBytes);
  std::array<QueueUnit, 3> units;
  expect_ok(scene.files.read(scene.name, Offset{99'999}, units));
  EXPECT_EQ(units, (std::array<QueueUnit, 3>{{{4256, 160, 0}, {9000, 200, 0}, {9000, 200, 0}}}));
}

TEST(CompactQueue, AgreesWithAModelThroughTruncationsAndSplitWrites) {
  const std::uint64_t seed = test_seed();
  SCOPED_TRACE("BRAID_SEED=" + std::to_string(seed));
  SplitMix random(seed);
  Scene scene(kCompactFileOffsets - 5000);
  for (std::uint64_t round = test_scale(60, 2000); round > 0 && !HasFailure(); --round) {
    const std::uint64_t records_max = random.chance(1, 8) ? 20'000 : 10;
    for (std::uint64_t i = 1 + random.below(400); i > 0; --i)
      scene.append(1 + static_cast<std::int32_t>(random.below(records_max)));
    expect_ok(scene.write_out(static_cast<std::int64_t>(records_max * (1 + random.below(300)))));
    if (random.chance(1, 3)) scene.truncate(scene.batches.size() - 1 - random.below(1 + scene.batches.size() / 4));
    for (int i = 0; i < 20 && !scene.batches.empty(); ++i)
      scene.expect_batches(random.below(scene.batches.size()), i == 0 ? 1500 : 3, random.next());
  }
}

TEST(CompactQueue, ASearchOfAFullFileTakesFewReads) {
  for (const bool is_uneven : {false, true}) {
    Scene scene;
    for (int i = 0; i < 60'000; ++i) scene.append(!is_uneven ? 20 : i < 59'000 ? 1 : 1000);
    expect_ok(scene.write_out());
    std::uint64_t reads_max = 0;
    for (std::size_t batch = 0; batch < scene.batches.size(); batch += 251) {
      const std::uint64_t before = scene.disk.calls(Operation::kRead);
      scene.expect_batches(batch, 64);
      reads_max = std::max(reads_max, scene.disk.calls(Operation::kRead) - before);
    }
    EXPECT_LE(reads_max, is_uneven ? 11U : 1U);
  }
}

TEST(CompactQueue, ALookupByTimeFindsTheBatch) {
  Scene scene;
  for (int i = 0; i < 2000; ++i) scene.append(1000);
  expect_ok(scene.write_out());
  const auto find = [&](std::int64_t time) {
    return *scene.files.find_time_page(scene.name, time, Offset{1500}, scene.queue.end());
  };
  EXPECT_EQ(find(0), Offset{1500});
  EXPECT_EQ(find(scene.batches[1700].entry.begin.value - 1), Offset{1'700'000});
  EXPECT_EQ(find(scene.position + 1), std::nullopt);
}

TEST(CompactQueue, LostOrMissingEntriesEndAScanAsCorrupt) {
  Scene scene;
  scene.append(5);
  scene.queue.append_lost(7);
  scene.append(5);
  expect_ok(scene.write_out());
  const auto scan = [&](std::int64_t from, std::int64_t end) {
    int visited = 0;
    const auto done =
        scene.files.scan(scene.name, {Offset{from}, Offset{end}, 0}, [&](const Extent&) { return ++visited > 0; });
    return std::pair(visited, done.error() == make_error_code(StorageErrc::corrupt));
  };
  EXPECT_EQ(scan(0, 17), std::pair(1, true));
  EXPECT_EQ(scan(12, 17), std::pair(1, false));
  EXPECT_EQ(scan(12, 18), std::pair(1, true));
  EXPECT_EQ(scan(kCompactFileOffsets, kCompactFileOffsets + 1), std::pair(0, true));
}

TEST(CompactQueue, AWriteThatFailsAtAnyCallCanBeRepeated) {
  std::uint64_t nth = 1;
  for (bool has_failed = true; has_failed; ++nth) {
    Scene scene(kCompactFileOffsets - 100);
    for (int i = 0; i < 10; ++i) scene.append(7);
    expect_ok(scene.write_out());
    scene.truncate(5);
    for (int i = 0; i < 20; ++i) scene.append(9);
    scene.disk.plan({.operation = std::nullopt, .nth = nth, .error = EIO});
    has_failed = scene.write_out().has_error();
    scene.disk.clear_faults();
    expect_ok(scene.write_out());
    scene.expect_batches(0, 100);
  }
  EXPECT_GT(nth, 8U);
}

TEST(CompactQueue, FilesBelowTheLogStartAreDeleted) {
  Scene scene;
  for (int i = 0; i < 3; ++i) scene.append(1'000'000);
  expect_ok(scene.write_out());
  expect_ok(scene.files.trim(scene.name, Offset{2 * kCompactFileOffsets - 1}));
  EXPECT_EQ(names_in(scene.disk, "cq/orders/3.compact"),
            (std::vector<std::string>{"00000000000001200000.batches", "00000000000002400000.batches"}));
  scene.expect_batches(2, 1);
  expect_ok(scene.files.remove_queue(scene.name));
  EXPECT_EQ(names_in(scene.disk, "cq/orders"), std::vector<std::string>{"topic-id"});
}

}  // namespace
}  // namespace braid::storage::compact_queue_test
