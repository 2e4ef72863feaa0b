// The rules alone: a model of a writer and its clients in simulated time, and tables for the fsync.
#include "storage/threads/group_commit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <queue>
#include <random>
#include <utility>
#include <vector>

namespace braid::storage::group_commit_test {
namespace {

using namespace std::chrono_literals;
using protocol::Instant;
using std::chrono::microseconds;

struct Workload {
  const char* name = "";
  int clients = 0;       // each waits for its acknowledgement; 0 for producers at a fixed rate
  microseconds gap{0};   // the longest time until a client sends again, or the mean time between requests
  bool is_even = false;  // of a fixed rate
  int batches_max = 1;   // of a request
  std::int64_t batch_bytes = 1024;
  microseconds commit = 2800us;
};

struct Outcome {
  double latency_commits = 0;  // the mean
  double requests_per_fsync = 0;
  int waits = 0;
  std::chrono::nanoseconds wait_max{0};
};

class Model {
 public:
  Model(const Workload& load, bool is_concurrent) : load_(load) {
    group_commit_.set_concurrent(is_concurrent);
    for (int i = 0; i < load.clients; ++i) arrivals_.push(Instant{} + pause());
    Instant at{};
    for (int i = 0; load.clients == 0 && i < 2 * kRequests; ++i) arrivals_.push(at += pause());
  }

  Outcome run() {
    std::optional<Instant> waits_since;
    while (acknowledged_ < kRequests) {
      receive();
      if (group_commit_.gathers(now_, appends_)) {
        if (!waits_since) ++outcome_.waits;
        waits_since = waits_since.value_or(now_);
        now_ = std::min(group_commit_.next_step({}).value(), arrivals_.empty() ? Instant::max() : arrivals_.top());
        outcome_.wait_max = std::max(outcome_.wait_max, now_ - *waits_since);
      } else if (pending_.empty()) {
        now_ = arrivals_.top();
      } else {
        waits_since.reset();
        commit();
      }
    }
    outcome_.latency_commits /= acknowledged_;
    outcome_.requests_per_fsync = static_cast<double>(acknowledged_) / fsyncs_;
    return outcome_;
  }

 private:
  static constexpr int kRequests = 4000;

  double uniform() { return static_cast<double>(random_() % 1000 + 1) / 1000; }
  microseconds scaled(microseconds time, double factor) { return std::chrono::round<microseconds>(time * factor); }
  microseconds pause() {
    if (load_.is_even) return load_.gap;
    return scaled(load_.gap, load_.clients > 0 ? uniform() : -std::log(uniform()));
  }
  void receive() {
    for (; !arrivals_.empty() && arrivals_.top() <= now_; arrivals_.pop()) {
      pending_.push_back(arrivals_.top());
      const auto batches = static_cast<std::int64_t>(1 + random_() % static_cast<unsigned>(load_.batches_max));
      appends_.durable_batches += batches;
      appends_.end.value += batches * load_.batch_bytes;
    }
  }
  void commit() {
    const std::vector<Instant> group = std::exchange(pending_, {});
    now_ += scaled(load_.commit, 0.95 + uniform() / 10);
    receive();
    group_commit_.synced(appends_.durable_batches);
    ++fsyncs_;
    for (const Instant sent : group) {
      outcome_.latency_commits += std::chrono::duration<double>(now_ - sent) / load_.commit;
      ++acknowledged_;
      if (load_.clients > 0) arrivals_.push(now_ + pause());
    }
  }

  const Workload load_;
  std::mt19937 random_{1};  // NOLINT(bugprone-random-generator-seed): every run is the same
  GroupCommit group_commit_{{}, LogPosition{0}};
  GroupCommit::Appends appends_;
  std::priority_queue<Instant, std::vector<Instant>, std::greater<>> arrivals_;
  std::vector<Instant> pending_;
  Instant now_{};
  int acknowledged_ = 0;
  int fsyncs_ = 0;
  Outcome outcome_;
};

TEST(GroupCommit, ClientsThatWaitForTheirAcknowledgementsShareOneFsync) {
  for (const Workload& load : {Workload{"two", 2, 500us}, Workload{"five requests in flight", 5, 500us},
                               Workload{"eight", 8, 500us}, Workload{"64 slow ones", 64, 1200us},
                               Workload{.name = "a fast volume", .clients = 8, .gap = 300us, .commit = 800us}}) {
    SCOPED_TRACE(load.name);
    EXPECT_NEAR(Model(load, false).run().requests_per_fsync, load.clients / 2.0, 0.1);
    const Outcome gathered = Model(load, true).run();
    EXPECT_GT(gathered.requests_per_fsync, 0.95 * load.clients);
    EXPECT_LT(gathered.latency_commits, 1.25);
    EXPECT_LE(gathered.wait_max, load.commit * 0.53);
  }
}

TEST(GroupCommit, NeverWaitsWhereThatCannotPay) {
  for (const Workload& load :
       {Workload{"a lone client", 1, 500us},
        Workload{.name = "a lone client with requests of any size", .clients = 1, .gap = 500us, .batches_max = 20},
        Workload{.name = "a fast disk", .clients = 8, .gap = 30us, .commit = 150us},
        Workload{.name = "large batches", .clients = 8, .gap = 500us, .batch_bytes = 512 << 10}})
    EXPECT_EQ(Model(load, true).run().waits, 0) << load.name;
}

TEST(GroupCommit, CostsOtherProducersLittle) {
  std::vector<Workload> loads = {{"clients that think for long", 8, 6000us},
                                 {"clients that just miss the wait", 8, 2200us},
                                 {.name = "keyed requests", .gap = 1400us, .batches_max = 20}};
  for (const int gap_us : {9000, 4000, 3000, 2900, 2700, 2600, 2100, 1600, 1400, 900, 280}) {
    loads.push_back({"random", 0, microseconds(gap_us)});
    loads.push_back({"even", 0, microseconds(gap_us), true});
  }
  for (const Workload& load : loads) {
    EXPECT_LT(Model(load, true).run().latency_commits, 1.04 * Model(load, false).run().latency_commits)
        << load.name << ", " << load.gap.count() << " us";
  }
}

// The writer is then never idle, so it cannot make up for a wait. Any faster rate takes 1.5 commits even without waits.
TEST(GroupCommit, AnEvenRateOfExactlyOneRequestPerCommitIsTheWorstCase) {
  EXPECT_LT(Model({"even", 0, 2800us, true}, true).run().latency_commits, 1.55);
}

TEST(GroupCommit, BoundsTheWaitOnAStalledDisk) {
  EXPECT_EQ(Model({.clients = 2, .gap = 1s, .commit = 2s}, true).run().wait_max, kGatherTimeMax);
}

/// Three commits of 4 ms. Half of the last one's eight batches have arrived during the one before.
class AfterOverlappingWrites : public testing::Test {
 protected:
  AfterOverlappingWrites() {
    group_commit_.set_concurrent(true);
    for (const std::int64_t queued_batches : {0, 4, 0}) {
      EXPECT_FALSE(gathers_after_append(4));
      commit(queued_batches);
    }
  }

  bool gathers_after_append(std::int64_t durable_batches, std::int64_t bytes = 1024) {
    appends_.durable_batches += durable_batches;
    appends_.end.value += bytes;
    return group_commit_.gathers(now_, appends_);
  }
  void commit(std::int64_t queued_batches) {
    now_ += 4ms;
    group_commit_.synced(appends_.durable_batches += queued_batches);
  }

  GroupCommit group_commit_{{}, LogPosition{0}};
  GroupCommit::Appends appends_;
  Instant now_{};
};

TEST_F(AfterOverlappingWrites, MuchDataEndsTheWait) {
  EXPECT_TRUE(gathers_after_append(1));
  EXPECT_FALSE(gathers_after_append(0, kGatherBytesMax));
}

TEST_F(AfterOverlappingWrites, ALaterLoneWriterNeverWaits) {
  EXPECT_FALSE(gathers_after_append(0, 0));
  now_ += 1s;
  EXPECT_FALSE(gathers_after_append(8));
  commit(0);
  EXPECT_FALSE(gathers_after_append(1));
}

TEST(GroupCommit, DecidesWhoFsyncs) {
  struct Case {
    const char* name;
    bool is_concurrent;
    std::chrono::milliseconds age;
    std::int64_t written, awaited, requested;
    std::int64_t required;  // 0 for none
    bool in_background;
  };
  for (const Case& given : {Case{"nothing is due", true, 499ms, 499, 0, 0, 0, false},
                            Case{"nothing is written", true, 900ms, 0, 50, 50, 0, false},
                            Case{"a producer waits", true, 0ms, 100, 60, 0, 60, false},
                            Case{"a producer waits for more than is written", true, 0ms, 100, 160, 0, 100, false},
                            Case{"a request", true, 0ms, 100, 0, 100, 0, true},
                            Case{"a request without threads", false, 0ms, 100, 0, 100, 100, false},
                            Case{"the interval", true, 500ms, 100, 0, 0, 0, true},
                            Case{"the interval without threads", false, 500ms, 100, 0, 0, 100, false},
                            Case{"half of the bytes", true, 0ms, 500, 0, 0, 0, true},
                            Case{"half of the bytes without threads", false, 0ms, 500, 0, 0, 0, false},
                            Case{"all of the bytes", true, 0ms, 1000, 0, 0, 1, false}}) {
    SCOPED_TRACE(given.name);
    GroupCommit group_commit({500ms, 1000}, LogPosition{0});
    group_commit.set_concurrent(given.is_concurrent);
    group_commit.sync_for(Instant{}, {LogPosition{std::min<std::int64_t>(given.written, 1)}, LogPosition{0}});
    const GroupCommit::Log log{LogPosition{given.written}, LogPosition{0}, LogPosition{given.awaited},
                               LogPosition{given.requested}};
    const GroupCommit::Sync sync = group_commit.sync_for(Instant{} + given.age, log);
    EXPECT_EQ(sync.required.value_or(LogPosition{0}).value, given.required);
    EXPECT_EQ(sync.in_background, given.in_background);
    EXPECT_FALSE(group_commit.sync_for(Instant{} + given.age, log).in_background);
  }
}

}  // namespace
}  // namespace braid::storage::group_commit_test
