// What is no longer served leaves every file of the CommitLog within segment.ms and one retention check.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/testing/document_example.h"
#include "storage/cleaner/deadlines/log_deadlines.h"
#include "storage/files/number_file.h"
#include "storage/inspect/inspect_space.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/inspect_lines.h"

namespace braid::storage {
namespace {
namespace erasure_test {

constexpr int kPersonal = 1;
constexpr int kKept = 2;
constexpr std::int64_t kSegmentMs = 60'000;
constexpr std::int64_t kCheckMs = 5000;
constexpr std::string_view kSecret = "SECRET-4711";

/// The files below the directory that contain the secret.
std::string grep(FileSystem& files, const std::string& directory = "") {
  std::string found;
  const std::vector<DirectoryEntry> entries = files.list(directory).value();
  for (const DirectoryEntry& entry : entries) {
    const std::string path = directory.empty() ? entry.name : directory + "/" + entry.name;
    if (entry.kind == FileKind::kDirectory) {
      if (path != "consumequeue") found += grep(files, path);
      continue;
    }
    const auto file = files.open(path, {}).value();
    Bytes bytes(file->size().value());
    EXPECT_TRUE(file->read(0, bytes).has_value());
    if (protocol::as_text(bytes).find(kSecret) != std::string_view::npos) found += path + " ";
  }
  return found;
}

class Erasure : public testing::Test {
 public:
  void SetUp() override {
    world.cleaner_settings.retention_interval_ms = world.cleaner_settings.backoff_ms = kCheckMs;
    ASSERT_TRUE(world.open().has_value());
    world.clean();
    world.create(kKept, CleaningPolicy{});
  }
  void restart() {
    disk.restart({CutVariant::kDropUnsynced});
    ASSERT_TRUE(world.open().has_value());
  }
  void write_secret(std::size_t padding_bytes = 0) {
    ASSERT_TRUE(world.append(kPersonal, {{"alice", std::string(padding_bytes, 'p') + std::string(kSecret)}}));
  }
  /// The secret is in two closed files and in the active one, beside large batches that are kept for good.
  void write_beside_kept(CleaningPolicy policy) {
    policy.segment_ms = kSegmentMs;
    world.create(kPersonal, policy);
    for (int i = 0; i < 15; ++i) {
      write_secret();
      ASSERT_TRUE(world.append(kKept, {{"k", std::string(20'000, 'v')}}));
    }
  }
  void delete_records() {
    ASSERT_TRUE(world.store->trim(world.id(kPersonal), world.view(kPersonal).end).has_value());
    world.settle();
  }
  void delete_topic() {
    ASSERT_TRUE(world.store->remove(world.id(kPersonal)).has_value());
    world.policies.erase(CleanedStore::topic_id(kPersonal));
    world.settle();
  }
  void wait(std::int64_t duration_ms) { world.clean(1000, static_cast<int>(duration_ms / 1000)); }
  void expect_erased() {
    EXPECT_EQ(grep(disk), "");
    EXPECT_EQ(world.consume(kKept), world.appended[kKept]);
    EXPECT_EQ(world.cleaner->status()->overdue_log_bytes, 0);
    EXPECT_EQ(world.messages, "");
  }

  MemoryFileSystem disk;
  CleanedStore world{disk, Layout::kCommitLog};
};

struct Cause {
  const char* name;
  CleaningPolicy policy;
  std::function<void(Erasure&)> stop_serving;
};

class ErasureByCause : public Erasure, public testing::WithParamInterface<Cause> {};

INSTANTIATE_TEST_SUITE_P(
    Causes, ErasureByCause,
    testing::Values(
        Cause{"retention", {.retention = {.ms = 20'000}}, [](Erasure& test) { test.wait(20'000); }},
        Cause{"retention_step", {.retention = {.ms = 320'000}}, [](Erasure& test) { test.world.clean(319'000); }},
        Cause{"delete_records", {}, &Erasure::delete_records}, Cause{"delete_topic", {}, &Erasure::delete_topic},
        Cause{"second_copies", {.relocate_after_ms = 0}, &Erasure::delete_topic},
        Cause{"tombstone",
              {.compacts = true, .compaction_lag_ms_max = 1000},
              [](Erasure& test) {
                test.world.append(kPersonal, {{"alice", std::nullopt}});
                test.wait(kCheckMs);
              }}),
    [](const auto& test) { return test.param.name; });

TEST_P(ErasureByCause, HappensInTimeButNoSoonerThanNeeded) {
  write_beside_kept(GetParam().policy);
  wait(1000);
  GetParam().stop_serving(*this);
  wait(kSegmentMs / 2);
  EXPECT_NE(grep(disk), "");
  EXPECT_EQ(world.store->table().entry(world.id(kKept)).boundary, Offset{0});
  wait(kSegmentMs / 2 + kCheckMs);
  expect_erased();
}

TEST_P(ErasureByCause, IsNotPostponedOrForgottenByRestarts) {
  write_beside_kept(GetParam().policy);
  wait(1000);
  GetParam().stop_serving(*this);
  for (int i = 0; i < 5; ++i) {
    restart();
    wait((kSegmentMs + kCheckMs) / 5);
  }
  expect_erased();
}

TEST_F(Erasure, CountsFromTheExpiryIfTheTopicIsDeletedBeforeItsStep) {
  write_beside_kept({.retention = {.ms = 16 * kSegmentMs}});
  world.clean(16 * kSegmentMs + kSegmentMs / 2);
  ASSERT_EQ(world.view(kPersonal).start, Offset{0});
  delete_topic();
  wait(kSegmentMs / 2 + kCheckMs);
  expect_erased();
}

TEST_F(Erasure, CountsFromAnExpiryDuringADowntime) {
  write_beside_kept({.retention = {.ms = 1000}});
  world.advance(kSegmentMs / 2);
  restart();
  wait(1000 + kSegmentMs / 2 + kCheckMs);
  expect_erased();
}

TEST_F(Erasure, CoversATopicThatTheCleanerNeverSawBeforeACrash) {
  world.create(kPersonal, {{.segment_ms = kSegmentMs}});
  write_secret();
  world.append(kKept, {{"k", "v"}});
  delete_topic();
  restart();
  wait(kSegmentMs);
  expect_erased();
}

TEST_F(Erasure, CoversAPartitionThatWasMovingWheneverTheCleanerSawIt) {
  world.moving.insert(CleanedStore::topic_id(kPersonal));
  for (const bool topic_remains : {true, false}) {
    write_beside_kept({});
    wait(kCheckMs);
    if (!topic_remains) world.policies.erase(CleanedStore::topic_id(kPersonal));
    delete_topic();
    wait(kSegmentMs / 2);
    EXPECT_EQ(grep(disk).empty(), !topic_remains);
    wait(kSegmentMs / 2 + kCheckMs);
    expect_erased();
  }
}

TEST_F(Erasure, CoversAMovingPartitionThatLeftJustBeforeACrash) {
  world.moving.insert(CleanedStore::topic_id(kPersonal));
  for (const bool moves_back : {false, true}) {
    SCOPED_TRACE(moves_back);
    write_beside_kept({});
    wait(kCheckMs);
    delete_topic();
    if (moves_back) world.create(kPersonal, {{.segment_ms = kSegmentMs}});
    ASSERT_TRUE(world.open().has_value());
    wait(kSegmentMs + 2 * kCheckMs);
    expect_erased();
  }
}

TEST_F(Erasure, CoversTheRecordsOfAReplicaThatIsReset) {
  write_beside_kept({});
  ASSERT_TRUE(world.store->reset(world.id(kPersonal), Offset{1000}).has_value());
  wait(kSegmentMs + kCheckMs);
  expect_erased();
}

/// How the broker stops between a drop of records and the cleaner's next round.
class ErasureAfterAStop : public Erasure, public testing::WithParamInterface<bool> {
 public:
  void stop_and_start() {
    world.store->request_sync();
    world.settle();
    if (GetParam()) {
      ASSERT_TRUE(world.close().has_value());  // its checkpoint keeps recovery from seeing the drop
    }
    restart();
  }
};
INSTANTIATE_TEST_SUITE_P(Stops, ErasureAfterAStop, testing::Bool(),
                         [](const auto& test) { return test.param ? "checkpoint" : "replay"; });

TEST_P(ErasureAfterAStop, CoversATruncation) {
  world.create(kPersonal, {{.segment_ms = kSegmentMs}});
  world.append(kPersonal, {{"bob", "public"}});
  for (int i = 0; i < 15; ++i) {
    write_secret();
    ASSERT_TRUE(world.append(kKept, {{"k", std::string(20'000, 'v')}}));
  }
  wait(kCheckMs);
  ASSERT_TRUE(world.store->truncate(world.id(kPersonal), Offset{1}).has_value());
  stop_and_start();
  stop_and_start();
  wait(kSegmentMs / 2);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  wait(kSegmentMs / 2 + kCheckMs);
  expect_erased();
  EXPECT_EQ(world.consume(kPersonal).size(), 1U);
}

TEST_P(ErasureAfterAStop, CoversAReset) {
  write_beside_kept({});
  wait(kCheckMs);
  ASSERT_TRUE(world.store->reset(world.id(kPersonal), Offset{0}).has_value());
  stop_and_start();
  wait(kSegmentMs + kCheckMs);
  expect_erased();
}

// The deadlines are older than the log, as after a run of a release that does not know them.
TEST_P(ErasureAfterAStop, CoversOnlyTheFilesOfATopicThatOutdatedDeadlinesDoNotList) {
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(world.append(kKept, {{"k", std::string(20'000, 'v')}}));
  world.create(kPersonal, {{.segment_ms = kSegmentMs}});
  write_secret();
  const LogPosition file = world.store->layout().shared_files().back().position;
  delete_topic();
  stop_and_start();
  wait(1000);
  const LogDeadlines stored = LogDeadlines::decode(load_number_file(disk, kLogDeadlinesPath).value()).value();
  ASSERT_EQ(stored.by_file().size(), 1U);
  EXPECT_EQ(stored.by_file().begin()->first, file);
  wait(kSegmentMs);
  expect_erased();
}

TEST_F(Erasure, ALowerSegmentMsAppliesToEarlierDeletions) {
  write_beside_kept({});
  delete_records();
  wait(1000);
  world.policies[CleanedStore::topic_id(kPersonal)].segment_ms = 1000;
  wait(2 * kCheckMs);
  expect_erased();
}

TEST_F(Erasure, CoversFreedFilesThatWaitForReuseOrAreBeingReused) {
  for (const int later_batches : {0, 4, 6, 8}) {
    SCOPED_TRACE(later_batches);
    world.create(kPersonal, {{.segment_ms = kSegmentMs}});
    for (int i = 0; i < 500; ++i) write_secret(500);
    delete_topic();
    for (int i = 0; i < later_batches; ++i) ASSERT_TRUE(world.append(kKept, {{"k", std::string(20'000, 'v')}}));
    wait(1000);
    EXPECT_NE(grep(disk), "");
    wait(kSegmentMs + kCheckMs);
    expect_erased();
  }
}

TEST_F(Erasure, AReusedFileKeepsNothingAfterItsLastEntry) {
  world.create(kPersonal, CleaningPolicy{});
  for (int i = 0; i < 400; ++i) write_secret(500);
  delete_topic();
  ASSERT_FALSE(world.store->layout().spare_files().empty());
  for (int i = 0; i < 12; ++i) ASSERT_TRUE(world.append(kKept, {{"k", std::string(50'000, 'v')}}));
  ASSERT_TRUE(world.store->layout().spare_files().empty());
  // Only the file that was active at the deletion is shared with the kept records.
  EXPECT_LE(std::ranges::count(grep(disk), ' '), 1) << grep(disk);
}

TEST_F(Erasure, CopiesNothingOnAQuietBrokerWhereEverythingExpires) {
  world.create(kPersonal, {{.retention = {.ms = 3 * kSegmentMs}, .segment_ms = kSegmentMs}});
  write_secret();
  for (std::int64_t passed_ms = 0; passed_ms < 4 * kSegmentMs + kCheckMs; passed_ms += 5000) {
    world.append(kPersonal, {{"bob", "public"}});
    wait(5000);
  }
  expect_erased();
  EXPECT_EQ(world.counters().relocated_bytes, 0);
}

TEST_F(Erasure, SaysSoWhenItIsLateAndCatchesUp) {
  write_beside_kept({});
  delete_records();
  disk.plan({.operation = Operation::kWrite, .path_prefix = std::string(kRelocatedDirectory), .for_ever = true});
  wait(kSegmentMs + 30'000);
  EXPECT_GT(world.cleaner->status()->overdue_log_bytes, 15 * std::ssize(kSecret));
  const std::size_t warning = world.messages.find("erasure is late");
  EXPECT_NE(warning, std::string::npos) << world.messages;
  EXPECT_EQ(world.messages.rfind("erasure is late"), warning) << "it is logged once a minute";
  disk.clear_faults();
  wait(70'000);
  world.messages.clear();
  expect_erased();
}

TEST_F(Erasure, InspectDoesNotRepeatOverdueBytesThatAnEarlierReleaseHasFreed) {
  world.append(kKept, {{"k", "v"}});
  const Survey survey{{.topic_name = "t2", .entry = world.store->table().entry(world.id(kKept))}};
  ASSERT_TRUE(world.close().has_value());
  LogDeadlines outdated;
  outdated.note_segments(survey, {{"t2", 1000}});
  ASSERT_TRUE(store_number_file(disk, kLogDeadlinesPath, outdated.encode()).has_value());
  InspectLines lines;
  inspect_space(disk, "", InspectFormat::kText, world.wall_now(), lines);
  EXPECT_FALSE(lines.rows.empty());
  for (const std::string& row : lines.rows) EXPECT_FALSE(row.ends_with("segments of t2")) << row;
}

TEST(LogDeadlines, MatchesTheDocumentAndRejectsDamage) {
  Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/deadlines.md", "log-deadlines"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  MemoryFileSystem disk;
  ASSERT_TRUE(disk.open("f", {.mode = OpenMode::kCreate}).value()->write(0, documented).has_value());
  const Bytes numbers = load_number_file(disk, "f").value();
  const LogDeadlines deadlines = LogDeadlines::decode(numbers).value();
  EXPECT_FALSE(deadlines.is_overdue(LogPosition{0}, 7000));
  EXPECT_TRUE(deadlines.is_overdue(LogPosition{0}, 7001));
  EXPECT_TRUE(std::ranges::equal(deadlines.encode().bytes(), numbers));
  EXPECT_TRUE(LogDeadlines::decode(ByteView(numbers).first(numbers.size() - 1)).has_error());
  ASSERT_TRUE(disk.damage("f", 20, protocol::as_bytes("x")).has_value());
  EXPECT_EQ(load_number_file(disk, "f").error(), make_error_code(StorageErrc::corrupt));
}

}  // namespace erasure_test
}  // namespace
}  // namespace braid::storage
