#include "broker/directories/testing/quiet_partitions.h"

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/directories/testing/clients/simulated_producer.h"
#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

/// Empty after a violation.
std::vector<ServedPartition> read_quiet_partitions(SimulatedSite& site) {
  for (const protocol::Instant deadline = virtual_now() + kRecoveryPatience; virtual_now() < deadline;) {
    if (auto served = site.consumer.read_topic(kQuietTopic, site.scenario.quiet_partition_count))
      return *std::move(served);
    pass_time(std::chrono::seconds(1));
  }
  report_violation("a partition returns with its directory", kQuietTopic);
  return {};
}

}  // namespace

void create_quiet_partitions(SimulatedSite& site) {
  const std::int32_t count = site.scenario.quiet_partition_count;
  std::vector<std::string> cordoned;
  if (site.random.chance(7, 8)) {
    cordoned = site.paths;
    std::erase(cordoned, site.choose(site.paths));
  }
  protocol::check(site.admin.cordon(cordoned), "directories can be cordoned");
  if (!poll_until([&] { return site.admin.create_quiet_topic(kQuietTopic, count); }, kRecoveryPatience))
    return report_violation("topics can be created and deleted", kQuietTopic);
  for (std::int32_t index = 0; index < count; ++index) site.quiet_partitions.insert({kQuietTopic, index});
  const bool is_wanted = true;
  for (std::uint64_t left = 1 + site.random.below(4); left > 0; --left)
    SimulatedProducer({site.broker, site.history, site.quiet_partitions, is_wanted}, SimulatedProducer::Kind::kQuiet,
                      "quiet-producer", site.random.next())
        .write_to_all(std::chrono::milliseconds(10));
  protocol::check(site.admin.cordon({}), "directories can be uncordoned");
  count_event("quiet partitions", {}, site.quiet_partitions.size());
}

void audit_quiet_partitions(SimulatedSite& site, const History::Evidence& evidence) {
  std::size_t batch_count = 0;
  for (std::int32_t index = 0; const ServedPartition& served : read_quiet_partitions(site)) {
    site.history.audit({kQuietTopic, index++}, served, evidence);
    if (has_violations()) return;
    batch_count += served.batches.size();
  }
  count_event("batches of quiet partitions audited", {}, batch_count);
}

void delete_quiet_records(SimulatedSite& site) {
  std::map<std::int32_t, std::int64_t> below;
  for (std::int32_t index = 0; const ServedPartition& served : read_quiet_partitions(site))
    below[index++] = served.start + std::ssize(served.batches) / 2;
  if (below.empty()) return;
  count_event("deletions in all quiet partitions");
  if (!site.admin.delete_records(kQuietTopic, below)) report_violation("records can be deleted", kQuietTopic);
}

}  // namespace braid::broker
