#include "broker/partition/disk_queue.h"

#include <gtest/gtest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <chrono>
#include <future>
#include <latch>
#include <map>
#include <string>

#include "storage/errors.h"

namespace braid::broker::disk_queue_test {
namespace {

using namespace std::chrono_literals;
using boost::system::error_code;
using storage::StorageErrc;
using Kind = DiskQueue::Kind;
using Outcomes = std::map<std::string, error_code>;

/// A queue with two threads.
class DiskQueueTest : public testing::Test {
 protected:
  void TearDown() override { release(); }

  void submit(const std::string& name, Kind kind, Job work) {
    queue_.submit(kind, std::move(work), [this, name](const error_code& error) { outcomes_[name] = error; });
  }
  /// Returns when the work is running. It ends with release().
  void hang(const std::string& name, Kind kind) {
    std::promise<void> running;
    const std::future<void> started = running.get_future();
    submit(name, kind, [this, signal = std::move(running)] mutable {
      signal.set_value();
      released_.wait();
    });
    started.wait();
  }
  void release() {
    if (!std::exchange(is_released_, true)) released_.count_down();
  }
  void await_outcomes(std::size_t count) {
    while (outcomes_.size() < count) lane_.run_one();
  }

  boost::asio::io_context lane_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> has_work_{lane_.get_executor()};
  std::latch released_{1};
  bool is_released_ = false;
  bool gave_up_ = false;
  Outcomes outcomes_;
  DiskQueue queue_{lane_, 2, [this] { gave_up_ = true; }};
};

TEST_F(DiskQueueTest, BackgroundWorkLeavesThreadsForConsumers) {
  const auto submit_background = [this](const std::string& name, Job work) {
    const auto done = [this, name](const error_code& error) { outcomes_[name] = error; };
    queue_.submit(Kind::kOwning, std::move(work), done, storage::IoClass::kBackground);
  };
  submit_background("slow", [this] { released_.wait(); });
  submit_background("next", [] {});
  submit("consumer", Kind::kOwning, [] {});
  await_outcomes(1);
  EXPECT_EQ(outcomes_, (Outcomes{{"consumer", {}}}));
  release();
  await_outcomes(3);
}

TEST_F(DiskQueueTest, AFailureReleasesEveryCallerWhoseDataIsNotInUse) {
  const error_code failed = StorageErrc::failed;
  bool ran = false;
  hang("owning", Kind::kOwning);
  hang("borrowing", Kind::kBorrowing);
  submit("queued", Kind::kBorrowing, [&] { ran = true; });
  submit("required", Kind::kRequired, [] {});
  queue_.fail();
  submit("late", Kind::kOwning, [&] { ran = true; });
  await_outcomes(3);
  EXPECT_EQ(outcomes_, (Outcomes{{"late", failed}, {"owning", failed}, {"queued", failed}}));
  release();
  await_outcomes(5);
  EXPECT_EQ(outcomes_["borrowing"], failed) << "what a failed store has read must not be sent";
  EXPECT_FALSE(outcomes_["required"]);
  EXPECT_FALSE(ran);
}

TEST_F(DiskQueueTest, RefusesWorkBeyondItsLength) {
  for (std::size_t count = 0; count < kDiskQueueLengthMax; ++count)
    queue_.submit(Kind::kOwning, [this] { released_.wait(); }, [](const error_code& /*error*/) {});
  submit("extra", Kind::kOwning, [] {});
  await_outcomes(1);
  EXPECT_EQ(outcomes_["extra"], make_error_code(StorageErrc::not_yet));
}

TEST_F(DiskQueueTest, AStallLastsOnlyWhileWorkMakesNoProgress) {
  std::latch started{1};
  std::latch may_step{1};
  std::latch stepped{1};
  submit("slow", Kind::kBorrowing, [&] {
    started.count_down();
    may_step.wait();
    storage::ReadProgress::step();
    stepped.count_down();
    released_.wait();
  });
  started.wait();
  EXPECT_EQ(queue_.sample_stall(1s), 0s);
  EXPECT_EQ(queue_.sample_stall(1s), 1s);
  EXPECT_EQ(queue_.sample_stall(1s), 2s);
  may_step.count_down();
  stepped.wait();
  EXPECT_EQ(queue_.sample_stall(1s), 0s);
  release();
  await_outcomes(1);
  EXPECT_EQ(queue_.sample_stall(1s), 0s);
}

TEST_F(DiskQueueTest, TheLaneDoesNotWaitBehindOtherReadsAndGivesUpAHungOne) {
  hang("first", Kind::kOwning);
  hang("second", Kind::kOwning);
  queue_.set_blocking_timeout(1h);
  EXPECT_TRUE(queue_.run_blocking([] {}));
  queue_.set_blocking_timeout(10ms);
  EXPECT_FALSE(queue_.run_blocking([this] { released_.wait(); }));
  EXPECT_TRUE(queue_.failed());
  while (!gave_up_) lane_.run_one();
}

}  // namespace
}  // namespace braid::broker::disk_queue_test
