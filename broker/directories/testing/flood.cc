#include "broker/directories/testing/flood.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {

using namespace std::chrono_literals;

Flood::Flood(SimulatedSite& site) : site_(site) {
  const auto directories = site_.admin.describe_directories();
  const auto crowded =
      std::ranges::max_element(directories, {}, [](const auto& each) { return each.second.partitions.size(); });
  // The metadata directory is preferred, because commits and configuration changes need its space.
  for (int left = 20; left > 0 && targets_.empty(); --left) {
    path_ = site_.random.chance(1, 6) ? site_.paths.front() : site_.choose(site_.paths);
    if (!site_.quiet_partitions.empty() && site_.random.chance(2, 3)) path_ = crowded->first;
    for (const NamedPartition& partition : site_.admin.partitions())
      if (directories.at(path_).partitions.contains(partition)) targets_.insert(partition);
  }
  if (targets_.empty()) targets_ = site_.admin.partitions();
}

void Flood::fill(SiteLoad& load) {
  count_event("floods", path_);
  load.add_producer(SimulatedProducer::Kind::kBulk, targets_);
  const std::uint64_t refusals = site_.history.refusals();
  const auto patience =
      std::max<std::chrono::seconds>(7s, std::chrono::seconds(site_.scenario.volume_bytes / 7'000'000));
  if (!poll_until([&] { return site_.history.refusals() > refusals; }, patience)) return;
  count_event("floods that were refused", path_);
  if (path_ != site_.paths.front() || site_.random.chance(1, 3)) return;
  count_event("commit storms on a full disk");
  load.set_commit_storm(true);
  site_.pause(8000ms);
  load.set_commit_storm(false);
}

/// Checks records that are deleted before the next audit. Reading maps their files, which keeps those from being
/// reused, so not every deletion is preceded by this.
void Flood::read_targets() {
  for (const NamedPartition& partition : targets_) site_.consumer.read_all(partition);
}

void Flood::write_until(std::int64_t free_bytes) {
  constexpr std::uint64_t kBatchBytesMax = 200'000;
  const protocol::Instant deadline = virtual_now() + 2s;
  while (virtual_now() < deadline &&
         std::cmp_greater(site_.volumes.disk(path_).files->space()->available_bytes, free_bytes))
    if (!write_plain_batch(site_.broker, site_.history, site_.choose(targets_), site_.random.below(kBatchBytesMax)))
      return;
}

void Flood::stay_nearly_full() {
  constexpr int kRounds = 5;
  const auto free_bytes = static_cast<std::int64_t>(2 + site_.random.below(6)) << 20;
  const auto is_stalled = [this] { return site_.volumes.stalls().is_stalled(site_.volumes.disk(path_).identity); };
  count_event("volumes kept nearly full", path_);
  write_until(free_bytes);
  for (int round = 0; round < kRounds; ++round) {
    if (!delete_from(targets_, static_cast<std::int64_t>(1 + site_.random.below(70)))) return;
    pass_time(100ms);
    write_until(free_bytes);
    if (!poll_until(is_stalled, 1100ms)) continue;
    count_event("replacements of all records during a stall");
    if (!delete_from(site_.admin.partitions(), 100)) return;
    pass_time(100ms);
    write_until(free_bytes);
    poll_until(std::not_fn(is_stalled), 4s);
    read_targets();
  }
}

bool Flood::insist(std::string_view invariant, const std::string& detail, const std::function<bool()>& attempt) {
  // A request fails while its partition switches directories. Any longer failure needs a stall as its excuse.
  const bool has_worked = poll_until(attempt, site_.scenario.stalls_per_episode > 0 ? kRecoveryPatience : 3s);
  if (!has_worked) report_violation(invariant, detail);
  return has_worked;
}

bool Flood::delete_records(const NamedPartition& partition, std::int64_t percent) {
  count_event("deletions of records in a flood", fmt::format("{} % of {}", percent, partition.text()));
  return insist("records can be deleted on a full disk", partition.text(), [&] {
    const std::optional<PartitionOffsets> offsets = site_.consumer.offsets(partition);
    return offsets &&
           site_.admin.delete_records(partition, offsets->start + (offsets->end - offsets->start) * percent / 100);
  });
}

bool Flood::free_some() {
  const NamedPartition partition = site_.choose(targets_);
  const std::string& topic = partition.topic;
  const std::uint64_t choice = site_.random.below(10);
  if (choice == 0 && targets_.begin()->topic != targets_.rbegin()->topic) {
    count_event("deletions of topics in a flood", topic);
    std::erase_if(targets_, [&](const NamedPartition& each) { return each.topic == topic; });
    site_.admin.remove_topic(topic);
    return insist("a topic can be deleted on a full disk", topic, [this] { return site_.admin.apply(); });
  }
  if (choice < 2) {
    TopicPolicy policy = site_.history.policy(topic);
    if (policy.retention_ms > 0) {
      policy.retention_ms = std::min<std::int64_t>(policy.retention_ms - 1, 8000);
    } else {
      --policy.segment_ms;
    }
    count_event("configuration changes in a flood", topic);
    return insist("a topic can be altered on a full disk", topic, [&] { return site_.admin.alter(topic, policy); });
  }
  const auto percent = static_cast<std::int64_t>(1 + site_.random.below(100));
  return choice < 5 ? delete_records(partition, percent) : delete_from(targets_, percent);
}

bool Flood::delete_from(const std::set<NamedPartition>& partitions, std::int64_t percent) {
  return std::ranges::all_of(partitions, [&](const NamedPartition& each) { return delete_records(each, percent); });
}

void Flood::free_in_steps() {
  for (std::uint64_t left = 2 + site_.random.below(5); left > 0 && free_some(); --left) {
    site_.pause(3000ms);
    if (site_.random.chance(1, 3)) read_targets();
  }
}

void Flood::free_all() {
  if (!delete_from(site_.admin.partitions(), 100)) return;
  constexpr std::chrono::seconds kResumingPatience{30};
  std::set<NamedPartition> written = site_.admin.partitions();
  if (!site_.quiet_partitions.empty()) written.insert(site_.choose(site_.quiet_partitions));
  for (const NamedPartition& partition : written)
    if (!poll_until([&] { return write_plain_batch(site_.broker, site_.history, partition, 1000); }, kResumingPatience))
      return report_violation("writes resume after a deletion", partition.text());
  if (!poll_until([this] { return site_.groups.commit("group-0", 0); }, kResumingPatience))
    report_violation("commits resume after a deletion", "");
}

}  // namespace braid::broker
