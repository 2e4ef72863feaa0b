#include "tools/bench/sample/sample_replay.h"

#include <algorithm>
#include <deque>

#include "broker/client/produce_messages.h"

namespace braid::bench {
namespace {

/// What the connections of a replay share.
struct ReplayRun {
  ReplaySchedule schedule;
  std::span<Traffic> topics;
  std::uint64_t batches_left = 0;
  std::uint64_t sent = 0;
  double begin = 0;
  double end = 0;
  Transfer transfer = {};
  protocol::Arena arena = {};
};

class ReplayProducer final : public Dialogue {
 public:
  explicit ReplayProducer(ReplayRun& run) : run_(run) {}

  double due() const override { return run_.batches_left > 0 ? 0 : kNever; }

  PreparedRequest next() override {
    const double now = seconds_now();
    const ReplaySchedule::Entry entry = run_.schedule.next();
    pending_.push_back({entry, now});
    ++run_.sent;
    run_.batches_left = now < run_.end ? run_.batches_left - 1 : 0;
    const Topic& topic = run_.topics[entry.topic].topic();
    const client::PartitionBatch batch{entry.partition, ByteView(entry.batch->bytes)};
    return client::prepare_produce({.topic = topic.name, .batches = {&batch, 1}}, topic.produce_version, kClientId);
  }

  Outcome<> complete(ByteView frame) override {
    const double now = seconds_now();
    const auto [entry, sent_at] = pending_.front();
    pending_.pop_front();
    Traffic& traffic = run_.topics[entry.topic];
    TRY(const auto results, client::decode_produce(frame, traffic.topic().produce_version, run_.arena));
    if (results.size() != 1) return Failure{"a Produce response is not for one partition"};
    // Without the broker's message, which might quote a record.
    TRY_DO(require_no_error("produce", results.front().error_code));
    traffic.ledger().add(entry.partition, results.front().base_offset, entry.batch->fingerprint);
    Transfer& total = run_.transfer;
    total.seconds = now - run_.begin;
    total.latencies.add(now - sent_at);
    ++total.requests;
    total.records += entry.batch->fingerprint.records;
    total.bytes += entry.batch->fingerprint.size_bytes;
    return {};
  }

 private:
  struct Pending {
    ReplaySchedule::Entry entry;
    double sent_at;
  };

  ReplayRun& run_;
  std::deque<Pending> pending_;
};

}  // namespace

ReplaySchedule::ReplaySchedule(const TrafficSample& sample, Mix mix) : shares_(sample.shares(mix)) {
  protocol::check(!shares_.empty(), "a sample has a batch");
  double total = 0;
  for (const PartitionShare& share : shares_) batches_up_to_.push_back(total += share.batches);
}

ReplaySchedule::Entry ReplaySchedule::next() {
  constexpr std::uint64_t kSteps = std::uint64_t{1} << 48;
  const double point = ratio(random_.below(kSteps), kSteps) * batches_up_to_.back();
  const auto index = std::ranges::lower_bound(batches_up_to_, point) - batches_up_to_.begin();
  const PartitionShare& share = shares_[static_cast<std::size_t>(index)];
  return {share.topic, share.partition, &share.examples[random_.below(share.examples.size())]};
}

Outcome<Transfer> replay_sample(const TrafficSample& sample, const ReplayShape& shape, std::span<Traffic> topics,
                                const Deadline& deadline) {
  constexpr std::size_t kReplayConnections = 64;
  ReplayRun run{.schedule = ReplaySchedule(sample, shape.mix), .topics = topics, .batches_left = shape.batches};
  std::deque<ReplayProducer> producers;
  Load load;
  const Address& broker = topics.front().topic().leaders.front().address;
  while (producers.size() < kReplayConnections) {
    TRY_DO(load.connect(broker, producers.emplace_back(run), {.in_flight_max = shape.in_flight}, deadline));
  }
  run.begin = seconds_now();
  run.end = run.begin + shape.seconds;
  TRY_DO(load.run_until([&] { return run.batches_left == 0 && run.transfer.requests == run.sent; }, deadline));
  return run.transfer;
}

}  // namespace braid::bench
