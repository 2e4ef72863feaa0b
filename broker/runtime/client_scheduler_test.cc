#include "broker/runtime/client_scheduler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <memory>
#include <string>
#include <string_view>

#include "broker/runtime/mailbox.h"
#include "broker/runtime/process_figures.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/workers.h"

namespace braid::broker::client_scheduler_test {
namespace {

using Duration = ClientScheduler::Duration;
using std::chrono::milliseconds;

SharedAccount account_of(std::string_view principal) {
  auto account = std::make_shared<ClientAccount>();
  account->set_user("PLAINTEXT", principal);
  return account;
}

/// Time passes only while a job works.
class ClientScheduling : public testing::Test, public protocol::Clock {
 public:
  protocol::Instant now() const override { return protocol::Instant(worked_); }
  protocol::WallTime wall_now() const override { return {}; }

 protected:
  ClientScheduling() { scheduler_.use_clock(*this); }

  boost::asio::awaitable<void> work_in_steps(int steps) {
    for (int i = 0; i < steps; ++i) {
      worked_ += milliseconds(1);
      co_await yield_to(loop_);
    }
  }
  /// Records the longest time for which the loop's own work has waited.
  boost::asio::awaitable<void> watch_until(Duration total) {
    while (worked_ < total) {
      const Duration before = worked_;
      co_await yield_to(loop_);
      longest_wait_ = std::max(longest_wait_, worked_ - before);
    }
  }

  boost::asio::io_context loop_{1};
  ClientScheduler& scheduler_ = ClientScheduler::of(loop_);
  Duration worked_{0};
  Duration longest_wait_{0};
};

TEST_F(ClientScheduling, RunsTheBrokersOwnWorkBetweenSlicesOfNewRequests) {
  spawn(loop_, watch_until(milliseconds(500)));
  for (int i = 0; i < 500; ++i)
    post_to(loop_, [this] { scheduler_.run(account_of("ann"), [this] { worked_ += milliseconds(1); }); });
  loop_.run();
  EXPECT_LE(longest_wait_, 2 * kClientSlice);
}

TEST_F(ClientScheduling, AlsoRationsAndChargesEveryLaterStepOfARequest) {
  Duration charged{0};
  spawn(loop_, watch_until(milliseconds(500)));
  for (int i = 0; i < 100; ++i) {
    const SharedAccount account = account_of("ann");
    account->set_meter([&charged](Duration time) { charged += time; });
    const WorkScope scope(scheduler_, account);
    spawn_for_client(loop_, work_in_steps(5));
  }
  loop_.run();
  EXPECT_LE(longest_wait_, 2 * kClientSlice);
  EXPECT_EQ(charged, milliseconds(500));
}

TEST_F(ClientScheduling, PausesClientsAfterARequestThatOverranItsSlice) {
  std::string ran;
  post_to(loop_, [&] {
    scheduler_.run(account_of("ann"), [this] { worked_ += kOverrunSliceMin; });
    scheduler_.run(account_of("ann"), [&ran] { ran += "client"; });
  });
  loop_.run_one();
  loop_.run_one();
  EXPECT_EQ(scheduler_.queued_count(), 1U) << "the next slice has begun with a pause";
  scheduler_.run(nullptr, [&ran] { ran += "broker,"; });
  loop_.run();
  EXPECT_EQ(ran, "broker,client");
}

TEST_F(ClientScheduling, WakesAnotherLoopBeforeTheSliceThatAChargeHasQueued) {
  boost::asio::io_context target{1};
  std::size_t woken_count = 0;
  post_to(loop_, [&] {
    scheduler_.run(account_of("ann"), [&] {
      worked_ += kClientSlice;
      Mailbox::of(target).post([] {});
      EXPECT_EQ(WorkScope::current_account()->expected_cost(), kClientSlice) << "charged although the wake is deferred";
    });
    scheduler_.run(account_of("bob"), [&] { woken_count = target.poll(); });
  });
  Mailbox::run_loop(loop_);
  EXPECT_EQ(woken_count, 1U);
}

TEST(WorkerTurns, GoToTheBrokerFirstAndThenToEachUser) {
  std::promise<void> release;
  std::promise<void> ended;
  const std::future<void> all_ran = ended.get_future();
  std::string ran;
  Workers workers(1);
  workers.run([released = release.get_future()] { released.wait(); });
  for (const char name : std::string("aaab-")) {
    const WorkScope scope(name == '-' ? nullptr : account_of({&name, 1}));
    workers.run([&ran, &ended, name] {
      ran += name;
      if (ran.size() == 5) ended.set_value();
    });
  }
  release.set_value();
  all_ran.wait();
  EXPECT_EQ(ran, "-abaa");
}

void use_five_milliseconds() {
  for (const Duration end = thread_ran() + milliseconds(5); thread_ran() < end;) continue;
}

TEST(WorkerTurns, AreChargedBeforeTheRequestContinues) {
  boost::asio::io_context loop{1};
  Workers workers(1);
  const SharedAccount account = account_of("ann");
  const auto work = [] { use_five_milliseconds(); };
  spawn(loop, run_for_client(loop, account, workers.finish(loop, work)));
  loop.run();
  EXPECT_GE(account->expected_cost(), milliseconds(5));
}

/// The scope is still open when the job runs, as if the loop had preempted the thread that woke it.
TEST(WorkOnAnotherThread, IsChargedBeforeALoopSeesItsResult) {
  using Post = void (*)(boost::asio::io_context&, Job);
  for (const Post post : {Post{post_to}, Post{post_for_client<Job>}}) {
    boost::asio::io_context loop{1};
    const SharedAccount account = account_of("ann");
    Duration charged{0};
    const WorkScope scope(account);
    use_five_milliseconds();
    post(loop, [&] { charged = account->expected_cost(); });
    loop.run();
    EXPECT_GE(charged, milliseconds(5));
  }
}

}  // namespace
}  // namespace braid::broker::client_scheduler_test
