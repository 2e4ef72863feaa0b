#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "broker/bench/client/consumers.h"
#include "compat-tests/bench/checked.h"
#include "compat-tests/bench/measures.h"

namespace braid::bench {
namespace {

/// Each consumer reads the whole ledger, while the producer (if there is one) adds to it. Returns their total.
Transfer read_round(const Topic& topic, const Ledger& ledger, int count, Producers* producer, const Quota& quota) {
  std::deque<Consumers> consumers;
  Load load;
  for (int i = 0; i < count; ++i)
    must(consumers.emplace_back(topic, ConsumeShape{.verify = false}, ledger).connect(load, quota.bytes, patience()));
  if (producer != nullptr) {
    must(producer->connect(load, patience()));
    producer->start(quota);
  }
  const double begin = seconds_now();
  const auto done = [&] {
    return (producer == nullptr || producer->finished()) && std::ranges::all_of(consumers, &Consumers::caught_up);
  };
  must(load.run_until(done, patience()));
  Transfer total{.seconds = seconds_now() - begin, .requests = producer != nullptr ? producer->transfer().requests : 0};
  for (const Consumers& consumer : consumers) {
    total.bytes += consumer.transfer().bytes;
    total.requests += consumer.transfer().requests;
  }
  return total;
}

/// Consumers that read what is there again and again; with a producer they follow it.
void measure(Bench& bench, int count, bool tail) {
  bench.workspace.clear();
  const ServerProcess broker(bench.broker_command());
  const Topic topic = create_topic(broker.port(), "t", 1, {{"flush.mode", "async"}});
  const Quota quota{.bytes = bench.sizes.read_bytes / static_cast<std::uint64_t>(tail ? count : 1)};
  Ledger ledger(zero_offsets(topic));
  const auto write_new_records = [&](int followers) {
    ledger = Ledger(Offsets{ledger.end_offset(0)});
    Producers producer(topic, {.acks = 1, .connections = 1, .in_flight = 64}, ledger);
    return read_round(topic, ledger, followers, &producer, quota);
  };
  if (!tail) write_new_records(0);

  std::vector<double> rates;
  const ProcessStatistics before = broker.figures();
  double bytes = 0;
  double answers = 0;
  for (int round = 0; round < bench.sizes.rounds; ++round) {
    const Transfer read = tail ? write_new_records(count) : read_round(topic, ledger, count, nullptr, quota);
    rates.push_back(read.mib_per_second());
    bytes += static_cast<double>(read.bytes);
    answers += static_cast<double>(read.requests);
  }
  bench.report.add({.measure = tail ? "read behind a producer" : "read what is in memory",
                    .at = std::to_string(count) + (count == 1 ? " consumer" : " consumers"),
                    .unit = "MiB/s",
                    .figure = storage::spread_of(rates),
                    .costs = costs_between(before, broker.figures(), answers, bytes)});
}

}  // namespace

void measure_reads(Bench& bench) {
  for (const bool tail : {false, true})
    for (const int count : {1, 5}) measure(bench, count, tail);
}

}  // namespace braid::bench
