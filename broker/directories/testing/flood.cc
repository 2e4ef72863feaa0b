#include "broker/directories/testing/flood.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {

using namespace std::chrono_literals;

Flood::Flood(SimulatedSite& site) : site_(site) {
  const auto directories = site_.admin.describe_directories();
  // The metadata directory is preferred, because commits and configuration changes need its space.
  for (int left = 20; left > 0 && targets_.empty(); --left) {
    path_ = site_.random.chance(1, 3) ? site_.paths.front() : site_.choose(site_.paths);
    for (const NamedPartition& partition : site_.admin.partitions())
      if (directories.at(path_).partitions.contains(partition)) targets_.insert(partition);
  }
  if (targets_.empty()) targets_ = site_.admin.partitions();
}

void Flood::fill(SiteLoad& load) {
  count_event("floods", path_);
  load.add_producer(SimulatedProducer::Kind::kBulk, targets_);
  if (site_.random.chance(1, 2)) hold_level();
  const std::uint64_t refusals = site_.history.refusals();
  if (!poll_until([&] { return site_.history.refusals() > refusals; }, 8s)) return;
  count_event("floods that were refused", path_);
  if (path_ != site_.paths.front() || site_.random.chance(1, 3)) return;
  count_event("commit storms on a full disk");
  load.set_commit_storm(true);
  site_.pause(8000ms);
  load.set_commit_storm(false);
}

/// Deletes the oldest records whenever they exceed some share of the volume. This is the steady state of a small
/// volume, and it goes on while the cleaner stalls.
void Flood::hold_level() {
  const auto level_bytes = static_cast<std::int64_t>(site_.scenario.volume_bytes * (20 + site_.random.below(40)) / 100);
  count_event("floods held at a level", std::to_string(level_bytes));
  for (const protocol::Instant end = virtual_now() + 10s; virtual_now() < end; site_.pause(400ms)) {
    const std::int64_t bytes = site_.admin.describe_directories().at(path_).bytes;
    if (bytes <= level_bytes) continue;
    for (const NamedPartition& partition : targets_)
      if (!delete_records(partition, 100 - 100 * level_bytes / bytes)) return;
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
    if (!offsets) return false;
    const std::int64_t below = offsets->start + (offsets->end - offsets->start) * percent / 100;
    if (percent < 100) site_.consumer.read_all(partition, below);  // no audit will see these records
    return site_.admin.delete_records(partition, below);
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
  if (choice < 5) return delete_records(partition, percent);
  return std::ranges::all_of(targets_, [&](const NamedPartition& each) { return delete_records(each, percent); });
}

void Flood::free_in_steps() {
  for (std::uint64_t left = 2 + site_.random.below(5); left > 0 && free_some(); --left) site_.pause(3000ms);
}

void Flood::free_all() {
  for (const NamedPartition& partition : site_.admin.partitions())
    if (!delete_records(partition, 100)) return;
  constexpr std::chrono::seconds kResumingPatience{30};
  for (const NamedPartition& partition : site_.admin.partitions())
    if (!poll_until([&] { return write_plain_batch(site_.broker, site_.history, partition, 1000); }, kResumingPatience))
      return report_violation("writes resume after a deletion", partition.text());
  if (!poll_until([this] { return site_.groups.commit("group-0", 0); }, kResumingPatience))
    report_violation("commits resume after a deletion", "");
}

}  // namespace braid::broker
