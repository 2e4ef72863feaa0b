#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "broker/api/node.h"
#include "broker/audit/audit_log.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/directories/directory_set.h"
#include "broker/directories/producer_expiry.h"
#include "broker/indexing/indexer.h"
#include "broker/mirror/mirror.h"
#include "broker/partition/read/fetch_session.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/partition/store_set.h"
#include "broker/peer/peers.h"
#include "broker/schedule/schedules.h"
#include "broker/security/acl/authorizer.h"
#include "broker/security/quota/client_quotas.h"
#include "broker/share/delivery/share_sessions.h"
#include "broker/telemetry/telemetry.h"

namespace braid::broker {

class CachingRemoteReader;
class ObjectStore;

/// What a Node refers to, wired together on an open store. Members are in the order of construction; all of them are
/// the lane's, but for what each class says is any thread's.
struct NodeParts {
  /// All outlive it.
  struct Surroundings {
    boost::asio::io_context& loop;  // the lane's
    StoreParts store;               // holds the metadata
    OpenedDirectories& directories;
    const Config& config;
    const protocol::Clock& clock;
    const Authentication& authentication;
    const BrokerFacts& facts;
    ByteBudget& request_bytes;
    ByteBudget& fetch_bytes;
    std::size_t worker_threads = 1;
    std::shared_ptr<ObjectStore> object_store = {};  // null without tiered storage
  };
  /// `storage_failed`: see StoreSet.
  NodeParts(const Surroundings& of, std::function<void()> storage_failed);

  /// Topics and groups are kept for long, and the log's oldest files with them: from now on what is alive is said again
  /// once a file, unless it fills such a file itself.
  void renew_in_each_file(HostedStore& store);
  /// Appends the live records of the internal topics again, now: those in the store `only`, or all if it is null. False
  /// if the log has no space for that yet.
  bool renew(const HostedStore* only);

  AuditLog audit;
  Authorizer authorizer;
  ClientQuotas quotas;
  LaneServices lane;
  Peers peers;
  StoreSet stores;
  PartitionRegistry registry;
  MetadataLog metadata;
  Topics topics;
  Configs configs;
  ProducerIds producer_ids;
  FetchSessions fetch_sessions;
  Workers workers;
  MappedReads mapped_reads;
  Indexer indexer;
  GroupCoordinator groups;
  TransactionCoordinator transactions;
  ShareCoordinator share_coordinator;
  ShareSessions share_sessions;
  Schedules schedules;
  ProducerExpiry producer_expiry;
  Mirror mirror;
  Telemetry telemetry;
  DirectorySet directories;
  const std::shared_ptr<ObjectStore> object_store;
  std::shared_ptr<CachingRemoteReader> remote_reader;
  const std::shared_ptr<Tiering> tiering;
  std::shared_ptr<RemoteAdmin> remote_admin;  // null without an object store
  Node node;

 private:
  storage::LogPosition next_renewal(const HostedStore& store);
};

}  // namespace braid::broker
