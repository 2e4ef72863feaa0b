// Conversions between the queue formats, and what reads cost when the queues are on disk.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "storage/commitlog/state/checkpoint.h"
#include "storage/consumequeue/limits.h"
#include "storage/env/split_mix.h"
#include "storage/errors.h"
#include "storage/inspect/inspect_consume_queue.h"
#include "storage/inspect/inspect_where.h"
#include "storage/inspect/rebuild_shard.h"
#include "storage/inspect/verify_shard.h"
#include "storage/testing/inspected_store.h"
#include "storage/testing/queue_format_choice.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/store_image.h"

namespace braid::storage::store_queue_format_test {
namespace {

constexpr const char* kCompactFile = "consumequeue/orders/0.compact/00000000000000000000.batches";

std::string format_name(const testing::TestParamInfo<QueueFormat>& info) { return name_of(info.param); }

struct FormatStore : InspectedStore {
  explicit FormatStore(QueueFormat initial, bool seeks = false) {
    if (seeks) options().queue_seek_bytes = 1;
    options().queue_rebuild_step_bytes = 16 * 1024;
    protocol::check(close_and_open(), "the store opens");
    create("orders");
    want(initial);
    grow(300);
  }

  PartitionId id() { return named("orders"); }
  const ShardPartition& partition() { return *store().state().partition(id()); }
  QueueFormat format() { return partition().identity->queue_format.load(); }
  void want(QueueFormat wanted) { choose_queue_formats(store(), wanted == QueueFormat::kCompact ? kAllCompact : 0); }
  void grow(int batches) {
    for (int i = 0; i < batches; ++i) append(id());
    settle();
  }
  /// Runs at most one task.
  void step() {
    store().request_sync();
    write();
    if (std::unique_ptr<Chore> chore = store().background().next_chore({})) {
      chore->run();
      protocol::check(store().background().finish(std::move(chore)).has_value(), "the task succeeds");
    }
  }
  bool has_files(QueueFormat of) {
    return files()
        .list(of == QueueFormat::kCompact ? "consumequeue/orders/0.compact" : "consumequeue/orders/0")
        .has_value();
  }
  void step_until_files_of(QueueFormat of) {
    for (int i = 0; i < 100 && !has_files(of); ++i) step();
  }
  std::vector<std::string> verify() {
    InspectLines lines;
    verify_shard(files(), "", InspectFormat::kText, lines);
    return lines.findings;
  }
};

/// The parameters are the format to convert to, and whether the conversion reads single entries instead of the whole
/// log.
class QueueConversion : public testing::TestWithParam<std::tuple<QueueFormat, bool>> {
 protected:
  void expect_only(QueueFormat format) {
    EXPECT_EQ(store_.format(), format);
    EXPECT_TRUE(store_.has_files(format));
    EXPECT_FALSE(store_.has_files(other_format(format)));
    EXPECT_EQ(store_.store().queue_formats().pending_count(), 0U);
    EXPECT_EQ(store_.difference_to_model(), "");
    EXPECT_EQ(store_.verify(), std::vector<std::string>{});
    ASSERT_TRUE(store_.close_and_open());
    EXPECT_EQ(store_.report().findings_count, 0);
    EXPECT_EQ(store_.format(), format);
    EXPECT_EQ(store_.difference_to_model(), "");
  }

  const QueueFormat new_ = std::get<0>(GetParam());
  const QueueFormat old_ = other_format(new_);
  FormatStore store_{old_, std::get<1>(GetParam())};
};

TEST_P(QueueConversion, CatchesUpWhileReadsAndWritesGoOn) {
  store_.want(new_);
  const Offset written_before = store_.partition().queue.written_end();
  const ReadPlan early = *store_.store().plan_read(store_.id(), {Offset{0}, Offset{600}, 1});
  int steps = 0;
  for (; store_.format() == old_ && steps < 200; ++steps) {
    store_.append(store_.id());
    store_.append(store_.id());
    store_.step();
    ASSERT_EQ(store_.difference_to_model(), "");
  }
  EXPECT_GT(steps, 10);
  EXPECT_EQ(store_.format(), new_);
  EXPECT_GT(store_.partition().queue.written_end(), written_before) << "the old files were written meanwhile";
  store_.grow(20);
  EXPECT_TRUE(store_.store().read(early).has_value());
  expect_only(new_);
}

TEST_P(QueueConversion, StartsOverAfterATruncationAndFollowsTheLogStart) {
  store_.want(new_);
  store_.step_until_files_of(new_);
  ASSERT_TRUE(store_.store().truncate(store_.id(), Offset{20}).has_value());
  StoreModel::truncate(store_.expected(store_.id()), Offset{20});
  store_.trim(store_.id(), Offset{7});
  store_.grow(50);
  expect_only(new_);
}

TEST_P(QueueConversion, IsCancelledWhenTheKeyIsChangedBack) {
  store_.want(new_);
  store_.step_until_files_of(new_);
  store_.want(old_);
  store_.settle();
  expect_only(old_);
}

TEST_P(QueueConversion, SurvivesBeingCancelledAndRequestedAgain) {
  store_.want(new_);
  store_.step_until_files_of(new_);
  store_.want(old_);
  store_.want(new_);
  store_.settle();
  expect_only(new_);
}

TEST_P(QueueConversion, DoesNotDelayAShutdownAndLeavesNothingBehind) {
  store_.want(new_);
  store_.step_until_files_of(new_);
  store_.append(store_.id());
  ASSERT_TRUE(store_.close_and_open());
  ASSERT_EQ(store_.format(), old_);
  store_.want(old_);
  store_.settle();
  expect_only(old_);
}

TEST_P(QueueConversion, ContinuesAfterAFullDisk) {
  store_.want(new_);
  store_.step_until_files_of(new_);
  store_.files().plan({.operation = Operation::kWrite, .error = ENOSPC});
  store_.step();
  store_.files().clear_faults();
  EXPECT_EQ(store_.difference_to_model(), "");
  store_.settle(2 * kDiskFullRetryMs);
  expect_only(new_);
}

TEST_P(QueueConversion, SurvivesAPowerLossAtEveryCallAndTheLossOfEitherCheckpoint) {
  SplitMix random(test_seed());
  ASSERT_TRUE(store_.close_and_open());
  std::vector<std::unique_ptr<MemoryFileSystem>> disks;
  store_.files().observe([&](const MemoryCall& call) {
    if (call.changes_disk)
      disks.push_back(store_.files().after_cut({kCutVariants[random.below(kCutVariants.size())], random.next()}));
  });
  store_.want(new_);
  store_.settle();
  store_.files().observe({});
  ASSERT_GT(disks.size(), 20U);
  for (const auto& disk : disks) {
    if (random.chance(1, 2)) {
      ASSERT_TRUE(remove_tree(*disk, random.chance(1, 2) ? "checkpoint/0" : "checkpoint/1").has_value());
    }
    const auto reopened = *CommitLogStore::open(*disk, small_store_options(), {});
    EXPECT_FALSE(reopened->report().has(RecoveryFinding::Kind::kBadQueue));
    StoreModel expected = store_.model();
    if (reopened->report().was_cut) expected.raise_epochs();
    ASSERT_EQ(difference(*reopened, expected), "");
  }
}

TEST_P(QueueConversion, DoesNotCopyDamageOfTheOldFiles) {
  if (old_ == QueueFormat::kCompact) {
    store_.damage(kCompactFile, 100 * kCompactEntryBytes, "ff");
  } else {
    store_.damage("consumequeue/orders/0/00000000000000000000", 200 * kQueueUnitBytes, "0000000000001000");
  }
  store_.want(new_);
  store_.settle();
  expect_only(new_);
}

TEST_P(QueueConversion, KeepsWhatSurroundsACorruptEntry) {
  const LogPosition position{store_.store().browser().flushed_unit(*store_.partition().identity, Offset{20})->position};
  store_.damage(kFirstLogFile, static_cast<std::uint64_t>(position.value), "0000000000000000");
  ASSERT_TRUE(store_.close_and_open());
  store_.want(new_);
  store_.settle();
  ASSERT_EQ(store_.format(), new_);
  const auto read = [&](std::int64_t from) {
    return store_.store().read(*store_.store().plan_read(store_.id(), {Offset{from}, Offset{600}, SIZE_MAX}));
  };
  EXPECT_EQ(read(0)->batches.size(), 10U);
  EXPECT_EQ(read(22)->batches.size(), 289U);
  store_.settle();
  EXPECT_EQ(read(20).error(), make_error_code(StorageErrc::corrupt));
}

INSTANTIATE_TEST_SUITE_P(To, QueueConversion,
                         testing::Combine(testing::Values(QueueFormat::kCompact, QueueFormat::kRocketMq),
                                          testing::Bool()),
                         [](const auto& each) {
                           return std::string(name_of(std::get<0>(each.param))) +
                                  (std::get<1>(each.param) ? "_seeking" : "");
                         });

TEST(CompactQueueStore, RocketMqsFormatWritesTheSameBytesAsBefore) {
  FormatStore store(QueueFormat::kRocketMq);
  const auto checkpoint = [&] { return encode_checkpoint({}, {}, store.store().state()); };
  const Bytes before = checkpoint();
  ASSERT_TRUE(store.close_and_open());
  const std::uint64_t changes = store.files().changes();
  store.want(QueueFormat::kRocketMq);
  for (int i = 0; i < 3; ++i) store.store().queue_formats().next_chore({});
  EXPECT_EQ(store.files().changes(), changes);
  EXPECT_FALSE(store.store().queue_formats().needs_checkpoint());
  store.want(QueueFormat::kCompact);
  store.settle();
  EXPECT_EQ(checkpoint().size(), before.size() + 8) << "older programs reject the longer payload";
  store.want(QueueFormat::kRocketMq);
  store.settle();
  EXPECT_EQ(checkpoint().size(), before.size());
}

class QueueRepairOf : public testing::TestWithParam<QueueFormat> {
 protected:
  static bool is_compact() { return GetParam() == QueueFormat::kCompact; }
  static std::string directory(const std::string& topic) {
    return "consumequeue/" + topic + (is_compact() ? "/0.compact" : "/0");
  }
  static std::string first_file(const std::string& topic) {
    return directory(topic) + "/00000000000000000000" + (is_compact() ? ".batches" : "");
  }
};

TEST_P(QueueRepairOf, KeepsTheEntriesThatAreWrittenMeanwhile) {
  FormatStore store(GetParam());
  store.damage(first_file("orders"), is_compact() ? 100 * kCompactEntryBytes : 200 * kQueueUnitBytes, "ff");
  const auto read = [&] {
    return store.store().read(*store.store().plan_read(store.id(), {Offset{200}, Offset{600}, 1}));
  };
  EXPECT_EQ(read().error(), make_error_code(StorageErrc::not_yet));
  for (int i = 0; i < 100; ++i) {
    store.append(store.id());
    store.step();
  }
  EXPECT_TRUE(read().has_value());
  store.settle();
  EXPECT_EQ(store.difference_to_model(), "");
  EXPECT_EQ(store.files().list(directory("orders"))->size(), 1U);
}

// Many queues are repaired together, so that the truncation is deeper than one queue's share of any memory bound.
TEST_P(QueueRepairOf, ServesNoTruncatedBatchBetweenItsSteps) {
  FormatStore store(GetParam());
  store.append_batch(store.id(), make_batch({.count = 80'000}), Durability::kSynced);
  std::vector<std::string> topics{"orders"};
  for (int i = 0; i < 63; ++i) {
    topics.push_back("other" + std::to_string(i));
    const PartitionId other = store.create(topics.back());
    store.want(GetParam());
    for (int batch = 0; batch < 8; ++batch) store.append(other, 20);
  }
  ASSERT_TRUE(store.store().truncate(store.id(), Offset{400}).has_value());
  StoreModel::truncate(store.expected(store.id()), Offset{400});
  store.grow(300);
  ASSERT_GT(store.partition().queue.written_end(), Offset{400});
  const auto read = [&](const std::string& topic, Offset from) {
    return store.store().read(*store.store().plan_read(store.named(topic), {from, Offset{1000}, 1}));
  };
  for (const std::string& topic : topics) {
    store.damage(first_file(topic), 0, "ff");
    ASSERT_TRUE(read(topic, Offset{0}).has_error());
  }
  const auto expected = StoreModel::read(store.expected(store.id()), {Offset{400}, Offset{1000}, 1});
  for (int i = 0; i < 100; ++i) {
    store.step();
    const auto found = read("orders", Offset{400});
    ASSERT_TRUE(found.has_value() && !found->batches.empty()) << "step " << i;
    ASSERT_TRUE(std::ranges::equal(found->batches[0], expected[0]->bytes)) << "step " << i;
  }
  EXPECT_TRUE(read("orders", Offset{0}).has_value());
  store.settle();
  EXPECT_EQ(store.difference_to_model(), "");
}

TEST_P(QueueRepairOf, IsResumedAfterARestartAndLeavesNoStagedFiles) {
  FormatStore store(GetParam());
  store.damage(first_file("orders"), 0, "ff");
  ASSERT_TRUE(store.store().read(*store.store().plan_read(store.id(), {Offset{0}, Offset{600}, 1})).has_error());
  for (int i = 0; i < 100 && store.files().list(directory("orders"))->size() == 1; ++i) store.step();
  ASSERT_EQ(store.files().list(directory("orders"))->size(), 2U);
  ASSERT_TRUE(store.close_and_open());
  store.settle();
  EXPECT_EQ(store.difference_to_model(), "");
  EXPECT_EQ(store.files().list(directory("orders"))->size(), 1U);
  const auto beside = *store.files().list("consumequeue/orders");
  EXPECT_TRUE(std::ranges::none_of(beside, [](const DirectoryEntry& each) { return each.name.ends_with(".new"); }));
}

INSTANTIATE_TEST_SUITE_P(Format, QueueRepairOf, testing::Values(QueueFormat::kCompact, QueueFormat::kRocketMq),
                         format_name);

TEST(CompactQueueStore, InspectListsLocatesVerifiesAndRebuilds) {
  FormatStore store(QueueFormat::kCompact);
  ASSERT_TRUE(store.close_and_open());
  const QueueInspection options{.format = InspectFormat::kJson, .first_index = 4, .rows_max = 2};
  InspectLines partition;
  inspect_partition_queue(store.files(), "", "orders", QueueId{0}, options, partition);
  ASSERT_EQ(partition.rows.size(), 2U);
  EXPECT_TRUE(partition.rows[1].starts_with(R"({"index":6,"count":2,"position":)")) << partition.rows[1];
  for (const char* const path : {kCompactFile, "consumequeue/orders/0.compact"}) {
    InspectLines raw;
    inspect_consume_queue(store.files(), path, options, raw);
    EXPECT_EQ(raw.rows, partition.rows);
    EXPECT_EQ(raw.findings, std::vector<std::string>{});
  }
  InspectLines where;
  inspect_where(store.files(), "", {.topic = "orders", .partition = QueueId{0}, .offset = Offset{7}}, where);
  EXPECT_EQ(line_with(where.rows, ".batches"), std::string("    in ") + kCompactFile + " at 96");

  const Bytes intact = content_of(store.files(), kCompactFile);
  store.damage(kCompactFile, 10, "ff");
  InspectLines damaged;
  inspect_consume_queue(store.files(), kCompactFile, {}, damaged);
  EXPECT_EQ(damaged.findings.size(), 1U);
  EXPECT_NE(line_with(store.verify(), "the entries are missing or corrupt"), "");
  const auto disk = store.files().after_cut({CutVariant::kKeepAll, 0});
  InspectLines rebuilt;
  rebuild_shard(*disk, store.options(), InspectFormat::kText, {}, rebuilt);
  EXPECT_EQ(rebuilt.findings, std::vector<std::string>{});
  constexpr std::size_t kComparedBytes = 250 * kCompactEntryBytes;  // the last entries may stay in the checkpoint
  const Bytes again = content_of(*disk, kCompactFile);
  ASSERT_GE(std::min(again.size(), intact.size()), kComparedBytes);
  EXPECT_TRUE(std::ranges::equal(ByteView(again).first(kComparedBytes), ByteView(intact).first(kComparedBytes)));
}

struct ReadCase {
  QueueFormat format = QueueFormat::kRocketMq;
  std::int32_t partitions = 0;
  std::int32_t batches = 0;     // of each partition
  std::int32_t records = 0;     // of each batch, which has 1 KiB
  std::uint64_t reads_max = 0;  // of queue files, for a fetch of all batches of one partition
};

class QueueReadCost : public testing::TestWithParam<ReadCase> {};

TEST_P(QueueReadCost, AFetchOpensNoQueueFileAgainAndReadsItInFewCalls) {
  const ReadCase& given = GetParam();
  MemoryFileSystem disk;
  CommitLogOptions options;
  options.new_store = small_store_options().new_store;
  options.new_store.file_bytes = 64 << 20;
  options.queue_memory_bytes = 0;
  options.queue_round_bytes = 1;
  options.open_queue_files_max += kExtraQueueFilesMax;
  const auto store = *CommitLogStore::open(disk, options, {});
  const auto settle = [&] {
    for (bool busy = true; busy;) {
      store->request_sync();
      busy = *store->background().write_out({}) == Step::kWorked;
      for (auto task = store->background().next_chore({}); task != nullptr;
           task = store->background().next_chore({}), busy = true) {
        task->run();
        ASSERT_TRUE(store->background().finish(std::move(task)).has_value());
      }
    }
  };
  const Bytes batch = make_batch({.count = given.records, .body_bytes = 1024});
  for (std::int32_t queue = 0; queue < given.partitions; ++queue) {
    if (queue % (512 / given.batches) == 0) settle();
    // In topics of 100, because the file system in memory is slow with large directories.
    const TopicId topic = protocol::uuid_from_halves(static_cast<std::uint64_t>(queue / 100), 1);
    const PartitionId id = store->create({topic, "t" + std::to_string(queue / 100), QueueId{queue}, {}})->partition;
    if (given.format == QueueFormat::kCompact && queue % 100 == 0) choose_queue_formats(*store, kAllCompact);
    auto room =
        store->reserve(static_cast<std::size_t>(given.batches) * store->entry_bytes(batch.size()), Purpose::kProduce);
    for (std::int32_t i = 0; i < given.batches; ++i)
      store->append(id, {.bytes = batch, .epoch = {}, .tag_hashes = {}, .now = {}}, room.value());
  }
  settle();

  std::map<Operation, std::uint64_t> calls;
  disk.observe(
      [&](const MemoryCall& call) { calls[call.operation] += call.path.starts_with("consumequeue/") ? 1U : 0U; });
  const auto partitions = static_cast<std::uint64_t>(given.partitions);
  for (const bool is_first : {true, false}) {
    calls.clear();
    for (const PartitionId id : store->partitions()) {
      const auto read = store->read(*store->plan_read(id, {Offset{0}, store->view(id).end, 1 << 20}));
      ASSERT_EQ(std::ssize(read.value().batches), given.batches);
    }
    EXPECT_EQ(calls[Operation::kOpen], is_first ? partitions : 0);
    EXPECT_GE(calls[Operation::kRead], partitions) << "the queues are on disk";
    EXPECT_LE(calls[Operation::kRead], given.reads_max * partitions);
    EXPECT_LE(calls[Operation::kSize], partitions);
  }
  disk.observe({});
}

INSTANTIATE_TEST_SUITE_P(OnDisk, QueueReadCost,
                         testing::Values(ReadCase{QueueFormat::kRocketMq, 128, 32, 16, 1},
                                         ReadCase{QueueFormat::kRocketMq, 128, 8, 1000, 3},
                                         ReadCase{QueueFormat::kRocketMq, 10'000, 1, 16, 1},
                                         ReadCase{QueueFormat::kCompact, 128, 32, 1000, 1},
                                         ReadCase{QueueFormat::kCompact, 10'000, 1, 16, 1}),
                         [](const auto& each) {
                           return name_of(each.param.format) + ("_" + std::to_string(each.param.partitions)) + "_" +
                                  std::to_string(each.param.records);
                         });

}  // namespace
}  // namespace braid::storage::store_queue_format_test
