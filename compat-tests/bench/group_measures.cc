// Consumer groups: a rebalance of a large one, and commits of many small ones.
#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "compat-tests/bench/checked.h"
#include "compat-tests/bench/clients.h"
#include "compat-tests/bench/group_member.h"
#include "compat-tests/bench/measures.h"
#include "compat-tests/bench/offsets_topic.h"
#include "storage/bench/machine.h"

namespace braid::bench {
namespace {

using storage::Row;

std::vector<std::string> without_delay(std::vector<std::string> command) {
  command.insert(command.end(), {"--override", "group.initial.rebalance.delay.ms=0"});
  return command;
}

/// Members of groups, each on a connection of its own. They are asked to join again by heartbeats, which they send ten
/// times as often as a client does: what is measured begins when all have heard of it.
class Members {
 public:
  Members(std::uint16_t port, std::size_t count)
      : clients_(port, count, [this](std::size_t i, ByteView answer) { take(i, answer); }) {}

  void add(GroupMember member) { members_.push_back({std::move(member), false, 0}); }
  GroupMember& operator[](std::size_t i) { return members_[i].member; }
  std::size_t size() const { return members_.size(); }
  Clients& clients() { return clients_; }

  void join(std::size_t i) { send_join(i, members_[i].member.join()); }
  /// Until all have their parts of one generation. Seconds since the last of them asked to join.
  double settle() {
    while (!settled()) {
      const double now = seconds_now();
      double next = now + kHeartbeatSeconds;
      for (std::size_t i = 0; i < members_.size(); ++i) {
        Each& each = members_[i];
        if (each.member.state() != GroupMember::State::kIsAssigned || each.beats) continue;
        if (each.beat_at <= now) {
          each.beats = true;
          clients_.send(i, each.member.heartbeat());
        } else {
          next = std::min(next, each.beat_at);
        }
      }
      clients_.wait(next);
    }
    const double seconds = assigned_at_ - joined_at_;
    while (std::ranges::any_of(members_, &Each::beats)) clients_.wait(seconds_now() + 1);
    return seconds;
  }

 private:
  struct Each {
    GroupMember member;
    bool beats = false;  // its heartbeat is not answered yet
    double beat_at = 0;
  };
  static constexpr double kHeartbeatSeconds = 0.3;

  bool settled() const {
    return std::ranges::all_of(members_, [&](const Each& each) {
      return each.member.state() == GroupMember::State::kIsAssigned &&
             each.member.generation() == members_.front().member.generation();
    });
  }
  void send_join(std::size_t i, const PreparedRequest& request) {
    joined_at_ = seconds_now();
    clients_.send(i, request);
  }
  void take(std::size_t i, ByteView answer) {
    Each& each = members_[i];
    if (each.beats) {
      each.beats = false;
      each.beat_at = seconds_now() + kHeartbeatSeconds;
      if (GroupMember::must_join(answer)) join(i);
      return;
    }
    PreparedRequest next;
    const bool goes_on = each.member.joined(answer, next);
    assigned_at_ = seconds_now();
    each.beat_at = assigned_at_ + kHeartbeatSeconds;
    if (!goes_on) return;
    if (each.member.state() == GroupMember::State::kJoins) return send_join(i, next);
    clients_.send(i, next);
  }

  std::deque<Each> members_;
  double joined_at_ = 0;
  double assigned_at_ = 0;
  Clients clients_;
};

/// Commits at a fixed rate, however long the answers take: each waits from when it is due.
class Commits {
 public:
  Commits(std::uint16_t port, std::vector<std::vector<PreparedRequest>> of_members)
      : requests_(std::move(of_members)),
        due_(requests_.size()),
        clients_(port, requests_.size(), [this](std::size_t i, ByteView answer) { take(i, answer); }) {}

  void run(double a_second, double seconds) {
    const double begin = seconds_now();
    double tick = begin;
    std::size_t sent = 0;
    while (tick < begin + seconds) {
      for (const auto wanted = static_cast<std::size_t>((tick - begin) * a_second); sent < wanted; ++sent) send(tick);
      tick += 1 / kMillisecondsPerSecond;
      while (seconds_now() < tick) clients_.wait(tick);
    }
    while (unanswered_ > 0) clients_.wait(seconds_now() + 1);
  }
  std::vector<double> take_latencies() { return std::exchange(latencies_, {}); }

 private:
  void send(double due) {
    const std::size_t i = next_++ % requests_.size();
    const std::size_t round = next_ / requests_.size();
    due_[i].push_back(due);
    ++unanswered_;
    clients_.send(i, requests_[i][round % requests_[i].size()]);
  }
  void take(std::size_t i, ByteView answer) {
    latencies_.push_back(seconds_now() - due_[i].front());
    due_[i].pop_front();
    --unanswered_;
    GroupMember::committed(answer);
  }

  const std::vector<std::vector<PreparedRequest>> requests_;
  std::vector<std::deque<double>> due_;  // of each unanswered request
  std::size_t next_ = 0;
  std::size_t unanswered_ = 0;
  std::vector<double> latencies_;
  Clients clients_;
};

}  // namespace

void measure_rebalance(Bench& bench) {
  constexpr std::size_t kMembers = 500;
  constexpr std::int32_t kPartitions = 1000;
  bench.workspace.clear();
  const ServerProcess broker(without_delay(bench.broker_command()));
  create_topic(broker.port(), "t", kPartitions);
  find_coordinator(broker.port(), "g");
  Members members(broker.port(), kMembers);
  for (std::size_t i = 0; i < kMembers; ++i) members.add(GroupMember("g", "t", kPartitions));
  for (std::size_t i = 0; i < kMembers; ++i) members.join(i);
  members.settle();

  const ProcessStatistics before = broker.figures();
  constexpr int kTimes = 3;  // in each round
  const auto once = [&] {
    members.join(0);  // the leader does when it wants a new assignment
    return members.settle();
  };
  const storage::Spread seconds = storage::spread_of_rounds(kTimes * bench.sizes.rounds, once);
  bench.report.add({.measure = "rebalance",
                    .at = "500 members, 1000 parts.",
                    .unit = "s from the last join",
                    .figure = seconds,
                    .goal = Row::Goal::kAtMost,
                    .bound = 2,
                    .costs = costs_between(before, broker.figures(),
                                           static_cast<double>(kTimes * bench.sizes.rounds) * kMembers, 0)});
}

void measure_commits(Bench& bench) {
  constexpr std::size_t kGroups = 1000;
  constexpr std::int32_t kPartitions = 10;
  constexpr double kASecond = 20'000;
  bench.workspace.clear();
  const ServerProcess broker(without_delay(bench.broker_command()));
  create_topic(broker.port(), "t", kPartitions);
  find_coordinator(broker.port(), "g0");
  std::vector<std::vector<PreparedRequest>> requests;
  for (std::size_t i = 0; i < kGroups; ++i) {
    Members alone(broker.port(), 1);
    alone.add(GroupMember("group-" + std::to_string(i), "t", kPartitions));
    alone.join(0);
    alone.settle();
    auto& own = requests.emplace_back();
    for (std::int32_t partition = 0; partition < kPartitions; ++partition)
      own.push_back(alone[0].commit(partition, 1, partition));
  }
  Commits commits(broker.port(), std::move(requests));
  commits.run(kASecond, 1);
  commits.take_latencies();
  const ProcessStatistics before = broker.figures();
  double answers = 0;
  double own_cpu_seconds = storage::cpu_seconds();
  std::vector<double> p50_ms;
  std::vector<double> log_to_live;
  const auto p99_ms = [&] {
    commits.run(kASecond, bench.sizes.stretch_seconds);
    std::vector<double> latencies = commits.take_latencies();
    answers += static_cast<double>(latencies.size());
    p50_ms.push_back(storage::quantile(latencies, 0.5) * kMillisecondsPerSecond);
    return storage::quantile(latencies, 0.99) * kMillisecondsPerSecond;
  };
  const storage::Spread latency = storage::spread_of_rounds(bench.sizes.rounds, p99_ms);
  Costs costs = costs_between(before, broker.figures(), answers, 0);
  own_cpu_seconds = storage::cpu_seconds() - own_cpu_seconds;
  costs.emplace_back("ms p50", storage::spread_of(p50_ms).median);
  costs.emplace_back("CPU us of the generator", own_cpu_seconds * 1e6 / answers);
  bench.report.add({.measure = "commits, 20000/s, sync",
                    .at = "1000 groups",
                    .unit = "ms p99",
                    .figure = latency,
                    .goal = Row::Goal::kAtMost,
                    .bound = 20,
                    .costs = std::move(costs)});
  const OffsetsTopicSize size = size_of_offsets_topic(broker.port());
  bench.report.add({.measure = "log of commits / alive",
                    .at = "1000 groups",
                    .unit = "times",
                    .figure = storage::spread_of({size.batch_bytes / size.live_bytes}),
                    .goal = Row::Goal::kAtMost,
                    .bound = 2,
                    .costs = {{"KiB of batches", size.batch_bytes / kKiB}, {"KiB alive", size.live_bytes / kKiB}}});
}

}  // namespace braid::bench
