#include "broker/tiering/store/retrying_store.h"

#include <gtest/gtest.h>

#include "broker/testing/memory_object_store.h"

namespace braid::broker::retrying_store_test {

/// Each attempt takes one second on the test's clock, and the first `failures` of them fail.
struct StoreRetries : ::testing::Test, protocol::Clock {
  StoreRetries() {
    shared.bucket().set_fault_plan([this](ObjectCall, const std::string&) {
      return ++attempts <= failures ? ObjectFault::kUnavailable : ObjectFault::kNone;
    });
  }
  protocol::Instant now() const override { return protocol::Instant(std::chrono::seconds(attempts)); }
  protocol::WallTime wall_now() const override { return {}; }

  int attempts = 0;
  int failures = 0;
  MemoryObjectStore shared;
  TaskControl control;
  RetryingStore store{shared, control, Backoff({}, {}), RetryingStore::Timeout{*this, std::chrono::seconds(3)}};
};

TEST_F(StoreRetries, OnlyTransientErrorsAreRetriedAndEachCallHasItsOwnTimeout) {
  failures = 2;
  EXPECT_TRUE(put_object(store, "a", protocol::as_bytes("x")).has_value());
  failures = 5;
  EXPECT_TRUE(get_object(store, "missing", 1).error().not_found());
  EXPECT_EQ(attempts, 6);
}

TEST_F(StoreRetries, AfterATimeoutAllCallsFailWithItsError) {
  failures = 10;
  EXPECT_EQ(get_object(store, "a", 1).error().key, "a");
  EXPECT_EQ(get_object(store, "b", 1).error().key, "a");
  EXPECT_EQ(attempts, 3);
}

TEST_F(StoreRetries, CancellingLeavesTheSharedStoreOpen) {
  store.cancel();
  EXPECT_EQ(store.list({}).error().cause, ObjectErrorCause::kCancelled);
  EXPECT_TRUE(shared.list({}).has_value());
}

}  // namespace braid::broker::retrying_store_test
