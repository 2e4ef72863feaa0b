#pragma once

#include "broker/api/request.h"
#include "broker/config/config.h"
#include "broker/metadata/service/configs.h"
#include "broker/metadata/service/metadata_log.h"
#include "broker/metadata/service/producer_ids.h"
#include "broker/metadata/service/topics.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/partition_registry.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/workers.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class AuditLog;
class Authentication;
class Authorizer;
class ClientQuotas;
class DirectoryPlacement;
class FaultSet;
class FetchSessions;
class GroupCoordinator;
class Indexer;
class MappedReads;
class Mirror;
class Peers;
class RemoteAdmin;
class Schedules;
class ShareCoordinator;
class ShareSessions;
class StoreSet;
class Telemetry;
class Tiering;
class TransactionCoordinator;

/// What handlers reach of the broker. Outlives every request. Each part says whose it is.
struct Node {
  const BrokerFacts& facts;
  const Config& config;  // that it started with; what may be altered since is in the metadata's image
  const protocol::Clock& clock;
  const Authentication& authentication;
  AuditLog& audit;
  Peers& peers;
  Authorizer& authorizer;
  ClientQuotas& quotas;
  LaneServices& lane;
  StoreSet& stores;
  PartitionRegistry& registry;
  MetadataLog& metadata;
  DirectoryPlacement& placement;
  Topics& topics;
  Configs& configs;
  ProducerIds& producer_ids;
  FetchSessions& fetch_sessions;
  Workers& workers;
  MappedReads& mapped_reads;
  Indexer& indexer;
  GroupCoordinator& groups;
  TransactionCoordinator& transactions;
  ShareCoordinator& share_coordinator;
  ShareSessions& share_sessions;
  Schedules& schedules;
  Mirror& mirror;
  Telemetry& telemetry;
  Tiering& tiering;
  ByteBudget& request_bytes;            // of requests that came in part, are held back, or wait
  ByteBudget& fetch_bytes;              // of answers to fetches
  RemoteAdmin* remote_admin = nullptr;  // null without tiered storage
  FaultSet* faults = nullptr;           // null unless this is a single broker with --dev
};

}  // namespace braid::broker
