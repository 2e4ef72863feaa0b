// Every call of the file system fails once, or from then on for ever; what was acknowledged before is found afterwards.
// A full disk, and pages that can't be read, cost what they must and nothing else.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "storage/consumequeue/consume_queue_format.h"
#include "storage/errors.h"
#include "storage/testing/crash_judge.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/test_store.h"

namespace braid::storage::store_fault_test {
namespace {

using protocol::Instant;

/// Creates, appends, trims, removes, with upkeep in between, until something fails. What is acknowledged by then.
LogPosition work_until_it_fails(CommitLogStore& store, OperationHistory& history) {
  std::uint64_t seed = 0;
  const PartitionSpec spec{.topic = protocol::uuid_from_halves(7, 7), .name = "a", .queue = QueueId{0}, .start = {}};
  const auto created = store.create(spec);
  if (created.has_error()) return store.progress().synced;
  history.add(created->end_position, [spec](StoreModel& model) { model.create(spec); });
  const StoreModel::Key key{spec.topic, 0};
  for (int i = 0; i < 40; ++i) {
    const Bytes batch = make_batch({.count = 2, .body_bytes = 900, .seed = ++seed});
    const auto tags = tags_of_test_batch(batch);
    auto room = store.reserve(store.entry_bytes(batch.size()), Purpose::kProduce);
    if (room.has_value()) {
      const Appended appended = store.append(
          created->partition,
          {.bytes = batch, .epoch = LeaderEpoch{0}, .tag_hashes = tags, .durability = Durability::kSynced, .now = {}},
          *room);
      history.add(appended.end_position,
                  [key, batch](StoreModel& model) { model.append(model.partitions.at(key), LeaderEpoch{0}, batch); });
    }
    if (i % 10 == 9) {
      const Offset start = store.view(created->partition).end;
      const auto end = store.trim(created->partition, start);
      if (end.has_value())
        history.add(*end, [key, start](StoreModel& model) { StoreModel::trim(model.partitions.at(key), start); });
    }
    if (store.background().write_out({}).has_error()) break;
    if (std::unique_ptr<Chore> chore = store.background().next_chore({})) {
      chore->run();
      if (store.background().finish(std::move(chore)).has_error()) break;
    }
  }
  return store.progress().synced;
}

/// "" if all that was acknowledged before the fault is there after it. `went_wrong`: the fault struck at all.
std::string survives(const Fault& fault, CutVariant variant, bool& went_wrong) {
  MemoryFileSystem files;
  auto opened = CommitLogStore::open(files, small_store_options(), {});
  if (opened.has_error()) return "it does not even open";
  OperationHistory history;
  files.plan(fault);
  const LogPosition acknowledged = work_until_it_fails(**opened, history);
  went_wrong = (*opened)->progress().failed;
  if (went_wrong && (*opened)->reserve(10, Purpose::kProduce).error() != make_error_code(StorageErrc::failed))
    return "appends go on after a failure";
  if (went_wrong && ((*opened)->background().write_out({}).has_value() || (*opened)->progress().synced != acknowledged))
    return "acknowledges after a failure";
  opened->reset();
  files.restart({variant, fault.nth});
  const auto again = CommitLogStore::open(files, small_store_options(), {});
  if (again.has_error()) return "open: " + again.error().message();
  if ((*again)->report().end < acknowledged) return "acknowledged entries are lost";
  StoreModel expected = history.state_at((*again)->report().end);
  if ((*again)->report().was_cut) expected.raise_epochs();
  return difference(**again, expected);
}

struct FaultCase {
  const char* name;
  std::optional<Operation> operation;
  bool for_ever;
  int error = EIO;
};

class StoreFault : public testing::TestWithParam<FaultCase> {};

TEST_P(StoreFault, LosesNothingAcknowledgedWhicheverCallFails) {
  std::uint64_t failures = 0;
  // Each third call, another third each time; all of them in the long version.
  const std::uint64_t stride = test_scale(3, 1);
  for (std::uint64_t nth = 1 + test_seed() % stride; nth < 300; nth += stride) {
    bool went_wrong = false;
    const Fault fault{
        .operation = GetParam().operation, .nth = nth, .for_ever = GetParam().for_ever, .error = GetParam().error};
    const CutVariant variant = nth % 2 == 0 ? CutVariant::kKeepAll : CutVariant::kDropUnsynced;
    ASSERT_EQ(survives(fault, variant, went_wrong), "") << "call " << nth;
    if (went_wrong) ++failures;
    if (!went_wrong && nth > 50 && fault.error != ENOSPC) break;  // ENOSPC is fatal only in an fsync
  }
  EXPECT_GT(failures, 5U);
}

INSTANTIATE_TEST_SUITE_P(Every, StoreFault,
                         testing::Values(FaultCase{"any_call_once", std::nullopt, false},
                                         FaultCase{"any_call_for_ever", std::nullopt, true},
                                         FaultCase{"any_call_without_space", std::nullopt, false, ENOSPC},
                                         FaultCase{"sync_once", Operation::kSync, false},
                                         FaultCase{"sync_for_ever", Operation::kSync, true},
                                         FaultCase{"write_once", Operation::kWrite, false}),
                         [](const auto& given) { return given.param.name; });

TEST(StoreFault, AnOpenThatFailsAtAnyCallHarmsNothing) {
  for (const bool is_closed : {true, false}) {
    for (const int error : {EIO, ENOSPC}) {
      int failed = 0;
      for (std::uint64_t nth = 1; nth < 200; ++nth) {
        SCOPED_TRACE(std::to_string(nth) + (is_closed ? " after a close, error " : ", error ") + std::to_string(error));
        TestStore store;
        const PartitionId id = store.create("a");
        for (int i = 0; i < 60; ++i) store.append(id, 1000);
        store.settle();
        ASSERT_TRUE(!is_closed || store.store().close().has_value());
        store.files().restart({CutVariant::kKeepAll, nth});
        store.files().plan({.operation = std::nullopt, .nth = nth, .error = error});
        const bool opened = store.open();
        if (!opened) ++failed;
        EXPECT_FALSE(is_disk_full(store.error())) << "an open that lacks space frees the reserve and tries again";
        store.files().clear_faults();
        ASSERT_TRUE(opened || store.open()) << store.error().message();
        store.settle();
        ASSERT_EQ(store.difference_to_model(), "");
      }
      EXPECT_TRUE(error == ENOSPC || failed > 5) << failed;
    }
  }
}

TEST(StoreFaultOfSpace, RefusesProduceWhenTheDiskIsFullAndGoesOnWhenItIsNot) {
  TestStore store;
  const PartitionId id = store.create("a");
  store.append(id);
  store.settle();
  store.files().set_capacity(1);
  bool refused = false;
  bool granted = false;
  for (int i = 0; i < 500 && !refused; ++i) {
    {
      const auto room = store.store().reserve(1000, Purpose::kProduce);
      refused = room.has_error() && room.error() == make_error_code(StorageErrc::disk_full);
      granted = room.has_value();
    }
    if (granted) store.append(id, 800);
    store.write();
    if (std::unique_ptr<Chore> chore = store.store().background().next_chore({})) {
      chore->run();
      ASSERT_TRUE(store.store().background().finish(std::move(chore)).has_value());
    }
  }
  EXPECT_TRUE(refused);
  store.trim(id, store.store().view(id).end);
  EXPECT_FALSE(store.store().progress().failed);
  store.files().set_capacity(std::uint64_t{1} << 30);
  store.settle(2000);
  EXPECT_TRUE(store.store().reserve(1000, Purpose::kProduce).has_value());
  store.append(id);
  store.settle(2000);
  ASSERT_TRUE(store.close_and_open());
  EXPECT_EQ(store.difference_to_model(), "");
}

constexpr std::int64_t kNever = std::int64_t{1} << 40;  // of bytes between checkpoints

/// A group, and a chore, each late enough to try again what met a full disk.
void take_steps(TestStore& store, Instant& now, int count) {
  for (int i = 0; i < count; ++i) {
    now += std::chrono::milliseconds(2 * kDiskFullRetryMs);
    store.store().request_sync();
    ASSERT_TRUE(store.store().background().write_out(now).has_value());
    if (std::unique_ptr<Chore> chore = store.store().background().next_chore(now)) {
      chore->run();
      ASSERT_TRUE(store.store().background().finish(std::move(chore)).has_value());
    }
  }
}

TEST(StoreFaultOfSpace, WhatIsDeletedMakesRoomOnADiskThatIsFullToTheLastBlock) {
  constexpr std::int64_t kOften = 48 << 10;
  for (const auto& [checkpoint_interval_bytes, piece_bytes] :
       {std::pair{kOften, kCheckpointPieceBytes}, {kNever, kCheckpointPieceBytes}, {kOften, 1}, {kNever, 1}}) {
    SCOPED_TRACE(testing::Message() << checkpoint_interval_bytes << " " << piece_bytes);
    TestStore store;
    store.options().checkpoint_interval_bytes = checkpoint_interval_bytes;
    store.options().checkpoint_piece_bytes = piece_bytes;
    ASSERT_TRUE(store.open());
    const PartitionId id = store.create("a");
    if (piece_bytes == 1) store.create("b");
    store.files().set_capacity(2 << 20);
    Instant now{};
    const auto refusal = [&] {
      const auto room = store.store().reserve(1000, Purpose::kProduce);
      return room.has_error() ? room.error() : boost::system::error_code();
    };
    for (int i = 0; i < 20'000 && refusal() != make_error_code(StorageErrc::disk_full); ++i) {
      if (!refusal()) store.append(id, 800);
      take_steps(store, now, 1);
    }
    ASSERT_EQ(refusal(), make_error_code(StorageErrc::disk_full));
    const auto others = store.files().open("of-others", {.mode = OpenMode::kCreate});
    for (std::uint64_t at = 0; (*others)->write(at, Bytes(4096)).has_value();) at += 4096;
    store.trim(id, store.store().view(id).end);
    for (int i = 0; i < 2000 && refusal(); ++i) take_steps(store, now, 1);
    EXPECT_FALSE(refusal()) << refusal().message();
  }
}

TEST(StoreFaultOfSpace, ADiskThatFillsBetweenThePiecesOfACheckpointIsFreedAgain) {
  TestStore store;
  store.options().checkpoint_piece_bytes = 1;
  ASSERT_TRUE(store.open());
  const PartitionId id = store.create("a");
  for (int i = 0; i < 100; ++i) store.create("b", i);
  store.files().set_capacity(4 << 20);
  Instant now{};
  const auto has_room = [&] { return store.store().reserve(1000, Purpose::kProduce).has_value(); };
  for (int i = 0; i < 600; ++i) store.append(id, 800);
  store.settle();
  while (!store.store().state().before_change && !HasFailure()) {
    if (has_room()) store.append(id, 800);
    take_steps(store, now, 1);
  }
  const auto others = store.files().open("of-others", {.mode = OpenMode::kCreate});
  for (std::uint64_t at = 0; (*others)->write(at, Bytes(4096)).has_value();) at += 4096;
  while (has_room()) store.append(id, 800);
  store.trim(id, store.store().view(id).end);
  for (int i = 0; i < 2000 && !has_room(); ++i) take_steps(store, now, 1);
  EXPECT_TRUE(has_room());
}

TEST(StoreFaultOfSpace, FilesThatWentWithoutACheckpointAreMissedByNobody) {
  for (const bool has_old_one : {false, true}) {
    SCOPED_TRACE(has_old_one ? "the last checkpoint ends in a file that went" : "there is no checkpoint");
    TestStore store;
    store.options().checkpoint_interval_bytes = kNever;
    Instant now{};
    ASSERT_TRUE(has_old_one ? store.close_and_open() : store.open());
    const PartitionId id = store.create("a");
    for (int i = 0; i < 500; ++i) store.append(id, 800);
    store.append(store.create("kept"));
    store.settle();
    store.files().set_capacity(1);
    store.trim(id, store.store().view(id).end);
    take_steps(store, now, 50);
    EXPECT_FALSE(store.files().open(log_file_path(LogPosition{0}), {}).has_value());
    ASSERT_TRUE(store.reopen_after({CutVariant::kDropUnsynced, 0}));
    EXPECT_EQ(store.report().findings_count, 0);
    EXPECT_EQ(store.difference_to_model(), "");
    store.files().set_capacity(std::uint64_t{1} << 30);
    take_steps(store, now, 50);
    ASSERT_TRUE(store.close_and_open());
    EXPECT_EQ(store.report().scanned_from, store.report().end) << "a checkpoint followed";
    EXPECT_EQ(store.difference_to_model(), "");
  }
}

TEST(StoreFaultOfSpace, AShortWriteIsContinuedAndNothingFails) {
  for (std::uint64_t nth = 1; nth < 60; ++nth) {
    bool went_wrong = false;
    ASSERT_EQ(survives({.operation = Operation::kWrite, .nth = nth, .effect = Fault::Effect::kShort},
                       CutVariant::kDropUnsynced, went_wrong),
              "");
    EXPECT_FALSE(went_wrong) << "write " << nth;
  }
}

constexpr std::int64_t kPageBytes = 4096;

/// Batches of many sizes, none of them in memory.
struct ColdStore {
  ColdStore() {
    const PartitionId id = store.create("a");
    for (std::size_t i = 0; i < 300; ++i) batches.push_back(store.append(id, 40 + 70 * (i % 8)));
    store.settle();
    protocol::check(store.close_and_open(), "it opens again");
  }

  std::int64_t file_bytes() { return store.options().new_store.file_bytes; }
  void fail_page(const std::string& path, std::int64_t page) {
    const auto begin = static_cast<std::uint64_t>(page);
    ASSERT_TRUE(store.files().fail_reads(path, begin, begin + kPageBytes, EIO).has_value());
  }
  /// First offsets of the batches that can't be read; the others are as they were written.
  std::set<std::int64_t> unreadable() {
    const PartitionId id = store.named("a");
    std::set<std::int64_t> found;
    for (const StoreModel::Record& batch : store.expected(id).batches) {
      const auto read = store.store().read(*store.store().plan_read(id, {batch.base, batch.end, 1}));
      if (read.has_error()) {
        found.insert(batch.base.value);
      } else {
        EXPECT_TRUE(read->batches.size() == 1 && std::ranges::equal(read->batches[0], batch.bytes)) << batch.base.value;
      }
    }
    return found;
  }
  /// First offsets of the batches that lie in this page of the log, at least in part.
  std::set<std::int64_t> in_page(std::int64_t page) const {
    std::set<std::int64_t> found;
    for (const Appended& batch : batches)
      if (batch.position.value < page + kPageBytes && batch.end_position.value > page) found.insert(batch.base.value);
    return found;
  }

  TestStore store;
  std::vector<Appended> batches;
};

/// Each time a new store, of which these batches, named by their first offsets, were found lost, and no others.
template <class Use>
void each_unreadable_page_of_the_log(Use use) {
  for (std::int64_t page = kPageBytes; page < 16 * kPageBytes; page += kPageBytes) {
    SCOPED_TRACE(page);
    ColdStore cold;
    cold.fail_page(log_file_path(LogPosition{0}), page);
    const std::set<std::int64_t> lost = cold.in_page(page);
    EXPECT_EQ(cold.unreadable(), lost);
    use(cold, lost);
  }
}

TEST(StoreFaultOfReads, LackOfDescriptorsOrMemoryIsNotReportedAsCorruption) {
  for (const char* folder : {"commitlog", "consumequeue"}) {
    for (const auto& [operation, error] : {std::pair(Operation::kOpen, EMFILE), std::pair(Operation::kRead, ENOMEM)}) {
      ColdStore cold;
      CommitLogStore& store = cold.store.store();
      cold.store.files().plan({.operation = operation, .path_prefix = folder, .for_ever = true, .error = error});
      const auto read = store.read(*store.plan_read(cold.store.named("a"), {Offset{0}, Offset{2}, 1}));
      EXPECT_EQ(read.error().value(), error) << folder;
      cold.store.files().clear_faults();
      EXPECT_EQ(cold.unreadable(), std::set<std::int64_t>{});
    }
  }
}

TEST(StoreFaultOfReads, AnUnreadablePageOfTheLogCostsOnlyTheBatchesInIt) {
  each_unreadable_page_of_the_log([](ColdStore& cold, const std::set<std::int64_t>& /*lost*/) {
    cold.store.append(cold.store.named("a"));
    cold.store.write();
    cold.store.files().heal_reads();
    EXPECT_EQ(cold.unreadable(), std::set<std::int64_t>{});
  });
}

TEST(StoreFaultOfReads, AnUnreadablePageOfTheLogCostsNoMoreWhenTheQueueWasBuiltAnew) {
  each_unreadable_page_of_the_log([](ColdStore& cold, const std::set<std::int64_t>& lost) {
    cold.store.settle();
    EXPECT_EQ(cold.unreadable(), lost);
  });
}

TEST(StoreFaultOfReads, APageOfTheLogThatCanBeReadAgainIsServedAfterTheNextStart) {
  each_unreadable_page_of_the_log([](ColdStore& cold, const std::set<std::int64_t>& /*lost*/) {
    cold.store.settle();
    cold.store.files().heal_reads();
    ASSERT_TRUE(cold.store.close_and_open());
    static_cast<void>(cold.unreadable());  // what these reads miss is looked for
    cold.store.settle();
    EXPECT_EQ(cold.store.difference_to_model(), "");
  });
}

TEST(StoreFaultOfReads, AnUnreadableLastBlockOfTheLogCostsOnlyWhatIsInIt) {
  ColdStore cold;
  const std::int64_t page = round_down(cold.store.store().progress().synced.value, kPageBytes);
  const std::set<std::int64_t> lost = cold.in_page(page);
  ASSERT_TRUE(cold.store.store().close().has_value());
  cold.fail_page(log_file_path(LogPosition{page / cold.file_bytes() * cold.file_bytes()}), page % cold.file_bytes());
  ASSERT_TRUE(cold.store.open()) << cold.store.error().message();
  EXPECT_TRUE(cold.store.report().has(RecoveryFinding::Kind::kBadEntry));
  EXPECT_EQ(cold.unreadable(), lost);
  cold.store.append(cold.store.named("a"));
  cold.store.settle();
  ASSERT_TRUE(cold.store.close_and_open());
  EXPECT_EQ(cold.unreadable(), lost);
  cold.store.files().heal_reads();
  ASSERT_TRUE(cold.store.close_and_open());
  static_cast<void>(cold.unreadable());  // what these reads miss is looked for
  cold.store.settle();
  EXPECT_EQ(cold.store.difference_to_model(), "") << "nothing was written over";
}

TEST(StoreFaultOfReads, AnUnreadablePageOfAQueueCostsOnlyTheOffsetsInIt) {
  constexpr auto kUnitBytes = static_cast<std::int64_t>(kQueueUnitBytes);
  for (const std::int64_t page : {std::int64_t{0}, kPageBytes}) {
    SCOPED_TRACE(page);
    ColdStore cold;
    std::set<std::int64_t> harmed;
    for (const Appended& batch : cold.batches)
      if (batch.base.value * kUnitBytes < page + kPageBytes && (batch.base.value + 1) * kUnitBytes > page)
        harmed.insert(batch.base.value);
    cold.fail_page("consumequeue/a/0/00000000000000000000", page);
    EXPECT_EQ(cold.unreadable(), harmed);
    cold.store.settle();
    EXPECT_EQ(cold.unreadable(), std::set<std::int64_t>{}) << "the repair has replaced the file";
    EXPECT_EQ(cold.store.difference_to_model(), "");
  }
}

}  // namespace
}  // namespace braid::storage::store_fault_test
