#include "broker/runtime/job.h"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>

#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/testing/test_allocations.h"

namespace braid::broker::job_test {
namespace {

template <std::size_t kPaddingBytes>
void expect_capture_is_released(std::array<char, kPaddingBytes> padding) {
  const auto calls = std::make_shared<int>(0);
  {
    Job first = [calls = calls, padding] { *calls += padding[0]; };
    Job second = std::move(first);
    second();
    EXPECT_EQ(calls.use_count(), 2);
  }
  EXPECT_EQ(*calls, 1);
  EXPECT_EQ(calls.use_count(), 1);
}

TEST(Job, MovesAndReleasesASmallCapture) { expect_capture_is_released(std::array<char, 1>{1}); }

TEST(Job, MovesAndReleasesALargeCapture) { expect_capture_is_released(std::array<char, 1000>{1}); }

TEST(Job, StoresASmallCaptureWithoutAllocating) {
  if (!protocol::AllocationCount::available()) GTEST_SKIP() << "a sanitizer owns the allocator";
  auto value = std::make_unique<int>(7);
  int seen = 0;
  const protocol::AllocationCount counted;
  Job job = [&seen, owned = std::move(value)] { seen = *owned; };
  job();
  EXPECT_EQ(counted.allocations(), 0U);
  EXPECT_EQ(seen, 7);
}

boost::asio::awaitable<void> record_wait(Timer* timer, std::string* events) {
  const bool expired = co_await timer->wait();
  *events += expired ? "expired " : "cancelled ";
}

TEST(Timer, TellsExpiryFromCancellation) {
  boost::asio::io_context loop;
  std::string events;
  Timer never(loop);
  Timer at_once(loop, Timer::Duration::zero());
  spawn(loop, record_wait(&never, &events), [&] { events += "done"; });
  never.on_expiry([&] { events += "unexpected "; });
  spawn(loop, record_wait(&at_once, &events), [&] { never.cancel(); });
  loop.run();
  EXPECT_EQ(events, "expired cancelled done");
}

}  // namespace
}  // namespace braid::broker::job_test
