#include "broker/tiering/store/detaching_store.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <thread>

#include "broker/testing/test_objects.h"
#include "broker/tiering/store/directory_store.h"
#include "broker/tiering/store/limits.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker::detaching_store_test {

using namespace std::chrono_literals;

/// A directory whose server answers no call until the test lets it.
struct HungDirectory {
  explicit HungDirectory(std::chrono::milliseconds timeout) {
    auto open_root = [this] -> protocol::Result<std::shared_ptr<storage::FileSystem>> {
      ++calls;
      answered.wait();
      return std::shared_ptr<storage::FileSystem>(std::make_shared<storage::MemoryFileSystem>());
    };
    inner = make_directory_store("file:///bucket", std::move(open_root), clock);
    store = make_detaching_store(inner, timeout);
  }

  /// Each thread that was left behind owns the inner store.
  void await_threads() const {
    while (inner.use_count() > 2) std::this_thread::yield();
  }

  std::vector<std::string> outcomes() const {
    return {object_outcome(put_object(*store, "a", protocol::as_bytes("x"))), object_outcome(store->get("a", {0, 1})),
            object_outcome(store->remove(std::vector<std::string>{"a"})), object_outcome(store->list({}))};
  }

  std::promise<void> server;
  const std::shared_future<void> answered = server.get_future();
  std::atomic<std::size_t> calls = 0;
  SteppedClock clock;
  std::shared_ptr<ObjectStore> inner;
  std::unique_ptr<ObjectStore> store;
};

TEST(DetachingObjectStore, CallsThatHangFailAndLeaveABoundedNumberOfThreads) {
  HungDirectory directory(1ms);
  for (std::size_t round = 0; round < kDetachedObjectCallsMax; ++round) {
    for (const std::string& outcome : directory.outcomes())
      EXPECT_TRUE(outcome.starts_with("unavailable") && outcome.ends_with("file:///bucket does not respond"));
  }
  directory.server.set_value();
  directory.await_threads();
  EXPECT_EQ(directory.calls, kDetachedObjectCallsMax);
  static_cast<void>(directory.store->list({}));  // it may exceed the short timeout
  directory.await_threads();
  EXPECT_EQ(directory.calls, kDetachedObjectCallsMax + 1);
}

TEST(DetachingObjectStore, ACallThatHangsDoesNotOutlastCancellation) {
  HungDirectory directory(1000s);
  std::future<std::vector<std::string>> outcomes = std::async(std::launch::async, [&] { return directory.outcomes(); });
  while (directory.calls == 0) std::this_thread::yield();
  directory.store->cancel();
  for (const std::string& outcome : outcomes.get()) EXPECT_TRUE(outcome.starts_with("cancelled")) << outcome;
  directory.server.set_value();
  directory.await_threads();
  EXPECT_EQ(directory.calls, 1U);
}

}  // namespace braid::broker::detaching_store_test
