#include "broker/cluster/service/controller_role.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/cluster/service/limits.h"
#include "broker/metadata/cluster_records.h"
#include "broker/metadata/cordoning.h"
#include "broker/metadata/partition_changes.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;

MetadataDecision take_office_and_fence(const MetadataImage& image, const BrokerIds& absent) {
  MetadataDecision records;
  if (image.cluster->controller != image.node_id)
    records.push_back(record_of_controller(*image.cluster, image.node_id));
  for (const BrokerId id : absent) {
    if (!image.cluster->status(id).alive) continue;
    BrokerRegistration fenced = *image.cluster->find(id);
    fenced.status.alive = false;
    records.push_back(record_of_broker(fenced));
  }
  return records;
}

/// Reconciling visits every partition, so only a change that can affect its decisions causes it.
bool concerns_controller(const MetadataChange& change, const TopicChange& topic) {
  if (topic.after == nullptr) return false;
  if (is_internal_topic(topic.after->name)) return true;
  return topic.before != nullptr &&
         replication_policy(change.before, *topic.before) != replication_policy(change.after, *topic.after);
}

}  // namespace

ControllerRole::ControllerRole(MetadataLog& metadata, EtcdBackend& backend, const BrokerLeases& leases,
                               const protocol::Clock& clock)
    : metadata_(metadata), backend_(backend), leases_(leases), clock_(clock), balance_at_(next_balance_time()) {}

void ControllerRole::metadata_changed(const MetadataChange& change) {
  if (change.before.cluster != change.after.cluster ||
      !have_same_topic_defaults(*change.before.broker, *change.after.broker) ||
      std::ranges::any_of(change.topics,
                          [&](const TopicChange& topic) { return concerns_controller(change, topic); }) ||
      cordoned_brokers(change.before) != cordoned_brokers(change.after))
    needs_reconciling_ = true;
  if (change.before.cluster->controller != change.after.cluster->controller) balance_at_ = next_balance_time();
}

asio::awaitable<Result<ClusterStep>> ControllerRole::step(const LeaseHolders& holders) {
  const BrokerIds absent = brokers_to_fence(holders);
  const bool in_office = metadata_.image()->cluster->controller == metadata_.image()->node_id;
  Result<std::size_t> changed = std::size_t{0};
  if (!absent.empty() || !in_office) {
    const Decision fence = [&](const MetadataImage& image) { return take_office_and_fence(image, absent); };
    changed = co_await commit(holders, absent, fence);
  } else if (!reconcile_from_.at_start() || std::exchange(needs_reconciling_, false)) {
    changed = co_await continue_pass(holders, reconcile_cluster, reconcile_from_);
    if (changed.has_error() || *changed > 0) needs_reconciling_ = true;
  } else if (clock_.now() >= balance_at_) {
    changed = co_await continue_pass(holders, balance_leaders, balance_from_);
    if (changed.has_value() && balance_from_.at_start()) balance_at_ = next_balance_time();
  } else {
    co_return ClusterStep::kIdle;
  }
  if (changed.has_error()) co_return changed.error();
  co_return ClusterStep::kWorked;
}

BrokerIds ControllerRole::brokers_to_fence(const LeaseHolders& holders) const {
  BrokerIds absent;
  if (clock_.now() < fence_from_) return absent;
  const auto image = metadata_.image();
  for (const auto& [id, broker] : image->cluster->brokers) {
    if (broker.status.alive && !holders.contains(id) && absent.size() < kBrokersFencedAtOnceMax) absent.push_back(id);
  }
  return absent;
}

/// Commits only while this broker has its lease and the absent ones have none. Returns the number of records.
asio::awaitable<Result<std::size_t>> ControllerRole::commit(const LeaseHolders& holders, const BrokerIds& absent,
                                                            const Decision& decision) {
  std::vector<EtcdCondition> conditions;
  conditions.push_back(leases_.unchanged(holders, metadata_.image()->node_id));
  for (const BrokerId id : absent) conditions.push_back(leases_.unchanged(holders, id));
  std::size_t count = 0;
  auto committing = backend_.commit_if(std::move(conditions), [&] {
    MetadataDecision records = decision(*metadata_.state().image());
    count = records.size();
    return records;
  });
  const auto committed = co_await std::move(committing);
  if (committed.has_error()) co_return committed.error();
  co_return count;
}

/// The cursor moves only if the commit succeeds.
asio::awaitable<Result<std::size_t>> ControllerRole::continue_pass(const LeaseHolders& holders, Pass pass,
                                                                   PartitionCursor& cursor) {
  const BrokerIds nobody;
  PartitionCursor next;
  const Decision decision = [&](const MetadataImage& image) {
    next = cursor;
    return pass(image, &next);
  };
  const Result<std::size_t> changed = co_await commit(holders, nobody, decision);
  if (changed.has_value()) cursor = std::move(next);
  co_return changed;
}

protocol::Instant ControllerRole::next_balance_time() const {
  const auto config = metadata_.image()->broker;
  if (!config->boolean("auto.leader.rebalance.enable")) return protocol::Instant::max();
  const std::chrono::seconds interval(config->integer("leader.imbalance.check.interval.seconds"));
  return clock_.now() + std::min<std::chrono::seconds>(interval, std::chrono::years(100));
}

}  // namespace braid::broker
