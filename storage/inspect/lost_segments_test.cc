// Starts and rebuilds a store whose segments are missing, too short, or have punched holes.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "storage/batches/gap_batch.h"
#include "storage/inspect/inspect_partitions.h"
#include "storage/inspect/rebuild_catalog.h"
#include "storage/segment/segment.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/inspect_lines.h"

namespace braid::storage::lost_segments_test {
namespace {

constexpr int kIdle = 2;

/// One topic with ten batches. In a log per partition, its segments hold the offsets 0-2, 3-5, 6-8 and 9.
class SegmentRebuild : public CleanedStoreTest {
 protected:
  static constexpr int kTopic = 1;
  static std::string log_of(std::int64_t base) { return segment_stem("t1-0", Offset{base}) + kLogSuffix; }

  /// Returns all that the command prints.
  std::string rebuild(MemoryFileSystem& files) {
    InspectLines lines;
    InspectOutput out(InspectFormat::kText, lines);
    EXPECT_TRUE(rebuild_catalogs(files, {GetParam(), small_store_options(), small_partition_options()}, world, out));
    EXPECT_EQ(lines.findings, std::vector<std::string>{});
    return testing::PrintToString(lines.rows) + testing::PrintToString(lines.notes);
  }

  /// Deletes the first six records as the cleaner does on a full disk.
  void punch(const std::string& stem, const SegmentInfo& info) {
    ASSERT_TRUE(world.store->trim(world.id(kTopic), Offset{6}).has_value());
    expect_ok(world.close());
    FileCache cache(disk, 4);
    const auto segment = std::make_shared<Segment>(cache, stem, info);
    ASSERT_EQ(segment->punch_below(Offset{6}, LentBytes::kRevoke).value(), PunchOutcome::kDone);
    for (;;) {
      const ReadBatches read = read_segments({&segment, 1}, {Offset{punched_end}, info.end, 1}).value();
      if (!is_placeholder_batch(read.batches.at(0))) break;
      punched_end = protocol::RecordBatch(read.batches[0]).next_offset();
    }
    ASSERT_GE(punched_end, 5);
  }
  void expect_no_placeholder_after_rebuild() {
    const std::string output = rebuild(disk);
    EXPECT_NE(output.find("may return among offsets " + std::to_string(punched_end) + " to 9"), std::string::npos)
        << output;
    restart();
    const ReadBatches first = world.fetch(kTopic, world.view(kTopic).start).value();
    EXPECT_FALSE(is_placeholder_batch(first.batches.at(0)));
    EXPECT_EQ(world.consume(kTopic), world.appended_from(kTopic, punched_end));
  }

  std::int64_t punched_end = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, SegmentRebuild, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(SegmentRebuild, ARelocatedSegmentStartsAfterItsPunchedHoles) {
  world.create(kTopic, {{.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1}});
  fill(kTopic, 10, 5000);
  world.clean(10, 2);
  const RelocationEntry entry = world.store->table().entry(world.id(kTopic));
  ASSERT_EQ(entry.segments.size(), 1U);
  punch(relocated_stem(entry.key, entry.segments[0]), entry.segments[0].info);
  restart();
  ASSERT_TRUE(world.store->remove(*world.store->catalog().partition()).has_value());
  expect_ok(world.close());
  expect_no_placeholder_after_rebuild();
}

class PartitionSegmentRebuild : public SegmentRebuild {
 protected:
  struct Loss {
    const char* name;
    std::function<void(MemoryFileSystem&)> apply;
    std::int64_t begin = 0;  // of the unreadable offsets
    std::int64_t end = 0;
  };

  void expect_hole(MemoryFileSystem& files, const Loss& loss) {
    CleanedStore subject(files, GetParam());
    ASSERT_TRUE(subject.open().has_value()) << subject.findings.error;
    EXPECT_TRUE(subject.findings.lost_synced_data) << "a replica has to catch up";
    EXPECT_EQ(subject.consume(kIdle), world.appended[kIdle]);
    ASSERT_EQ(subject.view(kTopic).end, Offset{10});
    subject.appended = world.appended;
    ASSERT_TRUE(subject.append(kTopic, {{"new", "value"}}));
    expect_ok(subject.open());
    for (Offset offset{10}; offset.value >= 0; --offset.value) {
      const bool is_lost = loss.begin <= offset.value && offset.value < loss.end;
      EXPECT_EQ(subject.fetch(kTopic, offset).error() == make_error_code(StorageErrc::corrupt), is_lost)
          << offset.value;
      if (is_lost) {
        EXPECT_EQ(subject.store->find_resume_offset(subject.id(kTopic), offset), Offset{loss.end});
      }
    }
    ASSERT_TRUE(subject.store->trim(subject.id(kTopic), Offset{loss.end}).has_value());
    subject.store->request_sync();
    subject.settle();
    EXPECT_EQ(subject.consume(kTopic), subject.appended_from(kTopic, loss.end));
  }

  /// Also repeats the start after a power cut at each of its steps.
  void expect_start(const Loss& loss) {
    SCOPED_TRACE(loss.name);
    const auto damaged = disk.after_cut({CutVariant::kKeepAll});
    loss.apply(*damaged);
    expect_ok(damaged->sync_all());
    std::vector<std::unique_ptr<MemoryFileSystem>> images;
    damaged->observe([&](const MemoryCall& call) {
      for (const CutVariant variant : {CutVariant::kKeepAll, CutVariant::kReorderedFiles})
        if (call.changes_disk) images.push_back(damaged->after_cut({variant, images.size()}));
    });
    CleanedStore first(*damaged, GetParam());
    ASSERT_TRUE(first.open().has_value()) << first.findings.error;
    damaged->observe({});
    const std::string command =
        "`braid topic delete-records t1 --partition 0 --before-offset " + std::to_string(loss.end) + " ";
    EXPECT_NE(first.findings.findings.at(0).find(command), std::string::npos) << first.findings.findings.at(0);
    expect_ok(first.close());
    expect_hole(*damaged, loss);
    for (std::size_t cut = 0; cut < images.size() && !HasFailure(); ++cut) {
      SCOPED_TRACE(cut);
      expect_hole(*images[cut], loss);
    }
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, PartitionSegmentRebuild, testing::Values(Layout::kPartition), layout_test_name);

TEST_P(PartitionSegmentRebuild, ALostSegmentCostsOnlyItsOwnOffsets) {
  for (const int topic : {kTopic, kIdle}) world.create(topic, CleaningPolicy{});
  fill(kIdle, 1, 10);
  fill(kTopic, 4, 5000);
  expect_ok(world.close());
  const std::string earlier_catalog = text_of(disk, kCatalogPath);
  restart();
  fill(kTopic, 6, 5000);
  expect_ok(world.close());
  const auto remove = [](const std::string& path) {
    return [=](MemoryFileSystem& files) { expect_ok(remove_tree(files, path)); };
  };
  const auto shorten = [](MemoryFileSystem& files) {
    expect_ok(opened(files, log_of(6), {.mode = OpenMode::kWrite})->truncate(6000));
  };
  const auto remove_last_listed = [&](MemoryFileSystem& files) {
    const auto catalog = opened(files, kCatalogPath, {.mode = OpenMode::kWrite});
    expect_ok(catalog->truncate(0));
    expect_ok(catalog->write(0, protocol::as_bytes(earlier_catalog)));
    expect_ok(files.remove_file(log_of(3)));
  };
  for (const Loss& loss : std::vector<Loss>{{"oldest", remove(log_of(0)), 0, 3},
                                            {"middle", remove(log_of(3)), 3, 6},
                                            {"newest", remove(log_of(9)), 9, 10},
                                            {"shortened", shorten, 7, 9},
                                            {"directory", remove("t1-0"), 0, 10},
                                            {"grown_since_the_recovery_point", remove_last_listed, 3, 6}})
    expect_start(loss);
}

TEST_P(PartitionSegmentRebuild, OffsetsThatMayBeAssignedAgainGetANewLeaderEpoch) {
  world.create(kTopic, CleaningPolicy{});
  fill(kTopic, 1, 10);
  expect_ok(world.close());
  restart();
  fill(kTopic, 1, 10);  // beyond the recovery point
  expect_ok(disk.remove_file(log_of(0)));
  restart();
  EXPECT_NE(world.findings.findings.at(0).find("get their offsets again"), std::string::npos);
  EXPECT_EQ(world.view(kTopic).epochs.back().epoch, LeaderEpoch{1});
  EXPECT_EQ(world.view(kTopic).epochs.back().start, Offset{1});
}

TEST_P(PartitionSegmentRebuild, APartitionThatIsGivenUpCountsAsLostData) {
  world.create(kTopic, CleaningPolicy{});
  fill(kTopic, 4, 5000);
  expect_ok(world.close());
  expect_ok(remove_tree(disk, "t1-0"));
  expect_ok(disk.make_directory("t1-0"));
  InspectLines lines;
  InspectOutput out(InspectFormat::kText, lines);
  EXPECT_FALSE(rebuild_catalogs(disk, {}, world, out));
  rebuild_partitions(disk, out);
  restart();
  EXPECT_EQ(world.view(kTopic).start, Offset{4});
  EXPECT_TRUE(world.findings.lost_synced_data) << "a replica has to catch up";
}

TEST_P(PartitionSegmentRebuild, ASegmentOfTheLayoutStartsAfterItsPunchedHoles) {
  world.segment_bytes = 1 << 20;
  world.create(kTopic, CleaningPolicy{});
  fill(kTopic, 10, 5000);
  expect_ok(world.close());
  restart();
  // A segment must not outlive its store, which punch() closes.
  const SegmentInfo info = world.store->layout().first_segment(world.id(kTopic))->info();
  punch(segment_stem("t1-0", Offset{0}), info);
  expect_ok(disk.remove_file(kCatalogPath));
  expect_no_placeholder_after_rebuild();
}

}  // namespace
}  // namespace braid::storage::lost_segments_test
