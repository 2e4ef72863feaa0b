#include "broker/directories/placement/offline_replicas.h"

#include "broker/cluster/model/cluster_image.h"
#include "broker/directories/limits.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/partition_changes.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"

namespace braid::broker {
namespace {

LeadershipDecision decide_presence(const MetadataImage& image, const OfflineReplicas::Key& key,
                                   ReplicaPresence presence) {
  const TopicImage* const topic = image.find(key.first);
  const PartitionState* const state = topic == nullptr ? nullptr : topic->partitions.find(key.second);
  if (state == nullptr) return std::nullopt;
  return report_presence(*state, image.node_id, presence, replication_policy(image, *topic), *image.cluster);
}

}  // namespace

void OfflineReplicas::start_reporting() { spawn(registry_.lane().loop(), report()); }

std::vector<OfflineReplicas::Key> OfflineReplicas::keys() const {
  std::vector<Key> all;
  all.reserve(replicas_.size());
  for (const auto& entry : replicas_) all.push_back(entry.first);
  return all;
}

void OfflineReplicas::set_away(const Key& key) {
  changed_ = replicas_.insert_or_assign(key, Replica{}).second || changed_;
  work_.fire();
}

bool OfflineReplicas::may_return(const Key& key, ReplicaPresence how) {
  if (!metadata_.clustered()) return true;
  changed_ = changed_ || !contains(key);
  Replica& replica = replicas_[key];
  if (replica.presence != how) replica = {how};
  work_.fire();
  return replica.readmitted;
}

void OfflineReplicas::erase(const Key& key) { changed_ = replicas_.erase(key) > 0 || changed_; }

void OfflineReplicas::publish() {
  if (!std::exchange(changed_, false)) return;
  PartitionRegistry::Keys all;
  for (const auto& entry : replicas_) all.insert(all.end(), entry.first);
  registry_.set_offline(std::move(all));
}

OfflineReplicas::Reports OfflineReplicas::due_reports() const {
  const auto image = metadata_.image();
  Reports due;
  for (const auto& [key, replica] : replicas_) {
    if (due.size() == kPartitionChangesPerCommitMax) break;
    if (!replica.readmitted && decide_presence(*image, key, replica.presence)) due.emplace(key, replica.presence);
  }
  return due;
}

std::vector<MetadataRecord> OfflineReplicas::records_of(const Reports& reports) const {
  const auto image = metadata_.state().image();
  PartitionChanges changes;
  for (const auto& [key, presence] : reports)
    if (LeadershipDecision decision = decide_presence(*image, key, presence))
      changes.add(*image->find(key.first), key.second, std::move(decision));
  return changes.records();
}

boost::asio::awaitable<void> OfflineReplicas::report() {
  while (!registry_.lane().failed()) {
    const Reports reports = due_reports();
    if (reports.empty()) {
      const Trigger::Duration pause = replicas_.empty() ? Trigger::Duration::max() : kDirectoryCheckInterval;
      static_cast<void>(co_await work_.wait(pause));
      continue;
    }
    auto committing = metadata_.commit([this, &reports] { return records_of(reports); });
    const protocol::Result<void> committed = co_await std::move(committing);
    if (committed.has_error()) {  // the back end logs an outage
      co_await delay(kReplicaRetryInterval);
      continue;
    }
    for (const auto& [key, presence] : reports) {
      const auto replica = replicas_.find(key);
      if (presence == ReplicaPresence::kOffline || replica == replicas_.end() || replica->second.presence != presence)
        continue;
      replica->second.readmitted = true;
      readmitted_(key);
    }
  }
}

}  // namespace braid::broker
