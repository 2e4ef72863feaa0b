// Damages the catalogs of a store in every way, and expects either a start that serves exactly what was there, or a
// refusal that deletes nothing and that a rebuild ends. BRAID_FULL=1 flips all bits of each byte instead of one.
#include "storage/inspect/rebuild_catalog.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/relocation/catalog_check.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/inspect_lines.h"

namespace braid::storage::rebuild_catalog_test {
namespace {

constexpr int kTrimmed = 1;
constexpr int kIdle = 2;
constexpr int kCompacted = 3;
constexpr int kUnmoved = 4;
constexpr CleaningPolicy kEager{.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1, .segment_bytes = 1000};
const std::string kCatalogSegment = "__braid_relocations-0/00000000000000000000.log";

struct StoredEntry {
  std::size_t position = 0;
  std::size_t bytes = 0;
  PartitionKey key;
};

using Files = std::map<std::string, std::string>;

class CatalogDamage : public CleanedStoreTest {
 protected:
  void SetUp() override {
    CleanedStoreTest::SetUp();
    // A log per partition moves records only by compacting them, and these topics have unique keys.
    const CleaningPolicy moves = is_shared() ? CleaningPolicy{.relocate_after_ms = 0, .segment_bytes = 1000} : kEager;
    world.create(kTrimmed, moves);
    world.create(kIdle, moves);
    world.create(kCompacted, kEager);
    world.create(kUnmoved, CleaningPolicy{});
    for (int round = 0; round < 3; ++round) {
      for (int i = 0; i < 3; ++i) {
        const KeyValue unique{std::to_string(3 * round + i), std::string(200, 'v')};
        for (const int topic : {kTrimmed, kUnmoved}) world.append(topic, {unique});
        if (round == 0) world.append(kIdle, {unique});
        world.append(kCompacted, {{std::to_string(round + i), "value"}});
      }
      world.clean(10);
    }
    ASSERT_TRUE(world.store->trim(world.id(kTrimmed), Offset{1}).has_value());
    world.store->request_sync();
    world.settle();
    for (const int topic : {kTrimmed, kIdle, kCompacted, kUnmoved}) served[topic] = world.consume(topic);
    trimmed = world.store->table().entry(world.id(kTrimmed));
    ASSERT_GE(trimmed.segments.size(), 3U);
    locate_entries();
    killed = disk.after_cut({CutVariant::kKeepAll});
    expect_ok(world.close());
  }

  bool is_shared() const { return GetParam() == Layout::kCommitLog; }
  std::string catalog_path() const { return is_shared() ? log_file_path(LogPosition{0}) : kCatalogSegment; }

  void locate_entries() {
    const PartitionId catalog = *world.store->catalog().partition();
    const ReadPlan plan = world.store->plan_read(catalog, {Offset{0}, world.store->view(catalog).end, 1 << 20}).value();
    const ReadBatches read = world.store->read(plan).value();
    const std::string file = text_of(disk, catalog_path());
    const std::size_t header_bytes = is_shared() ? kEntryHeaderBytes : 0;
    for (const ByteView batch : read.batches) {
      RelocationEntries one;
      expect_ok(replay_relocation_batch(batch, one));
      const std::size_t position = file.find(protocol::as_text(batch));
      ASSERT_NE(position, std::string::npos);
      entries.push_back({position - header_bytes, batch.size() + header_bytes, one.begin()->first});
    }
  }

  std::unique_ptr<MemoryFileSystem> image() const { return disk.after_cut({CutVariant::kKeepAll}); }
  static void flip(MemoryFileSystem& files, const std::string& path, std::size_t position, unsigned bit) {
    std::array<std::byte, 1> byte{};
    ASSERT_EQ(opened(files, path, {})->read(position, byte).value(), 1U);
    byte[0] ^= static_cast<std::byte>(1U << bit);
    expect_ok(files.damage(path, position, byte));
  }
  /// Calls `test` with an image in which one bit is flipped, for each position of the range.
  void flip_each(const std::string& path, std::size_t begin, std::size_t end,
                 const std::function<void(MemoryFileSystem&)>& test) {
    const unsigned bits = std::getenv("BRAID_FULL") != nullptr ? 8 : 1;
    for (std::size_t position = begin; position < end; ++position) {
      for (unsigned i = 0; i < bits && !HasFailure(); ++i) {
        const unsigned bit = (static_cast<unsigned>(position) + i) % 8;
        SCOPED_TRACE(testing::Message() << "byte " << position - begin << " after " << begin << ", bit " << bit);
        const auto damaged = image();
        flip(*damaged, path, position, bit);
        test(*damaged);
      }
    }
  }
  /// Only the trim is lost with the last entry.
  std::unique_ptr<MemoryFileSystem> image_without_last_entry() {
    auto damaged = image();
    flip(*damaged, catalog_path(), entries.back().position + entries.back().bytes - 10, 0);
    return damaged;
  }

  static Files segment_files(FileSystem& files) {
    Files all;
    for (const std::string& directory : names_in(files, kRelocatedDirectory))
      for (const std::string& name : names_in(files, "relocated/" + directory)) {
        const std::string path = std::string(directory).append("/").append(name);
        all[path] = text_of(files, "relocated/" + path);
      }
    return all;
  }

  bool rebuild(MemoryFileSystem& files) {
    lines = {};
    InspectOutput out(InspectFormat::kText, lines);
    return rebuild_catalogs(files, {GetParam(), small_store_options(), small_partition_options()}, world, out);
  }
  bool has_row(const std::string& text) const {
    return std::ranges::any_of(lines.rows, [&](const std::string& row) { return row.find(text) != std::string::npos; });
  }

  /// Returns false if the store refuses to open.
  bool serves_all(MemoryFileSystem& files, bool is_rebuilt = false) {
    CleanedStore subject(files, GetParam());
    subject.wall_ms = world.wall_ms;
    if (subject.open().has_error()) return false;
    EXPECT_TRUE(!is_rebuilt || subject.findings.lost_synced_data) << "a replica has to catch up";
    subject.clean();  // deletes the files that the catalog does not list
    for (const auto& [topic, expected] : served) {
      RecordsByOffset records = subject.consume(topic);
      if ((is_rebuilt || may_undo_trim) && topic == kTrimmed && records.erase(0) > 0 && !may_undo_trim) {
        EXPECT_TRUE(has_row("t1-0: log start 0; deleted records may return among offsets 0 to 8"));
      }
      EXPECT_EQ(records, expected) << "t" << topic;
    }
    EXPECT_EQ(subject.messages, "");
    return true;
  }

  void expect_rebuild(MemoryFileSystem& files) {
    const Files before = segment_files(files);
    EXPECT_FALSE(serves_all(files)) << "a second start is refused too";
    EXPECT_EQ(segment_files(files), before);
    ASSERT_TRUE(rebuild(files));
    ASSERT_EQ(lines.findings, std::vector<std::string>{}) << testing::PrintToString(lines.notes);
    EXPECT_TRUE(serves_all(files, true));
  }
  /// Returns whether the store opened without a rebuild.
  bool expect_start_or_rebuild(MemoryFileSystem& files) {
    if (serves_all(files)) return true;
    expect_rebuild(files);
    return false;
  }

  void expect_power_cuts_to_be_survived(MemoryFileSystem& files) {
    std::vector<std::unique_ptr<MemoryFileSystem>> images;
    expect_ok(files.sync_all());
    files.observe([&](const MemoryCall& call) {
      // Kafka's format cannot tell a deleted file's blocks from new batches.
      const CutVariant variant = kCutVariants[images.size() % kCutVariants.size()];
      const bool is_excluded = !is_shared() && variant == CutVariant::kLengthWithoutBytes;
      if (call.changes_disk)
        images.push_back(files.after_cut({is_excluded ? CutVariant::kRandomPages : variant, images.size()}));
    });
    ASSERT_TRUE(rebuild(files));
    files.observe({});
    const InspectLines complete = lines;
    images.push_back(files.after_cut({CutVariant::kDropUnsynced}));
    EXPECT_GT(images.size(), 20U);
    for (std::size_t cut = 0; cut < images.size() && !HasFailure(); ++cut) {
      SCOPED_TRACE(cut);
      lines = complete;
      if (!serves_all(*images[cut], true)) expect_rebuild(*images[cut]);
      EXPECT_TRUE(images[cut]->list("catalog-rebuild.1").has_value());
    }
  }

  std::map<int, RecordsByOffset> served;
  RelocationEntry trimmed;
  std::vector<StoredEntry> entries;
  std::unique_ptr<MemoryFileSystem> killed;  // the disk before the clean shutdown
  InspectLines lines;
  bool may_undo_trim = false;
};
INSTANTIATE_TEST_SUITE_P(Layouts, CatalogDamage, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(CatalogDamage, AFlippedBitStopsTheStartOnlyInALatestEntry) {
  int refusals = 0;
  for (auto entry = entries.begin(); entry != entries.end(); ++entry) {
    const bool is_superseded =
        std::ranges::find(entry + 1, entries.end(), entry->key, &StoredEntry::key) != entries.end();
    flip_each(catalog_path(), entry->position, entry->position + entry->bytes, [&](MemoryFileSystem& damaged) {
      const bool starts = expect_start_or_rebuild(damaged);
      EXPECT_TRUE(starts || !is_superseded);
      refusals += starts ? 0 : 1;
      EXPECT_TRUE(starts || lines.rows.size() == 2) << "only the entry's own partition is rebuilt";
    });
  }
  EXPECT_GT(refusals, 500);
}

TEST_P(CatalogDamage, AStartRewritesACatalogWithSupersededDamage) {
  flip(disk, catalog_path(), entries.front().position + entries.front().bytes - 10, 0);
  restart();
  EXPECT_EQ(world.findings.findings.size(), 1U);
  restart();
  EXPECT_EQ(world.findings.findings, std::vector<std::string>{});
  expect_ok(world.close());
  EXPECT_FALSE(rebuild(disk));
}

TEST_P(CatalogDamage, AnEntryOfAnUnknownOwnerMakesOnlyThePartitionsWithoutALaterOneDoubtful) {
  const auto last_compacted = std::ranges::find(entries.rbegin(), entries.rend(), CleanedStore::topic_id(kCompacted),
                                                [](const StoredEntry& entry) { return entry.key.topic; });
  const StoredEntry& zeroed = *std::next(last_compacted);
  expect_ok(disk.damage(catalog_path(), zeroed.position, Bytes(zeroed.bytes)));
  EXPECT_EQ(world.open().error(), make_error_code(StorageErrc::corrupt));
  EXPECT_EQ(world.findings.error, "the latest entry may be damaged or lost for t2-0");
  expect_ok(world.close());
  expect_rebuild(disk);
}

TEST_P(CatalogDamage, DamageAfterAKillNeverMakesTheCleanerDeleteTheOnlyCopy) {
  for (const StoredEntry& entry : entries) {
    SCOPED_TRACE(entry.position);
    // The last entry of a log cannot be told from a torn write.
    if (&entry == &entries.back()) break;
    const auto damaged = killed->after_cut({CutVariant::kKeepAll});
    expect_ok(damaged->damage(catalog_path(), entry.position, Bytes(entry.bytes)));
    may_undo_trim = !is_shared();  // beyond its recovery point, a log per partition takes damage for a torn tail
    expect_start_or_rebuild(*damaged);
  }
}

TEST_P(CatalogDamage, AMissingCatalogIsRebuiltDespitePowerCuts) {
  restart();
  ASSERT_TRUE(world.store->remove(*world.store->catalog().partition()).has_value());
  expect_ok(world.close());
  expect_power_cuts_to_be_survived(disk);
}

TEST_P(CatalogDamage, ADamagedCatalogIsRebuiltDespitePowerCutsAndIsKept) {
  const auto damaged = image_without_last_entry();
  const std::string last =
      text_of(*damaged, catalog_path()).substr(entries.back().position + entries.back().bytes - 100, 100);
  expect_power_cuts_to_be_survived(*damaged);
  const std::string kept = is_shared() ? "log" : "00000000000000000000.log";
  EXPECT_TRUE(text_of(*damaged, "catalog-rebuild.1/__braid_relocations-0." + kept).ends_with(last));
}

TEST_P(CatalogDamage, ARebuildMarksTheOffsetsOfAMissingNewestSegmentAsLost) {
  const auto damaged = image_without_last_entry();
  const SegmentInfo newest = trimmed.segments.back().info;
  expect_ok(damaged->remove_file(relocated_stem(trimmed.key, trimmed.segments.back()) + kLogSuffix));
  ASSERT_TRUE(rebuild(*damaged));
  EXPECT_TRUE(has_row("no file holds offsets " + std::to_string(newest.base.value) + " to 8")) << lines.rows.at(0);
  CleanedStore subject(*damaged, GetParam());
  expect_ok(subject.open());
  EXPECT_EQ(subject.fetch(kTrimmed, newest.base).error(), make_error_code(StorageErrc::corrupt));
  EXPECT_EQ(subject.store->find_resume_offset(subject.id(kTrimmed), newest.base), newest.end);
}

TEST_P(CatalogDamage, ARebuildDuringAnyStepOfTheCleanerLosesNoRecordAndKeepsWhatItDropsFromFiles) {
  restart();
  for (int i = 0; i < 6; ++i) {
    world.append(kTrimmed, {{"new" + std::to_string(i), std::string(200, 'v')}});
    world.append(kCompacted, {{std::to_string(2 * i), std::string(300, 'v')}});
  }
  std::vector<std::unique_ptr<MemoryFileSystem>> images;
  disk.observe([&](const MemoryCall& call) {
    const CutVariant variant = images.size() % 2 == 0 ? CutVariant::kKeepAll : CutVariant::kReorderedFiles;
    if (call.changes_disk) images.push_back(disk.after_cut({variant, images.size()}));
  });
  world.clean(10);
  disk.observe({});
  int kept_segments = 0;
  for (std::size_t cut = 0; cut < images.size() && !HasFailure(); ++cut) {
    SCOPED_TRACE(cut);
    CleanedStore subject(*images[cut], GetParam());
    expect_ok(subject.open());
    if (cut % 4 < 2) {
      ASSERT_TRUE(subject.store->remove(*subject.store->catalog().partition()).has_value());
    }
    expect_ok(subject.close());
    expect_ok(require_catalog_rebuild(*images[cut]));
    ASSERT_TRUE(rebuild(*images[cut]));
    for (const std::string& name : names_in(*images[cut], "catalog-rebuild.1"))
      kept_segments += name.starts_with("relocated.") ? 1 : 0;
    expect_ok(subject.open());
    subject.clean();
    for (const int topic : {kTrimmed, kCompacted}) {
      const RecordsByOffset records = subject.consume(topic);
      for (const auto& [offset, record] : records) EXPECT_EQ(record, world.appended[topic].at(offset));
      for (const auto& [offset, record] : world.consume(topic)) EXPECT_TRUE(records.contains(offset)) << offset;
    }
  }
  EXPECT_GT(kept_segments, 0);
}

TEST_P(CatalogDamage, TheMarkOfARebuildDoesNotExcuseALossAfterALaterRun) {
  expect_ok(require_catalog_rebuild(disk));
  ASSERT_TRUE(rebuild(disk));
  restart();  // like an earlier release, this store leaves the mark in place
  world.policies[CleanedStore::topic_id(kUnmoved)] = world.policies[CleanedStore::topic_id(kTrimmed)];
  world.clean(10, 2);
  world.append(kUnmoved, {{"later", "v"}});
  served[kUnmoved] = world.consume(kUnmoved);
  const PartitionId catalog = *world.store->catalog().partition();
  const Offset end = world.store->view(catalog).end;
  const ReadBatches last =
      world.store->read(world.store->plan_read(catalog, {Offset{end.value - 1}, end, 1 << 20}).value()).value();
  const std::string path = is_shared() ? catalog_path() : world.store->layout().first_segment(catalog)->log_path();
  const std::size_t position = text_of(disk, path).find(protocol::as_text(last.batches.back()));
  ASSERT_NE(position, std::string::npos);
  const std::size_t header_bytes = is_shared() ? kEntryHeaderBytes : 0;
  const auto damaged = image();
  expect_ok(damaged->damage(path, position - header_bytes, Bytes(header_bytes + 30)));
  may_undo_trim = true;
  expect_start_or_rebuild(*damaged);
}

/// The files that only a log per partition has.
class PartitionCatalogDamage : public CatalogDamage {};
INSTANTIATE_TEST_SUITE_P(Layouts, PartitionCatalogDamage, testing::Values(Layout::kPartition), layout_test_name);

TEST_P(PartitionCatalogDamage, ATruncatedOrRemovedRelocationCatalogIsRebuilt) {
  for (const StoredEntry& entry : entries) {
    for (const std::size_t size : {entry.position, entry.position + 1, entry.position + entry.bytes - 1}) {
      SCOPED_TRACE(size);
      const auto damaged = image();
      expect_ok(opened(*damaged, kCatalogSegment, {.mode = OpenMode::kWrite})->truncate(size));
      expect_rebuild(*damaged);
    }
  }
  for (const std::string& path : {kCatalogSegment, std::string("__braid_relocations-0")}) {
    const auto damaged = image();
    expect_ok(remove_tree(*damaged, path));
    expect_power_cuts_to_be_survived(*damaged);
  }
}

TEST_P(PartitionCatalogDamage, AFlippedBitInTheLayoutsCatalogIsSupersededOrRebuilt) {
  int starts = 0;
  int refusals = 0;
  flip_each(kCatalogPath, 0, text_of(disk, kCatalogPath).size(),
            [&](MemoryFileSystem& damaged) { ++(expect_start_or_rebuild(damaged) ? starts : refusals); });
  EXPECT_GT(starts, 32);
  EXPECT_GT(refusals, 32);
}

// An earlier release has run in between, which ignores the directory of the interrupted rebuild.
TEST_P(PartitionCatalogDamage, TheCopyFromAnInterruptedRebuildDoesNotUndoLaterCreationsAndRemovals) {
  restart();
  ASSERT_TRUE(world.store->remove(world.id(kUnmoved)).has_value());
  world.store->request_sync();
  world.settle();
  const std::string outdated = text_of(disk, kCatalogPath);
  world.create(kUnmoved, CleaningPolicy{});
  world.append(kUnmoved, {{"k", "v"}});
  served[kUnmoved] = world.consume(kUnmoved);
  ASSERT_TRUE(world.store->remove(world.id(kIdle)).has_value());
  served.erase(kIdle);
  expect_ok(world.close());
  expect_ok(require_catalog_rebuild(disk));
  expect_ok(
      opened(disk, "catalog-rebuild/catalog", {.mode = OpenMode::kCreate})->write(0, protocol::as_bytes(outdated)));
  expect_rebuild(disk);
}

TEST_P(PartitionCatalogDamage, ARemovedLayoutCatalogIsRebuiltDespitePowerCuts) {
  expect_ok(disk.remove_file(kCatalogPath));
  expect_power_cuts_to_be_survived(disk);
}

}  // namespace
}  // namespace braid::storage::rebuild_catalog_test
