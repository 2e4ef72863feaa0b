#include "broker/runtime/mailbox.h"

#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <memory>
#include <vector>

namespace braid::broker::mailbox_test {
namespace {

TEST(Mailbox, WakesItsLoopOnceAtTheEndOfTheSendersTurn) {
  boost::asio::io_context sender;
  boost::asio::io_context target;
  std::vector<int> order;
  for (int i = 0; i < 3; ++i) {
    boost::asio::post(sender, [&, i] {
      Mailbox::of(target).post([&order, i] { order.push_back(i); });
      EXPECT_EQ(target.poll(), 0U) << "the turn is not over";
      target.restart();
    });
  }
  Mailbox::run_loop(sender);
  EXPECT_EQ(target.poll(), 1U);
  EXPECT_EQ(order, (std::vector<int>{0, 1, 2}));
}

TEST(Mailbox, RunsAJobThatAnotherJobPosts) {
  boost::asio::io_context loop;
  bool ran = false;
  Mailbox::of(loop).post([&] { Mailbox::of(loop).post([&ran] { ran = true; }); });
  Mailbox::run_loop(loop);
  EXPECT_TRUE(ran);
}

TEST(Mailbox, DestroysUnfinishedJobsWithItsLoop) {
  const auto held = std::make_shared<int>();
  {
    boost::asio::io_context loop;
    Mailbox::of(loop).post([held] { ++*held; });
    EXPECT_EQ(held.use_count(), 2);
  }
  EXPECT_EQ(held.use_count(), 1);
  EXPECT_EQ(*held, 0);
}

}  // namespace
}  // namespace braid::broker::mailbox_test
