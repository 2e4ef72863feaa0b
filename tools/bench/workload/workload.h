#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/client/admin.h"
#include "tools/bench/client/consumers.h"
#include "tools/bench/client/producers.h"

namespace braid::bench {

enum class Mode {
  kProduce,  // write
  kConsume,  // write without measuring, then read
  kTail,     // consumers follow the producers
  kLatency,  // the same at a fixed rate, with the time from producer to consumer
};
/// Indexed by Mode.
inline constexpr std::array<std::string_view, 4> kModeNames = {"produce", "consume", "tail", "latency"};

struct Workload {
  Mode mode = Mode::kProduce;
  ProduceShape produce = {};
  ConsumeShape consume = {};
  bool durable = false;  // the topic must fsync each write before acknowledging it
};

/// Single records at a modest fixed rate.
inline constexpr Workload kLatencyWorkload{
    .mode = Mode::kLatency,
    .produce = {.batch = {.batch_bytes = 1}, .batches_per_request = 1, .connections = 1, .records_per_second = 2000}};

/// The command-line options that select this workload.
std::string workload_options(const Workload& workload);

/// The measured parts of a run.
struct WorkloadResult {
  std::optional<Transfer> produced = {};
  std::optional<Transfer> consumed = {};
  std::optional<Latencies> end_to_end = {};
  std::vector<Transfer> rereads = {};  // the reads after `consumed`
  std::uint64_t reconnects = 0;        // after a leader moved or a broker failed
};

/// One run of writes to a topic, and any number of reads of those records. Nothing else may write to the topic
/// meanwhile. In a cluster it follows leader changes, except with acks=0, where it could not tell what was lost.
class Traffic {
 public:
  /// Called frequently with the activity ("produced" or "consumed") and its totals so far.
  using Progress = std::function<void(std::string_view, const Transfer&)>;

  /// Begins at the current end of the topic. `admin` must outlive the result.
  static Outcome<Traffic> begin(Admin& admin, const Topic& topic, const Deadline& deadline, Progress progress = {});

  Outcome<Transfer> produce(const ProduceShape& shape, const Quota& quota, const Deadline& deadline);
  /// Reads and verifies everything that was produced.
  Outcome<Transfer> consume(const ConsumeShape& shape, const Deadline& deadline);
  /// Runs a whole workload, including its verification.
  Outcome<WorkloadResult> run(const Workload& workload, const Quota& quota, const Deadline& deadline);

  const Topic& topic() const { return topic_; }
  Ledger& ledger() { return ledger_; }
  std::uint64_t reconnects() const { return reconnects_; }

 private:
  Traffic(Admin& admin, Topic topic, Offsets offsets, Progress progress);
  /// Calls `session` with a new Load and the current leaders until it succeeds or fails for good.
  Outcome<> follow_leaders(bool may_retry, const Deadline& deadline, const std::function<Outcome<>(Load&)>& session);
  Outcome<WorkloadResult> tail(const Workload& workload, const Quota& quota, const Deadline& deadline);

  Admin* admin_;
  Topic topic_;
  Ledger ledger_;
  Progress progress_;
  std::uint64_t reconnects_ = 0;
};

}  // namespace braid::bench
