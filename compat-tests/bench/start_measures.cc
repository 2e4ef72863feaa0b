#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "broker/bench/client/consumers.h"
#include "compat-tests/bench/checked.h"
#include "compat-tests/bench/measures.h"

namespace braid::bench {
namespace {

using storage::Row;

constexpr std::int32_t kManyPartitions = 10'000;

void produce_one(const Topic& topic) {
  Ledger ledger(zero_offsets(topic));
  Producers producer(topic, {.batch = {.record_bytes = 100, .batch_bytes = 100}, .connections = 1}, ledger);
  Load load;
  must(producer.connect(load, patience()));
  producer.start({.bytes = 0});
  must(load.run_until([&] { return producer.finished(); }, patience()));
}

/// Milliseconds from the start of the process to the first durable record in a topic that is there.
double start_and_produce(const Bench& bench, const Topic& topic, std::optional<ServerProcess>& broker) {
  const double begin = seconds_now();
  broker.emplace(bench.broker_command());
  produce_one(served_by(topic, broker->port()));
  return (seconds_now() - begin) * kMillisecondsPerSecond;
}

void add_single(Bench& bench, const std::string& measure, const std::string& at, const std::string& unit, double value,
                double bound) {
  bench.report.add({.measure = measure,
                    .at = at,
                    .unit = unit,
                    .figure = {value, value, value},
                    .goal = Row::Goal::kAtMost,
                    .bound = bound});
}

void measure_idle_consumers(Bench& bench, const ServerProcess& broker, const Topic& topic) {
  constexpr std::uint64_t kConsumers = 100;
  const Ledger nothing(zero_offsets(topic));
  std::deque<Consumers> consumers;
  Load load;
  for (std::uint64_t i = 0; i < kConsumers; ++i)
    must(consumers.emplace_back(topic, ConsumeShape{}, nothing).connect(load, 0, patience()));
  const auto fetches = [&] {
    std::uint64_t sum = 0;
    for (const Consumers& consumer : consumers) sum += consumer.transfer().requests;
    return sum;
  };
  must(load.run_until([&] { return fetches() >= 4 * kConsumers; }, patience()));
  const ProcessStatistics before = broker.figures();
  const std::uint64_t answers = fetches();
  const double begin = seconds_now();
  must(load.run_until([&] { return seconds_now() - begin >= bench.sizes.stretch_seconds; }, patience()));
  const ProcessStatistics after = broker.figures();
  const double seconds = seconds_now() - begin;
  const double percent = 100 * (after.cpu_seconds - before.cpu_seconds) / seconds;
  bench.report.add({.measure = "100 long polls of all, idle",
                    .at = "P = 10000",
                    .unit = "% of a core",
                    .figure = {percent, percent, percent},
                    .goal = Row::Goal::kAtMost,
                    .bound = 0.5,
                    .costs = costs_between(before, after, static_cast<double>(fetches() - answers), 0)});
}

}  // namespace

void measure_start(Bench& bench) {
  ProcessStatistics figures;
  const auto start = [&] {
    bench.workspace.clear();
    const double begin = seconds_now();
    const ServerProcess broker(bench.broker_command());
    produce_one(create_topic(broker.port(), "t", 1));
    const double took = (seconds_now() - begin) * kMillisecondsPerSecond;
    figures = broker.figures();
    return took;
  };
  bench.report.add({.measure = "start to first durable record",
                    .at = "new directory",
                    .unit = "ms",
                    .figure = storage::spread_of_rounds(2 * bench.sizes.rounds + 1, start),
                    .goal = Row::Goal::kAtMost,
                    .bound = 50,
                    .costs = {{"CPU ms", figures.cpu_seconds * kMillisecondsPerSecond}}});
  bench.report.add({.measure = "memory when empty",
                    .at = "after the first record",
                    .unit = "MiB RSS",
                    .figure = storage::spread_of({static_cast<double>(figures.resident_bytes) / kMiB}),
                    .goal = Row::Goal::kAtMost,
                    .bound = 16,
                    .costs = {{"files", static_cast<double>(figures.descriptors)}}});
}

void measure_partitions(Bench& bench) {
  bench.workspace.clear();
  std::optional<ServerProcess> broker(std::in_place, bench.broker_command());
  create_topic(broker->port(), "t", 1);
  Admin admin;
  must(admin.connect({.port = broker->port()}, patience()));
  int topics = 0;
  const auto create = [&] {
    const double begin = seconds_now();
    must(admin.request_topic({"t" + std::to_string(++topics), 1024}, patience()));
    return (seconds_now() - begin) * kMillisecondsPerSecond;
  };
  bench.report.add({.measure = "create a topic",
                    .at = "of 1024 partitions",
                    .unit = "ms",
                    .figure = storage::spread_of_rounds(bench.sizes.rounds, create),
                    .goal = Row::Goal::kAtMost,
                    .bound = 200});
  const std::uint64_t resident_bytes = broker->figures().resident_bytes;
  const NewTopic wanted{"many", kManyPartitions};
  must(admin.request_topic(wanted, patience()));
  const ProcessStatistics figures = broker->figures();
  add_single(bench, "memory of an idle partition", "of 10000", "bytes",
             static_cast<double>(figures.resident_bytes - resident_bytes) / kManyPartitions, 512);
  const Topic many = must(admin.await_topic(wanted, patience()));
  measure_idle_consumers(bench, *broker, many);

  const auto restart = [&](void (ServerProcess::*end)()) {
    return storage::spread_of_rounds(bench.sizes.rounds, [&] {
      ((*broker).*end)();
      return start_and_produce(bench, many, broker);
    });
  };
  bench.report.add({.measure = "start to first durable record",
                    .at = "P = 10000, stopped before",
                    .unit = "ms",
                    .figure = restart(&ServerProcess::stop),
                    .goal = Row::Goal::kAtMost,
                    .bound = 100});
  bench.report.add({.measure = "start to first durable record",
                    .at = "P = 10000, killed before",
                    .unit = "ms",
                    .figure = restart(&ServerProcess::kill),
                    .goal = Row::Goal::kAtMost,
                    .bound = 1000});
}

}  // namespace braid::bench
