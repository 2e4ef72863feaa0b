#include "tools/bench/workload/workload.h"

#include <fmt/core.h>

#include <utility>

namespace braid::bench {

std::string workload_options(const Workload& workload) {
  const ProduceShape& shape = workload.produce;
  std::string text = fmt::format(
      "--mode {} --record-bytes {} --batch-bytes {} --batches-per-request {} --compression {} --acks {} --connections "
      "{} --in-flight {}",
      kModeNames[static_cast<std::size_t>(workload.mode)], shape.batch.record_bytes, shape.batch.batch_bytes,
      shape.batches_per_request, codec_name(shape.batch.codec), shape.acks < 0 ? "all" : std::to_string(shape.acks),
      shape.connections, shape.in_flight);
  if (workload.mode != Mode::kProduce) text += fmt::format(" --consumers {}", workload.consume.connections);
  if (shape.records_per_second > 0) text += fmt::format(" --rate {}", shape.records_per_second);
  if (workload.durable) text += " --durable";
  return text;
}

Traffic::Traffic(Admin& admin, Topic topic, Offsets offsets, Progress progress)
    : admin_(&admin), topic_(std::move(topic)), ledger_(std::move(offsets)), progress_(std::move(progress)) {}

Outcome<Traffic> Traffic::begin(Admin& admin, const Topic& topic, const Deadline& deadline, Progress progress) {
  TRY(Offsets offsets, admin.offsets(topic, Admin::Position::kLatest, deadline));
  return Traffic(admin, topic, std::move(offsets), std::move(progress));
}

Outcome<> Traffic::follow_leaders(bool may_retry, const Deadline& deadline,
                                  const std::function<Outcome<>(Load&)>& session) {
  return retry_in_cluster(may_retry && admin_->is_cluster(), reconnects_, [&](Load& load) -> Outcome<> {
    TRY_DO(admin_->refresh_cluster_leaders({&topic_, 1}, deadline));
    return session(load);
  });
}

Outcome<Transfer> Traffic::produce(const ProduceShape& shape, const Quota& quota, const Deadline& deadline) {
  Producers producers(topic_, shape, ledger_);
  const auto done = [&] {
    if (progress_) progress_("produced", producers.transfer());
    return producers.finished();
  };
  bool started = false;
  const auto session = [&](Load& load) -> Outcome<> {
    TRY_DO(producers.connect(load, deadline));
    if (!std::exchange(started, true)) producers.start(quota);
    return load.run_until(done, deadline);
  };
  TRY_DO(follow_leaders(shape.acks != 0, deadline, session));
  return producers.transfer();
}

Outcome<Transfer> Traffic::consume(const ConsumeShape& shape, const Deadline& deadline) {
  Consumers consumers(topic_, shape, ledger_);
  const auto done = [&] {
    if (progress_) progress_("consumed", consumers.transfer());
    return consumers.caught_up();
  };
  const auto session = [&](Load& load) -> Outcome<> {
    TRY_DO(consumers.connect(load, ledger_.bytes(), deadline));
    return load.run_until(done, deadline);
  };
  if (const Outcome<> read = follow_leaders(true, deadline, session); read.has_error())
    return Failure{fmt::format("{} ({} records were written, {} read)", read.error().message, ledger_.records(),
                               consumers.transfer().records)};
  TRY_DO(consumers.verify());
  return consumers.transfer();
}

Outcome<WorkloadResult> Traffic::tail(const Workload& workload, const Quota& quota, const Deadline& deadline) {
  EndToEnd end_to_end;
  EndToEnd* const timing = workload.mode == Mode::kLatency ? &end_to_end : nullptr;
  Producers producers(topic_, workload.produce, ledger_, timing);
  Consumers consumers(topic_, workload.consume, ledger_, timing);
  const auto done = [&] {
    if (progress_) progress_("consumed", consumers.transfer());
    return producers.finished() && consumers.caught_up();
  };
  bool started = false;
  const auto session = [&](Load& load) -> Outcome<> {
    TRY_DO(producers.connect(load, deadline));
    TRY_DO(consumers.connect(load, started ? 0 : quota.bytes, deadline));
    if (!started) {
      // The first fetch lists every partition to open its session, which is not part of the steady state.
      TRY_DO(load.run_until([&] { return consumers.transfer().requests >= consumers.connection_count(); }, deadline));
      consumers.reset_transfer();
      producers.start(quota);
      started = true;
    }
    return load.run_until(done, deadline);
  };
  TRY_DO(follow_leaders(workload.produce.acks != 0, deadline, session));
  if (ledger_.unacknowledged() == 0) {
    TRY_DO(consumers.verify());
  } else if (workload.consume.verify) {
    TRY_DO(consume(workload.consume, deadline));  // only now is it known which batches were acknowledged
  }
  WorkloadResult result{.produced = producers.transfer(), .consumed = consumers.transfer(), .reconnects = reconnects_};
  if (timing != nullptr) result.end_to_end = end_to_end.latencies();
  return result;
}

Outcome<WorkloadResult> Traffic::run(const Workload& workload, const Quota& quota, const Deadline& deadline) {
  if (workload.mode == Mode::kTail || workload.mode == Mode::kLatency) return tail(workload, quota, deadline);
  TRY(Transfer produced, produce(workload.produce, quota, deadline));
  if (workload.mode == Mode::kConsume || workload.consume.verify) {
    TRY(Transfer consumed, consume(workload.consume, deadline));
    if (workload.mode == Mode::kConsume)
      return WorkloadResult{.consumed = std::move(consumed), .reconnects = reconnects_};
  }
  return WorkloadResult{.produced = std::move(produced), .reconnects = reconnects_};
}

}  // namespace braid::bench
