// How a waiting Fetch is woken. The responses that follow are tested in 01_fetch_test.cc.
#include "broker/api/data/fetch_wait.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"
#include "broker/testing/test_node.h"

namespace braid::broker::fetch_wait_test {
namespace {

SharedAccount account_of(std::string_view principal) {
  auto account = std::make_shared<ClientAccount>();
  account->set_user("PLAINTEXT", principal);
  return account;
}

class FetchWakeUp : public testing::Test {
 protected:
  /// Starts a wait that no test lives to see expire, as work of `account`.
  void start_waiting(std::size_t missing_bytes, const SharedAccount& account = nullptr) {
    post_to(loop_, [this, missing_bytes, account] {
      const WorkScope scope(scheduler_, account);
      spawn_for_client(loop_, wait({node_.node().clock.now() + std::chrono::hours(1), missing_bytes}));
    });
    loop_.poll();
  }
  boost::asio::awaitable<void> wait(FetchWait::Condition condition) {
    has_expired_ = co_await wait_.until(condition);
    resumed_as_ = WorkScope::current_account();
    events_ += "fetch ";
  }
  void append(std::size_t bytes) {
    entry_.partition_changed(bytes);
    loop_.poll();
  }

  TestNode node_;
  boost::asio::io_context& loop_ = node_.node().lane.loop();
  ClientScheduler& scheduler_ = ClientScheduler::of(loop_);
  FetchSession session_{1, false};
  FetchedPartition& entry_ = session_.ask({{}, "t", 0}, {});
  ReplyPromise promise_;
  FetchWait wait_{node_.node(), session_, promise_, {}};
  std::optional<bool> has_expired_;
  SharedAccount resumed_as_;
  std::string events_;
};

TEST_F(FetchWakeUp, ComesWhenTheMissingBytesHaveBeenAppended) {
  start_waiting(100);
  append(60);
  append(39);
  EXPECT_EQ(has_expired_, std::nullopt);
  append(1);
  EXPECT_EQ(has_expired_, false);
}

TEST_F(FetchWakeUp, ComesWithAnyChangeThatIsNotAnAppend) {
  start_waiting(100);
  entry_.partition_removed();
  loop_.poll();
  EXPECT_EQ(has_expired_, false);
}

TEST_F(FetchWakeUp, ComesWhenTheBrokerShutsDown) {
  start_waiting(100);
  node_.node().fetch_sessions.end_waiting();
  loop_.poll();
  EXPECT_EQ(has_expired_, false);
}

TEST_F(FetchWakeUp, DoesNotPassRequestsThatAreQueuedOnABusyLane) {
  const SharedAccount consumer = account_of("ann");
  start_waiting(1, consumer);
  post_to(loop_, [this] {
    entry_.partition_changed(1);
    scheduler_.spend(kClientSlice);
    scheduler_.run(account_of("bob"), [this] { events_ += "other "; });
  });
  node_.run_until([this] { return has_expired_.has_value() && scheduler_.queued_count() == 0; });
  EXPECT_EQ(events_, "other fetch ");
  EXPECT_EQ(resumed_as_, consumer);
}

}  // namespace
}  // namespace braid::broker::fetch_wait_test
