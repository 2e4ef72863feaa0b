#include "tools/bench/compare/disk_usage.h"

#include "broker/config/config_key.h"

namespace braid::bench {

std::uint64_t sum_over_files(const Trial& trial, const std::function<std::uint64_t(const FileUsage&)>& bytes_of) {
  std::uint64_t sum = 0;
  for (const FileUsage& file : list_files(trial.broker.data_directory())) sum += bytes_of(file);
  return sum;
}

Outcome<std::uint64_t> queue_bytes(const Trial& trial) {
  if (!has_commit_log(trial.broker.column())) return std::uint64_t{0};
  return trial.broker.metric(R"(braid_consumequeue_bytes{layout="commitlog"})", trial.deadline);
}

bool has_automatic_queues(const Trial& trial) {
  constexpr const char* kKey = "consumequeue.format";
  if (!has_commit_log(trial.broker.column())) return false;
  for (const Settings* given : {&trial.options.topic_configs, &trial.options.overrides})
    if (const auto found = given->find(kKey); found != given->end()) return found->second == "auto";
  return broker::find_config_key(kKey)->default_value == "auto";
}

std::uint64_t segment_index_bytes(const Trial& trial, const std::string& name) {
  return sum_over_files(trial, [&](const FileUsage& file) {
    const bool is_index = file.path.ends_with(".index") || file.path.ends_with(".timeindex");
    return is_index && file.path.find(name) != std::string::npos ? file.size_bytes : 0;
  });
}

std::uint64_t bytes_outside_segments(const Trial& trial) {
  return sum_over_files(trial,
                        [](const FileUsage& file) { return file.path.ends_with(".log") ? 0 : file.allocated_bytes; });
}

Outcome<> expire_records(Trial& trial, std::span<const Topic> topics) {
  Admin& admin = trial.broker.admin();
  for (const Topic& topic : topics) {
    TRY_DO(admin.set_configs(topic, {{"retention.ms", "1"}}, trial.deadline));
  }
  for (const Topic& topic : topics) {
    TRY(const Offsets ends, admin.offsets(topic, Admin::Position::kLatest, trial.deadline));
    const auto is_empty = [&] -> Outcome<bool> {
      TRY(const Offsets starts, admin.offsets(topic, Admin::Position::kEarliest, trial.deadline));
      return starts == ends;
    };
    TRY_DO(trial.deadline.poll("records to expire", is_empty));
  }
  return {};
}

Outcome<std::uint64_t> stable_disk_usage(Trial& trial) {
  constexpr double kStableSeconds = 2.5;                 // five retention checks
  constexpr std::uint64_t kToleranceBytes = 256 * kKiB;  // checkpoints and metadata are written all the time
  std::uint64_t usage = 0;
  std::uint64_t reference = 0;
  double changed_at = seconds_now();
  const auto stable = [&] {
    usage = sum_over_files(trial, &FileUsage::allocated_bytes);
    if (usage > reference + kToleranceBytes || reference > usage + kToleranceBytes) {
      reference = usage;
      changed_at = seconds_now();
    }
    return seconds_now() - changed_at >= kStableSeconds;
  };
  TRY_DO(trial.deadline.poll("the cleaner to finish", stable));
  return usage;
}

Outcome<std::uint64_t> disk_usage_at_rest(Trial& trial) {
  if (!has_commit_log(trial.broker.column())) return sum_over_files(trial, &FileUsage::allocated_bytes);
  TRY(const int exit_code, trial.broker.process().stop(trial.deadline));
  if (exit_code != 0) return Failure{"the broker's shutdown ended with exit code " + std::to_string(exit_code)};
  const std::uint64_t usage = sum_over_files(trial, &FileUsage::allocated_bytes);
  TRY_DO(trial.broker.restart(trial.deadline));
  return usage;
}

}  // namespace braid::bench
