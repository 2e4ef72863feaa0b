#include "broker/metadata/etcd/cluster_join.h"

#include <fmt/format.h>
#include <utility>
#include <vector>

#include "broker/cluster/model/cluster_image.h"
#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/metadata/etcd/history_start.h"
#include "broker/metadata/metadata_errc.h"
#include "broker/runtime/random_uuid.h"

namespace braid::broker {
namespace {

constexpr std::string_view kRestoreAdvice =
    "No data was changed. Check cluster.etcd.endpoints and cluster.etcd.prefix. If etcd was lost or restored from a "
    "backup, stop all brokers and run `braid restore-metadata` on one of them";

}  // namespace

ClusterJoin::ClusterJoin(AppliedMetadata& applied, EtcdHistory& history, std::string cluster_id_if_new)
    : applied_(applied),
      history_(history),
      cluster_id_if_new_(std::move(cluster_id_if_new)),
      was_single_(!applied.membership() && !applied.state().cluster_id().empty()),
      member_(applied.membership().value_or(ClusterMembership{applied.image()->node_id, random_uuid()})) {}

ClusterJoin::Verdict ClusterJoin::attempt() {
  auto head = co_await history_.load_head();
  if (head.has_error()) co_return head.error();
  if (!head->has_value() && !applied_.membership() && check_identity(*head).empty()) {
    const auto started = co_await start_history();
    if (started.has_error()) co_return started.error();
    head = co_await history_.load_head();  // another broker may have been faster
    if (head.has_error()) co_return head.error();
  }
  if (std::string refusal = check_identity(*head); !refusal.empty()) co_return refusal;
  if (!head->has_value())
    co_return fmt::format(
        "etcd has no metadata, but the data directory belongs to cluster {} and has applied entry {}. {}",
        excerpt(applied_.state().cluster_id()), member_.position.index, kRestoreAdvice);
  auto verdict = co_await check_history(**head);
  if (verdict.has_value() && verdict->empty()) verdict = co_await copy_history(**head);
  co_return verdict;
}

std::string ClusterJoin::check_identity(const std::optional<HistoryHead>& head) const {
  const auto image = applied_.image();
  const std::string_view configured = image->broker->text("cluster.id");
  const std::string& stored = applied_.state().cluster_id();
  if (member_.node_id != image->node_id)
    return fmt::format("node.id={}, but the data directory belongs to broker {}", image->node_id, member_.node_id);
  if (!configured.empty() && !stored.empty() && configured != stored)
    return fmt::format("cluster.id={}, but the data directory belongs to cluster {}", excerpt(configured),
                       excerpt(stored));
  if (head && !stored.empty() && stored != head->cluster_id)
    return fmt::format(
        "the data directory belongs to cluster {}, but etcd holds cluster {}. No data was changed. Check log.dirs, "
        "cluster.etcd.endpoints and cluster.etcd.prefix{}",
        excerpt(stored), excerpt(head->cluster_id),
        was_single_ ? ". A single broker can only become the first node of a new cluster" : "");
  if (head && !configured.empty() && configured != head->cluster_id)
    return fmt::format("cluster.id={}, but etcd holds cluster {}", excerpt(configured), excerpt(head->cluster_id));
  return {};
}

ClusterJoin::Verdict ClusterJoin::check_history(const HistoryHead& head) {
  const bool continues = applied_.membership() && head.position.generation <= member_.position.generation;
  if (!was_single_ && !continues) co_return std::string{};
  const HistoryPosition own = was_single_ ? first_position() : member_.position;
  const auto known = co_await history_.verify(own);
  if (known.has_value()) co_return std::string{};
  if (known.error() != make_error_code(MetadataErrc::diverged)) co_return known.error();
  if (was_single_)
    co_return std::string(
        "the data directory is that of a single broker, which can only become the first node of a new cluster, but "
        "etcd already holds a cluster. No data was changed");
  if (head.position.index - own.index > history_.sizes().hashes_max)
    co_return std::string(
        "the data directory is too far behind the cluster to be verified. No data was changed. Move it aside to let "
        "the broker copy its replicas again");
  co_return fmt::format(
      "etcd lacks metadata entry {} that this broker has applied; its own history ends at entry {}. {}", own.index,
      head.position.index, kRestoreAdvice);
}

/// The hash is reproducible, so a single broker that crashed after starting a history recognises it as its own.
HistoryPosition ClusterJoin::first_position() const {
  const std::string seed =
      was_single_ ? encode_history_payload(applied_.state().all_records()) : protocol::to_text(member_.store_id);
  return {.generation = 0, .index = 1, .hash = history_hash(static_cast<std::uint64_t>(member_.node_id), seed)};
}

EtcdHistory::Task<void> ClusterJoin::start_history() {
  HistoryHead head{cluster_id_if_new_, first_position()};
  std::vector<MetadataRecord> records;
  if (was_single_) {
    head.cluster_id = applied_.state().cluster_id();
    records = records_of_first_node(applied_.state(), member_.store_id);
  } else {
    records.push_back(record_of_cluster(head.cluster_id));
  }
  log(LogLevel::kInfo, "cluster", "etcd has no metadata; starting a new cluster",
      {{"topics", std::to_string(applied_.image()->by_name.size())}});
  const std::optional<HistoryHead> none;
  const auto started = co_await history_.replace(none, head, records);
  co_return started;
}

ClusterJoin::Verdict ClusterJoin::copy_history(const HistoryHead& head) {
  const bool restored = applied_.membership() && head.position.generation > member_.position.generation;
  while (true) {
    auto all = co_await history_.read_all(head);
    if (all.has_error()) co_return all.error();
    MetadataState latest = applied_.empty_state();
    if (const auto replayed = latest.replay_all(all->records); replayed.has_error())
      co_return history_.explain(replayed.error());

    ClusterMembership member{member_.node_id, member_.store_id, all->position,
                             latest.image()->cluster->status(member_.node_id).epoch};
    if (restored) {
      if (const auto name = find_topic_name_conflict(*applied_.image(), *latest.image()))
        co_return fmt::format(
            "the data directory holds a different topic than the one that the restored metadata names {}. No data was "
            "changed. Delete the cluster's topic to keep this one, or move the directory aside",
            *name);
      const std::vector<MetadataRecord> missing = records_keeping_replicas(applied_.state(), latest);
      if (!missing.empty()) {
        const HistoryHead reached{head.cluster_id, all->position};
        const auto kept = co_await keep_replicas(reached, missing);
        if (kept.has_error()) co_return kept.error();
        continue;
      }
    } else if (is_outdated_copy(member.previous_broker_epoch)) {
      log(LogLevel::kWarning, "cluster",
          "the data directory predates this broker's last registration, so its replicas count as out of sync");
      member.store_id = random_uuid();
    }
    auto copying = applied_.copy(latest.all_records(), MetadataExtent::kSnapshot, member);
    const auto copied = co_await std::move(copying);
    if (copied.has_error()) co_return copied.error();
    co_return std::string{};
  }
}

/// Whether another directory has registered since, as when this one comes from a backup. A process that crashed
/// before it could apply its own registration has acknowledged nothing, and does not count.
bool ClusterJoin::is_outdated_copy(std::int64_t registered_epoch) const {
  const BrokerEpoch known = applied_.image()->cluster->status(member_.node_id).epoch;
  return known > member_.previous_broker_epoch && known < registered_epoch;
}

EtcdHistory::Task<void> ClusterJoin::keep_replicas(const HistoryHead& head, EtcdHistory::Records records) {
  const PreparedEntry entry = history_.prepare(head, records, kAppendPauseMax);
  const auto appended = co_await history_.append(entry);
  if (appended.has_error()) co_return appended.error();
  if (appended->committed)
    log(LogLevel::kWarning, "cluster", "added the replicas on this broker that the restored metadata lacked");
  co_return protocol::ok();
}

}  // namespace braid::broker
