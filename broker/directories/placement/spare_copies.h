#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/directories/placement/copy_rules.h"
#include "broker/directories/placement/replica_mover.h"
#include "broker/logging/log.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/trigger.h"

namespace braid::broker {

/// Carries out judge_spare() for the stored copies of partitions that are not in use. Moves, interrupted creations,
/// deletions during an outage and restored backups leave such copies behind. Copies are compared and saved in the
/// background, but only sweep() changes a store or the ledger. Lane only.
class SpareCopies {
 public:
  /// Asks for another sweep(), and for the partition to be placed again. It must be closed while it is contested.
  using Changed = std::function<void(const PartitionName&)>;

  /// The references must outlive this object.
  SpareCopies(PartitionRegistry& registry, MetadataLog& metadata, DirectoryLedger& ledger, const ReplicaMover& mover,
              Changed changed);

  /// Judges each copy in the online stores. `durable` is metadata that a power loss cannot take back. The caller holds
  /// the ledger's lock. Fails like LogStore::remove().
  protocol::Result<void> sweep(const MetadataImage& durable);
  /// Whether the partition must not be served, because another copy may be newer than the recorded one.
  bool is_contested(const PartitionName& key) const { return contested_.contains(key); }
  bool has_contested() const { return !contested_.empty(); }
  /// The size of the store's files of discarded records, and of its copies that are unknown or still to be saved.
  std::int64_t set_aside_bytes(const HostedStore& store) const;

 private:
  using Place = std::pair<PartitionName, std::size_t>;  // with HostedStore::index()
  struct Spare {
    SpareState state = SpareState::kUnexamined;
    SpareFate fate = SpareFate::kKeep;
    std::string topic = {};
    std::int64_t size_bytes = 0;
    std::optional<storage::Offset> unsaved = {};  // once compared: where its own records that are in no file begin
    protocol::Instant retry_at = {};
    Backoff backoff{kDirectoryCheckInterval, kDirectoryRetryIntervalMax};
    boost::system::error_code reported = {};
  };

  HostedStore& store_at(const Place& place) const { return *registry_.stores().all()[place.second]; }
  protocol::Result<void> sweep_store(const MetadataImage& durable, const LogDirectory& directory);
  SpareFacts facts_of(const PartitionName& key, const TopicImage* topic, const LogDirectory& directory) const;
  protocol::Result<void> settle(const LogDirectory& directory, storage::PartitionId stored, const TopicImage* topic);
  protocol::Result<void> adopt(const LogDirectory& directory, const Place& place, const SpareFacts& facts);
  void report(LogLevel level, const std::string& message, const Place& place, const std::string& cause = {}) const;

  void wake_examiners(const LogDirectory& directory);
  std::optional<Place> next_due(const HostedStore& store, SpareFate fate) const;
  /// Examines the store's copies with that fate one after the other. So a long save delays no contest, and a hung disk
  /// delays no other.
  boost::asio::awaitable<void> examine(HostedStore& store, SpareFate fate, Trigger& trigger);
  boost::asio::awaitable<protocol::Result<SpareState>> contest(Place place, HostedStore& recorded);
  boost::asio::awaitable<protocol::Result<SpareState>> save(Place place, HostedStore& recorded);
  void conclude(const Place& place, const protocol::Result<SpareState>& outcome);
  boost::asio::awaitable<void> measure_files(HostedStore& store);

  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  DirectoryLedger& ledger_;
  const ReplicaMover& mover_;
  const Changed changed_;
  std::map<Place, Spare> spares_;  // the copies that a sweep has kept
  std::set<PartitionName> contested_;
  StoreMask swept_ = 0;
  std::map<std::size_t, std::uint64_t> file_bytes_;  // by store; it lacks those that are still to be measured
  std::map<std::pair<std::size_t, SpareFate>, Trigger> examiners_;  // by store
};

}  // namespace braid::broker
