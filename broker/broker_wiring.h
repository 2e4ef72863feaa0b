#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/broker.h"
#include "broker/cleaner/log_cleaner.h"
#include "broker/directories/secondary_directory.h"
#include "broker/http/explorer/explorer.h"
#include "broker/http/http_server.h"
#include "broker/http/status_pages.h"
#include "broker/net/admission.h"
#include "broker/net/connection_set.h"
#include "broker/net/listener.h"
#include "broker/node_parts.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/disk_monitor.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/loop.h"
#include "broker/runtime/stop_signals.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

class ClusterService;
class DirectorySet;
class QueueFormatService;
class ReplicationService;

/// The parts of a running broker. broker.cc has the startup, broker_network.cc the listeners and status pages,
/// broker_cluster.cc joining and leaving a cluster, and broker_shutdown.cc the shutdown.
///
/// Members are in the order of construction: whatever runs on a loop is destroyed before it.
struct Broker::Wiring final : StatusSource {
  Wiring(BrokerSettings given_settings, const Config& given_config, Authentication& given_authentication,
         const protocol::Clock& given_clock);
  ~Wiring() override;

  std::string run_startup_step(boost::asio::awaitable<std::string> step);
  std::string open_storage();
  std::string start_metadata(const std::string& cluster_id_if_new);
  std::string open_relocated(const std::string& path);
  std::string prepare_directories(const DirectorySurvey& survey);
  bool lost_synced_data() const;
  DiskState disk_state() const;
  StoreMask full_stores() const;
  void add_directories(MetricsSnapshot& snapshot) const;
  void take_altered(const Config& altered);
  std::string open_authentication();
  std::string create_bootstrap_users();
  /// Puts the stored quotas in force, and every later change to them.
  void apply_quotas();
  void open_sets();
  std::string open_listeners();
  std::string open_http();
  std::string join_cluster();
  void log_banner() const;
  int run();

  // On the first loop, which is asked for the pages of monitoring:
  std::vector<std::string_view> unready_reasons() const override;
  bool alive() const override;
  void gather(MetricsDetail detail, Done done) override;
  void gather_from_loop(std::size_t index, const std::shared_ptr<MetricsSnapshot>& snapshot, const Done& done);

  // On the first loop, which accepts and stops:
  ConnectionSet& set_of(const boost::asio::io_context& loop);
  void set_serving(bool serves);
  void connection_closed(const Peer& peer);
  void asked_to_stop(int times);
  void hand_over_and_drain();
  void drain();
  void set_drained();
  void give_up_what_is_left();
  void loop_answered();
  void give_up(const char* why);
  void storage_failed();
  void leave_and_finish();
  void finish();
  void close_storage();
  void mark_clean_shutdown() const;

  const BrokerSettings settings;
  const Config& config;
  Authentication& authentication;
  const protocol::Clock& clock;
  BrokerFacts facts;  // constant once it serves
  // The budgets and stores outlive the loops, whose pending handlers hold memory shares and read plans.
  ByteBudget request_bytes;
  ByteBudget fetch_bytes;
  std::unique_ptr<DataDirectory> data;                   // holds the metadata
  OpenedDirectories opened_directories;                  // the others
  std::unique_ptr<storage::RelocatingStore> relocating;  // around data->store(); null for a store in memory
  std::vector<std::unique_ptr<Loop>> loops;
  std::unique_ptr<NodeParts> parts;
  std::unique_ptr<DiskMonitor> disk;
  std::unique_ptr<QueueFormatService> queue_formats;
  std::unique_ptr<LogCleaner> cleaner;               // null for a store in memory
  std::unique_ptr<DirectorySet> directories;         // null with one data directory
  std::unique_ptr<ReplicationService> replication;   // null on a single broker
  std::unique_ptr<ClusterService> cluster;           // null on a single broker
  std::vector<std::unique_ptr<ConnectionSet>> sets;  // one a loop; each touched on its loop only
  std::unique_ptr<Workers> handshake_workers;        // null without TLS
  Admission admission;
  std::uint64_t limits_requested = 0;  // updates of the admission limits, whose DNS lookups may finish in any order
  std::uint64_t limits_applied = 0;
  std::vector<std::unique_ptr<Listener>> listeners;
  std::unique_ptr<StatusPages> pages;
  std::unique_ptr<Explorer> explorer_pages;
  std::vector<std::unique_ptr<HttpServer>> http;  // one per address
  std::size_t next_loop = 0;
  bool serving = true;  // false while a member has withdrawn from its cluster
  bool stopping = false;
  std::size_t sets_to_drain = 0;
  std::size_t loops_to_answer = 0;
  Timer drain_timer;
  StopSignals signals;
  int exit_code = 0;
};

}  // namespace braid::broker
