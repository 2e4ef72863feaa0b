#include "broker/cluster/testing/simulated_cluster.h"

#include <utility>

#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

constexpr std::int64_t kBriefRetentionMs = 20'000;
constexpr std::int64_t kDailyRetentionMs = 86'400'000;
/// A replica that was slow returns to the ISR only after a longer time at normal speed.
constexpr std::chrono::seconds kSettlingTimeMax{90};
constexpr std::chrono::milliseconds kSettlingCheckInterval{400};

}  // namespace

SimulatedCluster::SimulatedCluster(ClusterScenario drawn, std::uint64_t seed)
    : scenario(std::move(drawn)), random(seed) {
  calendar.broker_starts();
  for (HostId id = 1; id <= scenario.broker_count; ++id)
    machines.try_emplace(id, network, id, scenario.broker_properties(), random.next());
}

void SimulatedCluster::create_topics() {
  if (!settle()) return;
  const std::map<std::string, std::int64_t> retentions_ms = {
      {kSourceTopic, -1}, {kCopiesTopic, -1}, {kBriefTopic, kBriefRetentionMs}, {kDailyTopic, kDailyRetentionMs}};
  for (const auto& each : retentions_ms) {
    const std::string& topic = each.first;
    history.set_policy(topic, {.retention_ms = each.second});
    for (std::int32_t index = 0; index < scenario.broker_count; ++index) partitions.push_back({topic, index});
    if (!poll_until([&] { return admin.create_topic(topic, history.policy(topic)); }, kSettlingTimeMax))
      report_violation("topics can be created", topic);
  }
  for (const auto type : {CoordinatorClient::KeyType::kGroup, CoordinatorClient::KeyType::kTransaction}) {
    CoordinatorClient coordinator(client, type, "first");
    if (!poll_until([&] { return coordinator.find().has_value(); }, kSettlingTimeMax))
      report_violation("a coordinator is found", "");
  }
}

std::optional<DescribedPartitions> SimulatedCluster::settle() {
  const protocol::Instant deadline = virtual_now() + kSettlingTimeMax;
  for (; !has_violations(); client.sleep(kSettlingCheckInterval)) {
    if (std::optional<DescribedPartitions> described = admin.describe_if_settled()) return described;
    if (virtual_now() > deadline) report_violation("every replica gets in sync", admin.unsettled_reason());
  }
  return std::nullopt;
}

}  // namespace braid::broker
