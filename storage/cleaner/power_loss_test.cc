// Cuts the power before every call that changes the disk while the cleaner works, and compares what is recovered with
// the model. BRAID_FULL=1 tries every kind of power loss at each call; otherwise the kinds take turns.
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>

#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace power_loss_test {

constexpr int kExpiring = 1;
constexpr int kPermanent = 2;
constexpr int kCompacted = 3;

class CleanerFaults : public CleanedStoreTest {
 protected:
  void create_topics() {
    world.cleaner_settings.key_bytes_max = 400;
    world.create(kExpiring, {{.retention = {.ms = 500}}});
    world.create(kPermanent, {{.segment_bytes = 10'000}});
    world.create(kCompacted, {{.compacts = true, .dirty_ratio_min = 0, .delete_retention_ms = 500, .segment_ms = 1}});
  }

  void load(int phase) {
    for (int i = 0; i < 6; ++i) {
      fill(kExpiring, 1, 20'000);
      fill(kPermanent, 1, 1000);
      const auto value = (i + phase) % 3 == 0 ? std::nullopt : std::optional(std::to_string(phase));
      world.append(kCompacted, {{std::to_string(i + phase), "old"}, {std::to_string(i + phase), value}});
    }
  }

  /// Returns the number of power losses that were checked.
  std::size_t run_with_power_losses(int phases, const std::function<bool()>& has_failed) {
    const std::size_t variants = std::getenv("BRAID_FULL") != nullptr ? kCutVariants.size() : 1;
    std::size_t cuts = 0;
    world.clean(1000);  // the first tick saves that no topic needs a grace period
    world.between_jobs = [this] { run_readers(); };
    for (int phase = 0; phase < phases; ++phase) {
      load(phase);
      for (const int topic : {kExpiring, kPermanent, kCompacted}) durable_[topic] = world.consume(topic);
      disk.observe([&](const MemoryCall& call) {
        for (std::size_t i = 0; call.changes_disk && i < variants && !has_failed(); ++i, ++cuts) {
          const PowerCut cut{kCutVariants[cuts % kCutVariants.size()], cuts};
          SCOPED_TRACE(testing::Message() << name_of(cut.variant) << " " << cuts << " before "
                                          << name_of(call.operation) << " " << call.path);
          expect_recovery(cut);
        }
      });
      if (phase == 1) world.store->layout().roll();
      if (phase == 2) {
        deleted_before_ = 10;
        if (!kept_state.empty()) world.store->keep_state(world.id(kPermanent), world.view(kPermanent).end, kept_state);
        EXPECT_TRUE(world.store->trim(world.id(kPermanent), Offset{deleted_before_}).has_value());
      }
      world.clean(1000, 2);
      disk.observe({});
    }
    return cuts;
  }

  void expect_cleaned(CleanedStore& subject) {
    EXPECT_EQ(subject.consume(kExpiring), RecordsByOffset{});
    EXPECT_EQ(subject.consume(kPermanent), world.appended_from(kPermanent, subject.view(kPermanent).start.value));
    EXPECT_EQ(subject.consume(kCompacted), world.latest(kCompacted, false));
  }

  Bytes kept_state;  // of kPermanent, before its trim

 private:
  static std::map<std::string, std::string> table_of(const RecordsByOffset& records) {
    std::map<std::string, std::string> table;
    for (const auto& [offset, record] : records) {
      table.erase(record.key);
      if (record.value) table[record.key] = *record.value + "@" + std::to_string(offset);
    }
    return table;
  }

  void expect_recovery(PowerCut cut) {
    const auto image = disk.after_cut(cut);
    CleanedStore recovered(*image, GetParam());
    recovered.policies = world.policies;
    recovered.wall_ms = world.wall_ms;
    ASSERT_EQ(recovered.open().error(), boost::system::error_code{});
    for (const int topic : {kExpiring, kPermanent, kCompacted}) {
      ASSERT_TRUE(recovered.store->find(CleanedStore::topic_id(topic), QueueId{0}));
      const RecordsByOffset records = recovered.consume(topic);
      EXPECT_EQ(recovered.view(topic).end, world.view(topic).end);
      EXPECT_GE(recovered.view(topic).start, world.view(topic).start) << "a log start that clients saw is durable";
      for (const auto& [offset, record] : records)
        EXPECT_TRUE(durable_[topic].contains(offset) && durable_[topic][offset] == record) << "offset " << offset;
      if (topic == kCompacted) {
        EXPECT_EQ(table_of(records), table_of(world.appended[topic]));
      } else {
        EXPECT_EQ(records, world.appended_from(topic, recovered.view(topic).start.value));
      }
    }
    EXPECT_LE(recovered.view(kPermanent).start.value, deleted_before_);
    const PartitionView trimmed = recovered.view(kPermanent);
    EXPECT_TRUE(trimmed.start.value == 0 || trimmed.kept_state.size() == kept_state.size());
    recovered.clean(1000, 2);
    expect_cleaned(recovered);
    EXPECT_EQ(recovered.messages, "");
  }

  /// Plans reads, and runs those that were planned many steps of the cleaner ago.
  void run_readers() {
    for (const int topic : {kPermanent, kCompacted}) {
      const Offset end = world.view(topic).end;
      const Offset from{std::max(end.value - 1 - reads_++ % 13, topic == kPermanent ? deleted_before_ : 0)};
      plans_.emplace_back(topic, world.store->plan_read(world.id(topic), {from, end, 5000}).value());
    }
    for (; plans_.size() > 40; plans_.pop_front()) {
      const auto& [topic, plan] = plans_.front();
      const auto read = world.store->read(plan);
      if (read.has_error()) {
        EXPECT_EQ(read.error(), make_error_code(StorageErrc::stale_read));
        continue;
      }
      EXPECT_FALSE(read->batches.empty());
      for (const auto& [offset, record] : world.decode(*read)) EXPECT_EQ(record, world.appended[topic].at(offset));
    }
  }

  std::map<int, RecordsByOffset> durable_;  // at the start of the phase: nothing else may come back
  std::int64_t deleted_before_ = 0;
  std::deque<std::pair<int, ReadPlan>> plans_;
  std::int64_t reads_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, CleanerFaults, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(CleanerFaults, PowerLossAtEveryCallLosesAndRevivesNothing) {
  create_topics();
  if (GetParam() == Layout::kPartition) kept_state.resize(64 << 10);  // postpones the trim
  EXPECT_GT(run_with_power_losses(3, HasFailure), 100U);
  expect_cleaned(world);
  EXPECT_EQ(world.counters().relocated_bytes > 0, GetParam() == Layout::kCommitLog);
}

TEST_P(CleanerFaults, ThePowerLossTestNoticesAMissingDirectorySync) {
  create_topics();
  disk.tell({.sync_directory = true});
  testing::TestPartResultArray failures;
  {
    const testing::ScopedFakeTestPartResultReporter intercept(&failures);
    run_with_power_losses(1, [&] { return failures.size() > 0; });
  }
  EXPECT_GT(failures.size(), 0);
}

TEST_P(CleanerFaults, ThePowerLossTestNoticesACatalogEntryBeforeTheFsyncOfItsSegments) {
  create_topics();
  disk.tell({.sync = true, .below = kRelocatedDirectory});
  testing::TestPartResultArray failures;
  {
    const testing::ScopedFakeTestPartResultReporter intercept(&failures);
    run_with_power_losses(1, [&] { return failures.size() > 0; });
  }
  EXPECT_GT(failures.size(), 0);
}

TEST_P(CleanerFaults, AFailureOfAnyCallOnSegmentsIsReportedAndRetried) {
  create_topics();
  load(0);
  world.clean(1000, 2);
  load(1);
  std::int64_t errors = 0;
  for (std::uint64_t nth = 1, calls = 1; nth <= calls && !HasFailure(); ++nth) {
    SCOPED_TRACE(nth);
    const auto image = disk.after_cut({CutVariant::kKeepAll});
    CleanedStore subject(*image, GetParam());
    subject.policies = world.policies;
    subject.wall_ms = world.wall_ms;
    ASSERT_TRUE(subject.open().has_value());
    calls = 0;
    image->observe([&](const MemoryCall& call) { calls += call.path.starts_with(kRelocatedDirectory) ? 1U : 0U; });
    image->plan({.operation = {}, .path_prefix = "relocated", .nth = nth, .error = nth % 2 == 0 ? EIO : ENOSPC});
    subject.clean(1000);
    image->observe({});
    image->clear_faults();
    subject.clean(1000, 2);
    errors += subject.counters().errors;
    image->restart({CutVariant::kDropUnsynced});
    ASSERT_TRUE(subject.open().has_value());
    expect_cleaned(subject);
  }
  EXPECT_GT(errors, 20);
}

}  // namespace power_loss_test
}  // namespace
}  // namespace braid::storage
