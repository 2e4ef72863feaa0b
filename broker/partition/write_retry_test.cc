// The store of these tests is never started, so it makes progress only when a test says so.
#include "broker/partition/write_retry.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>

#include "broker/partition/lane_services.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/system_clock.h"
#include "storage/errors.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::write_retry_test {
namespace {

using storage::StorageErrc;
using namespace std::chrono_literals;

struct WriteRetry : testing::Test {
  boost::asio::awaitable<void> write(WriteRetryLimits limits) {
    const auto attempt = [this] {
      ++attempts;
      return response;
    };
    const protocol::Result<void> written = co_await write_when_possible(lane, attempt, limits);
    result = written.error();
  }
  void start(WriteRetryLimits limits) {
    spawn(loop, write(limits));
    loop.poll();
  }
  void progress() {
    lane.wake_moved();
    loop.poll();
  }
  void finish() {
    while (!result) loop.run_one();
  }

  SystemClock clock;
  boost::asio::io_context loop;
  LaneServices lane{loop, clock};
  storage::MemoryStore store;
  StoreSet stores{lane, {store}, 1000, [] {}};
  boost::system::error_code response = make_error_code(StorageErrc::not_yet);
  int attempts = 0;
  std::optional<boost::system::error_code> result;
};

TEST_F(WriteRetry, RepeatsTheAttemptOnlyAfterProgress) {
  start({});
  EXPECT_EQ(attempts, 1);
  progress();
  EXPECT_EQ(attempts, 2);
  EXPECT_FALSE(result.has_value());
  response = {};
  progress();
  EXPECT_EQ(attempts, 3);
  EXPECT_EQ(result, boost::system::error_code());
}

TEST_F(WriteRetry, DoesNotRetryOnAFullDisk) {
  response = make_error_code(StorageErrc::disk_full);
  start({});
  EXPECT_EQ(attempts, 1);
  EXPECT_EQ(result, make_error_code(StorageErrc::disk_full));
}

TEST_F(WriteRetry, RetriesAfterProgressBeforeTheDeadline) {
  start({.deadline = clock.now() + 1h});
  response = {};
  progress();
  EXPECT_EQ(result, boost::system::error_code());
}

TEST_F(WriteRetry, GivesUpAtTheDeadlineEvenIfThePollIntervalIsLonger) {
  start({.deadline = clock.now(), .poll_interval = 1h});
  finish();
  EXPECT_EQ(attempts, 1);
  EXPECT_EQ(result, make_error_code(StorageErrc::not_yet));
}

TEST_F(WriteRetry, PollsWithoutProgress) {
  start({.poll_interval = 1ms});
  response = {};
  finish();
  EXPECT_EQ(result, boost::system::error_code());
}

}  // namespace
}  // namespace braid::broker::write_retry_test
