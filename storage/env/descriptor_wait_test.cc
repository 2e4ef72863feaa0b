#include "storage/env/descriptor_wait.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <thread>

namespace braid::storage::descriptor_wait_test {
namespace {

class DescriptorWaitTest : public testing::Test {
 protected:
  std::chrono::nanoseconds paused_{0};
  DescriptorWait wait_{[this](std::chrono::nanoseconds time) { paused_ += time; }};
};

TEST_F(DescriptorWaitTest, RepeatsOnlyAnOpenThatLacksADescriptor) {
  for (const int error : {0, ENOENT, EIO, ENOMEM}) EXPECT_FALSE(DescriptorWait::pause_after(error)) << error;
  for (const int error : {EMFILE, ENFILE}) EXPECT_TRUE(DescriptorWait::pause_after(error)) << error;
  EXPECT_EQ(paused_, 2 * kDescriptorRetryInterval);
}

TEST_F(DescriptorWaitTest, AllOpensOfOneShortageShareTheTimeout) {
  while (DescriptorWait::pause_after(EMFILE)) ASSERT_LE(paused_, kDescriptorWaitMax);
  EXPECT_FALSE(DescriptorWait::pause_after(EMFILE));
  EXPECT_EQ(paused_, kDescriptorWaitMax);
  EXPECT_FALSE(DescriptorWait::pause_after(0));
  EXPECT_TRUE(DescriptorWait::pause_after(EMFILE));
}

TEST_F(DescriptorWaitTest, OtherThreadsDoNotWait) {
  std::jthread([] { EXPECT_FALSE(DescriptorWait::pause_after(EMFILE)); }).join();
}

}  // namespace
}  // namespace braid::storage::descriptor_wait_test
