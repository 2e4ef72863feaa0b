#include <algorithm>
#include <string>
#include <vector>

#include "broker/bench/client/producers.h"
#include "compat-tests/bench/checked.h"
#include "compat-tests/bench/measures.h"

namespace braid::bench {
namespace {

using storage::Row;
using storage::Spread;

constexpr double kDurableShareOfFloor = 0.85;

/// The unit of a row.
using Rate = double (Transfer::*)() const;

/// One server under the load, measured stretch by stretch.
class Side {
 public:
  Side(const ServerProcess& server, const Topic& topic, const ProduceShape& shape)
      : server_(server),
        topic_(served_by(topic, server.port())),
        ledger_(zero_offsets(topic)),
        producers_(topic_, shape, ledger_) {
    must(producers_.connect(load_, patience()));
  }

  void warm_up(std::uint64_t batches) {
    produce(batches);
    before_ = server_.figures();
  }
  void measure(std::uint64_t batches, Rate unit) {
    const Transfer& transfer = produce(batches);
    rates_.push_back((transfer.*unit)());
    p50_ms_.push_back(transfer.latencies.percentile_ms(50));
    p99_ms_.push_back(transfer.latencies.percentile_ms(99));
    requests_ += static_cast<double>(transfer.requests);
    bytes_ += static_cast<double>(transfer.bytes);
  }

  Spread rate() const { return storage::spread_of(rates_); }
  Costs costs() const {
    Costs costs = costs_between(before_, server_.figures(), requests_, bytes_);
    costs.emplace_back("ms p50", storage::spread_of(p50_ms_).median);
    costs.emplace_back("ms p99", storage::spread_of(p99_ms_).median);
    return costs;
  }

 private:
  const Transfer& produce(std::uint64_t batches) {
    producers_.start({.bytes = 0, .batches_min = batches});
    must(load_.run_until([this] { return producers_.finished(); }, patience()));
    return producers_.transfer();
  }

  const ServerProcess& server_;
  const Topic topic_;
  Ledger ledger_;
  Producers producers_;
  Load load_;
  std::vector<double> rates_;
  std::vector<double> p50_ms_;
  std::vector<double> p99_ms_;
  ProcessStatistics before_;
  double requests_ = 0;
  double bytes_ = 0;
};

/// Floor, broker, broker, floor: what drifts meanwhile meets both.
Row compare(const Bench& bench, const ServerProcess& floor, std::int32_t partitions, const ProduceShape& shape,
            std::uint64_t batches, Rate unit) {
  bench.workspace.clear();
  const ServerProcess broker(bench.broker_command());
  const Topic topic =
      create_topic(broker.port(), "t", partitions, {{"flush.mode", shape.acks == 1 ? "async" : "sync"}});
  Side floor_side(floor, topic, shape);
  Side broker_side(broker, topic, shape);
  floor_side.warm_up(batches / 2);
  broker_side.warm_up(batches / 2);
  for (int round = 0; round < bench.sizes.rounds; ++round)
    for (Side* side : {&floor_side, &broker_side, &broker_side, &floor_side}) side->measure(batches, unit);

  Row row;
  row.at = "P = " + std::to_string(partitions);
  row.figure = broker_side.rate();
  row.floor = floor_side.rate();
  row.costs = broker_side.costs();
  row.costs.emplace_back("floor's CPU us a request", floor_side.costs().front().second);
  return row;
}

/// The slowest of these beside the fastest.
void add_flatness(Bench& bench, const std::string& measure, const std::string& unit, const std::vector<Row>& rows) {
  const auto by_rate = [](const Row& a, const Row& b) { return a.figure.median < b.figure.median; };
  const auto [slowest, fastest] = std::ranges::minmax_element(rows, by_rate);
  bench.report.add({.measure = measure,
                    .at = "slowest beside fastest P",
                    .unit = unit,
                    .figure = slowest->figure,
                    .floor = fastest->figure,
                    .goal = Row::Goal::kAtLeast,
                    .bound = 0.8});
}

}  // namespace

void measure_durable(Bench& bench) {
  const ServerProcess floor({bench.floor, bench.workspace.path()});
  const ProduceShape shape{.batch = {.batch_bytes = 1024}, .batches_per_request = 1, .connections = 64, .in_flight = 1};
  std::vector<Row> rows;
  for (const std::int32_t partitions : {1, 16, 128, 1024}) {
    Row row = compare(bench, floor, partitions, shape, bench.sizes.durable_answers, &Transfer::records_per_second);
    row.measure = "durable, 1 KiB, 64 clients";
    row.unit = "acks/s";
    row.goal = Row::Goal::kAtLeast;
    row.bound = kDurableShareOfFloor;
    bench.report.add(row);
    rows.push_back(std::move(row));
  }
  add_flatness(bench, "durable, 1 KiB, 64 clients", "acks/s", rows);
  const auto slowest =
      std::ranges::min_element(rows, [](const Row& a, const Row& b) { return a.figure.median < b.figure.median; });
  bench.report.add({.measure = "durable, 1 KiB, 64 clients",
                    .at = "slowest P",
                    .unit = "acks/s",
                    .figure = slowest->figure,
                    .goal = Row::Goal::kAtLeast,
                    .bound = 40'000});
}

void measure_durable_batches(Bench& bench) {
  const ServerProcess floor({bench.floor, bench.workspace.path()});
  const ProduceShape shape;
  Row row = compare(bench, floor, 128, shape, bench.sizes.produced_bytes / shape.batch.batch_bytes,
                    &Transfer::mib_per_second);
  row.measure = "durable, 16 KiB batches, 4 clients";
  row.unit = "MiB/s";
  row.goal = Row::Goal::kAtLeast;
  row.bound = kDurableShareOfFloor;
  bench.report.add(row);
}

void measure_unsynced(Bench& bench) {
  const ServerProcess floor({bench.floor, bench.workspace.path()});
  std::vector<Row> flat;
  double resident_mib = 0;
  struct Case {
    std::int32_t partitions;
    std::size_t batches_a_request;
    std::size_t in_flight;
  };
  for (const Case& each : {Case{1, 1, 5}, Case{1, 1, 64}, Case{16, 16, 4}, Case{128, 16, 4}, Case{1024, 16, 4}}) {
    const ProduceShape shape{
        .batches_per_request = each.batches_a_request, .acks = 1, .connections = 1, .in_flight = each.in_flight};
    Row row = compare(bench, floor, each.partitions, shape, bench.sizes.produced_bytes / shape.batch.batch_bytes,
                      &Transfer::mib_per_second);
    row.measure = "acks=1, async, 16 KiB batches";
    row.at += ", " + std::to_string(each.in_flight) + " x " + std::to_string(each.batches_a_request) + " in flight";
    row.unit = "MiB/s";
    row.goal = Row::Goal::kAtLeast;
    row.bound = 0.7;
    bench.report.add(row);
    for (const auto& [name, value] : row.costs)
      if (name == "MiB RSS at most") resident_mib = std::max(resident_mib, value);
    if (each.in_flight != 5) flat.push_back(std::move(row));
  }
  add_flatness(bench, "acks=1, async, 16 KiB batches", "MiB/s", flat);
  bench.report.add({.measure = "memory under this load",
                    .at = "greatest of these",
                    .unit = "MiB RSS",
                    .figure = {resident_mib, resident_mib, resident_mib},
                    .goal = Row::Goal::kAtMost,
                    .bound = 150});
}

}  // namespace braid::bench
