// Records with due times on the load generator of `braid bench`, for ./dev bench schedule. The schedule topic is
// `later`, and its target is `due`. The result is printed as JSON.
//
// usage: bench_schedule fill PORT PARTITIONS RECORDS VALUE_BYTES FIRST_DUE_MS SPREAD_MS
//          writes records as fast as possible. Each is due at a random time in the SPREAD_MS from FIRST_DUE_MS on
//        bench_schedule lateness PORT PARTITIONS RECORDS VALUE_BYTES RECORDS_PER_SECOND SPREAD_MS
//          writes records at a fixed rate, and measures how long after its due time a consumer has each of them

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/client/fetched_records.h"
#include "broker/client/produce_messages.h"
#include "protocol/records/record_batch_builder.h"
#include "storage/env/split_mix.h"
#include "tools/bench/workload/workload.h"

namespace braid::bench {
namespace {

constexpr double kScheduleSecondsMax = 600;
constexpr std::int64_t kFillBatchRecords = 2000;
constexpr std::int64_t kDelayMsMin = 100;  // so that a paced record has to wait

struct Plan {
  std::int64_t records = 0;
  std::int64_t value_bytes = 0;
  std::int64_t spread_ms = 0;
  std::int64_t first_due_ms = 0;        // without a rate
  std::int64_t records_per_second = 0;  // 0: as fast as possible
  double begin = 0;
  std::int64_t sent = 0;
  std::int64_t in_flight = 0;  // requests

  bool is_written() const { return sent == records && in_flight == 0; }
};

/// Writes one batch per request to the partitions of one leader in turn. With a rate, a batch has a millisecond's
/// worth.
class ScheduleWriter final : public Dialogue {
 public:
  ScheduleWriter(Plan& plan, const Topic& topic, const Leader& leader)
      : plan_(plan), topic_(topic), leader_(leader), value_(static_cast<std::size_t>(plan.value_bytes)) {}

  double due() const override {
    if (plan_.sent == plan_.records) return kNever;
    if (plan_.records_per_second == 0) return 0;
    return plan_.begin + static_cast<double>(plan_.sent) / static_cast<double>(plan_.records_per_second);
  }

  PreparedRequest next() override {
    const bool is_paced = plan_.records_per_second > 0;
    const std::int64_t count =
        std::min(plan_.records - plan_.sent,
                 is_paced ? std::max<std::int64_t>(1, plan_.records_per_second / 1000) : kFillBatchRecords);
    const std::int64_t now_ms = wall_time_ms();
    builder_.start({});
    for (std::int64_t i = 0; i < count; ++i) {
      const auto offset_ms = static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(plan_.spread_ms)));
      const std::string due_ms = std::to_string((is_paced ? now_ms + kDelayMsMin : plan_.first_due_ms) + offset_ms);
      const protocol::RecordHeader header{protocol::as_bytes(std::string_view("deliver-at")),
                                          protocol::as_bytes(due_ms)};
      builder_.add({.timestamp = now_ms, .value = ByteView(value_), .headers = {&header, 1}});
    }
    protocol::check(builder_.finish(compressor_, batches_.emplace_back(), kResponseBytesMax).has_value(),
                    "a batch is small");
    plan_.sent += count;
    ++plan_.in_flight;
    const client::PartitionBatch batch{leader_.partitions[requests_++ % leader_.partitions.size()],
                                       ByteView(batches_.back())};
    return client::prepare_produce({topic_.name, {&batch, 1}}, topic_.produce_version, kClientId);
  }

  Outcome<> complete(ByteView frame) override {
    batches_.pop_front();
    --plan_.in_flight;
    TRY(const auto results, client::decode_produce(frame, topic_.produce_version, arena_));
    for (const client::ProduceResult& result : results)
      TRY_DO(require_no_error("produce", result.error_code, result.error_message));
    return {};
  }

 private:
  Plan& plan_;
  const Topic& topic_;
  const Leader& leader_;
  const protocol::Bytes value_;
  storage::SplitMix random_{0};
  std::size_t requests_ = 0;
  std::deque<protocol::Bytes> batches_;  // the requests in flight borrow them
  protocol::RecordBatchBuilder builder_;
  protocol::Compressor compressor_;
  protocol::Arena arena_;
};

/// Follows all partitions of the target on a single broker.
class LatenessReader final : public Dialogue {
 public:
  LatenessReader(const Topic& topic, const Offsets& ends) : topic_(topic) {
    for (const std::int64_t end : ends) positions_.push_back({static_cast<std::int32_t>(positions_.size()), end});
  }

  const Latencies& lateness() const { return lateness_; }

  PreparedRequest next() override {
    return client::prepare_fetch({topic_.name, positions_, kFetchWaitMs}, topic_.fetch_version, kClientId);
  }

  Outcome<> complete(ByteView frame) override {
    const std::int64_t now_ms = wall_time_ms();
    const auto take = [&](const protocol::Record& record) {
      protocol::RecordHeaders headers = record.headers;
      const ByteView text = headers.next().value_or(protocol::RecordHeader{}).value.value_or(ByteView());
      const auto* const digits = reinterpret_cast<const char*>(text.data());
      std::int64_t due_ms = std::numeric_limits<std::int64_t>::max();
      std::from_chars(digits, digits + text.size(), due_ms);
      const double seconds = static_cast<double>(now_ms - due_ms) / kMillisecondsPerSecond;
      if (seconds >= 0) lateness_.add(seconds);
      return seconds >= 0;
    };
    TRY(const auto partitions, client::decode_fetch(frame, topic_.fetch_version, arena_));
    for (const client::FetchedPartition& fetched : partitions) {
      TRY_DO(require_no_error("fetch", fetched.error_code));
      std::int64_t& position = positions_.at(static_cast<std::size_t>(fetched.index)).offset;
      TRY(const bool were_due, records_.read(fetched, position, std::numeric_limits<std::int64_t>::max(), take));
      if (!were_due) return Failure{"verification failed: a record arrived early, or without its header"};
    }
    return {};
  }

 private:
  const Topic& topic_;
  std::vector<client::FetchPosition> positions_;
  Latencies lateness_;
  client::FetchedRecords records_;
  protocol::Arena arena_;
};

Outcome<std::string> measure_schedule(const Address& address, std::int32_t partitions, Plan plan) {
  const Deadline deadline(kScheduleSecondsMax);
  Admin admin;
  TRY_DO(admin.connect(address, deadline));
  TRY(const Topic source, admin.await_topic({"later", partitions}, deadline));
  TRY(const Topic target, admin.await_topic({"due", partitions}, deadline));
  TRY(const Offsets ends, admin.offsets(target, Admin::Position::kLatest, deadline));
  std::deque<ScheduleWriter> writers;
  LatenessReader reader(target, ends);
  Load load;
  const bool reads = plan.records_per_second > 0;
  for (const Leader& leader : source.leaders)
    TRY_DO(load.connect(leader.address, writers.emplace_back(plan, source, leader), {.in_flight_max = reads ? 64U : 8U},
                        deadline));
  if (reads) {
    TRY_DO(load.connect(address, reader, {}, deadline));
  }
  plan.begin = seconds_now();
  const Latencies& lateness = reader.lateness();
  TRY_DO(load.run_until(
      [&] { return plan.is_written() && (!reads || std::cmp_greater_equal(lateness.count(), plan.records)); },
      deadline));
  return fmt::format(R"({{"seconds": {}, "p50": {}, "p99": {}, "max": {}}})", seconds_now() - plan.begin,
                     lateness.percentile_ms(50), lateness.percentile_ms(99), lateness.percentile_ms(100));
}

int run_schedule(int count, char** words) {
  std::vector<std::int64_t> numbers;
  for (int i = 2; i < count; ++i) numbers.push_back(std::strtoll(words[i], nullptr, 10));
  const std::string_view mode = numbers.size() == 6 && std::ranges::min(numbers) > 0 ? words[1] : "";
  if (mode != "fill" && mode != "lateness") {
    std::fputs(
        "usage: bench_schedule fill PORT PARTITIONS RECORDS VALUE_BYTES FIRST_DUE_MS SPREAD_MS\n"
        "       bench_schedule lateness PORT PARTITIONS RECORDS VALUE_BYTES RECORDS_PER_SECOND SPREAD_MS\n",
        stderr);
    return 2;
  }
  Address address;
  address.host = "127.0.0.1";
  address.port = static_cast<std::uint16_t>(numbers[0]);
  Plan plan{.records = numbers[2], .value_bytes = numbers[3], .spread_ms = numbers[5]};
  (mode == "fill" ? plan.first_due_ms : plan.records_per_second) = numbers[4];
  const Outcome<std::string> result = measure_schedule(address, static_cast<std::int32_t>(numbers[1]), plan);
  if (result.has_error()) {
    std::fprintf(stderr, "bench_schedule: %s\n", result.error().message.c_str());
    return 1;
  }
  std::puts(result->c_str());
  return 0;
}

}  // namespace
}  // namespace braid::bench

int main(int count, char** words) { return braid::bench::run_schedule(count, words); }
