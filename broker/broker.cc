#include "broker/broker.h"

#include <algorithm>
#include <utility>

#include "broker/api/fault_set.h"
#include "broker/cluster_member.h"
#include "broker/config/endpoint.h"
#include "broker/config/excerpt.h"
#include "broker/config/image_variables.h"
#include "broker/config/resource_plan.h"
#include "broker/indexing/queue_format_service.h"
#include "broker/logging/log.h"
#include "broker/metadata/cordoning.h"
#include "broker/metadata/features.h"
#include "broker/metadata/security_image.h"
#include "broker/metadata/service/topic_capacity.h"
#include "broker/monitoring.h"
#include "broker/net/network.h"
#include "broker/node_parts.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/build_info.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/service_state.h"
#include "broker/runtime/spawn.h"
#include "broker/security_startup.h"
#include "broker/shutdown_sequence.h"
#include "broker/tiering/service/tiering.h"
#include "broker/token_upkeep.h"
#include "storage/env/io_scheduler.h"

namespace braid::broker {

namespace asio = boost::asio;

namespace {

BrokerFacts facts_from(const BrokerSettings& settings) {
  BrokerFacts facts;
  facts.node_id = settings.node_id;
  facts.features = served_features();
  facts.rack = settings.rack;
  return facts;
}

ConnectionLimits altered_limits(const Config& altered) {
  ConfigProblems none;  // it was checked when it was altered
  return connection_limits(altered, none);
}

/// A stale value does not prevent the start: it is the normal state after a drained directory has been removed.
void warn_of_cordoning(const MetadataImage& image) {
  if (const auto error = cordon_error(directory_settings(*image.broker).cordoned_log_dirs, *image.broker))
    log(LogLevel::kWarning, "config", "cordoned.log.dirs is invalid; only its valid entries apply",
        {{"cause", *error}});
  if (!all_brokers_support(image, FeatureLevel::kMigration) && has_broker(cordoned_brokers(image), image.node_id))
    log(LogLevel::kWarning, "config",
        "all log directories are cordoned, but other brokers may assign replicas to this one until the cluster has "
        "reached feature level 2");
}

asio::awaitable<void> keep_result(asio::awaitable<std::string> step, std::shared_ptr<std::string> result) {
  *result = co_await std::move(step);
}

asio::awaitable<std::string> create_initial_topic(Topics& topics, NewTopic topic) {
  const std::string name = topic.name;
  const TopicOutcome outcome = co_await topics.create(std::move(topic));
  if (!outcome.ok()) co_return "cannot create topic " + excerpt(name) + ": " + outcome.message;
  co_return std::string();
}

}  // namespace

/// Owns the parts of a broker, and starts them in order. Until run(), the calling thread acts as the lane. Functions
/// that return a string return why the broker cannot start, or nothing.
class Broker::Wiring {
 public:
  Wiring(BrokerSettings settings, const Config& config, Authentication& authentication, const protocol::Clock& clock,
         TestOptions test_options)
      : settings_(std::move(settings)),
        config_(config),
        authentication_(authentication),
        clock_(clock),
        test_options_(std::move(test_options)) {}

  std::string open(const std::optional<StorageDesign>& design);
  std::string ensure_topic(NewTopic topic);
  int run();
  bool may_have_hung_threads() const;

 private:
  /// These run the first loop until the step has ended, or until a signal asks for a stop.
  std::string run_step(asio::awaitable<void> step);
  std::string run_step(asio::awaitable<std::string> step);

  // The steps of open(), in this order.
  std::string open_directories();
  std::string load_metadata();
  std::string check_design();
  std::string apply_broker_config();
  std::string start_services();
  std::string open_listeners();
  std::string join_cluster();

  void log_banner() const;

  // Members are in the order of construction. The budgets and the stores outlive the loops, whose pending handlers
  // hold memory shares and read plans. Whatever runs on a loop is destroyed before it.
  const BrokerSettings settings_;
  const Config& config_;
  Authentication& authentication_;
  const protocol::Clock& clock_;
  const TestOptions test_options_;
  std::optional<StorageDesign> required_design_;
  BrokerFacts facts_ = facts_from(settings_);  // constant once it serves
  ByteBudget request_bytes_{settings_.request_bytes_max};
  ByteBudget fetch_bytes_{settings_.fetch_bytes_max};
  OpenedDirectories opened_{posix_volumes(), settings_.storage, config_, clock_};
  EventLoops loops_{resource_plan().loop_count};
  FaultSet faults_;
  std::unique_ptr<NodeParts> parts_;
  std::unique_ptr<QueueFormatService> queue_formats_;
  std::unique_ptr<ClusterMember> cluster_;  // null on a single broker
  Network network_{loops_, settings_};
  ShutdownSequence shutdown_{loops_, network_, settings_.drain_max};
  std::unique_ptr<Monitoring> monitoring_;
};

std::string Broker::Wiring::open(const std::optional<StorageDesign>& design) {
  required_design_ = design;
  for (const auto step :
       {&Wiring::open_directories, &Wiring::load_metadata, &Wiring::check_design, &Wiring::apply_broker_config,
        &Wiring::start_services, &Wiring::open_listeners, &Wiring::join_cluster})
    if (std::string problem = (this->*step)(); !problem.empty() || shutdown_.is_stopping()) return problem;
  return {};
}

std::string Broker::Wiring::run_step(asio::awaitable<void> step) {
  const auto done = std::make_shared<bool>(false);
  spawn(loops_.first(), std::move(step), [done] { *done = true; });
  while (!*done && !shutdown_.is_stopping()) {
    if (loops_.first().run_one() == 0) return "the broker was forced to shut down";
  }
  return {};
}

std::string Broker::Wiring::run_step(asio::awaitable<std::string> step) {
  const auto problem = std::make_shared<std::string>();
  const std::string interruption = run_step(keep_result(std::move(step), problem));
  return problem->empty() ? interruption : *problem;
}

std::string Broker::Wiring::open_directories() {
  const Outcome<std::shared_ptr<ObjectStore>> object_store = open_tiered_storage(config_);
  if (object_store.has_error()) return object_store.error().message;
  if (std::string problem = opened_.open_metadata(); !problem.empty()) return problem;
  parts_ = std::make_unique<NodeParts>(NodeParts::Surroundings{.loop = loops_.first(),
                                                               .store = parts_of(opened_.metadata()),
                                                               .directories = opened_,
                                                               .config = config_,
                                                               .clock = clock_,
                                                               .authentication = authentication_,
                                                               .facts = facts_,
                                                               .request_bytes = request_bytes_,
                                                               .fetch_bytes = fetch_bytes_,
                                                               .worker_threads = resource_plan().worker_count,
                                                               .object_store = *object_store},
                                       [this] { shutdown_.storage_failed(); });
  shutdown_.add(*parts_);
  if (test_options_.stops_with_input) shutdown_.watch_standard_input();
  if (test_options_.allows_faults && !parts_->metadata.clustered()) parts_->node.faults = &faults_;
  if (std::string problem = parts_->audit.open(); !problem.empty()) return problem;
  return run_step(parts_->directories.open());
}

std::string Broker::Wiring::load_metadata() {
  const std::string new_id = settings_.cluster_id.empty() ? protocol::to_text(random_uuid()) : settings_.cluster_id;
  if (parts_->metadata.clustered()) {
    cluster_ = std::make_unique<ClusterMember>(
        *parts_, [this] { shutdown_.force("forced shutdown: another process has registered with this node.id"); });
    shutdown_.add(*cluster_);
  }
  std::string problem =
      run_step(cluster_ != nullptr ? cluster_->start_metadata(new_id) : parts_->metadata.start(new_id));
  if (!problem.empty() || shutdown_.is_stopping()) return problem;
  warn_of_topic_memory(*parts_->metadata.image());
  facts_.cluster_id = parts_->metadata.state().cluster_id();
  if (!settings_.cluster_id.empty() && settings_.cluster_id != facts_.cluster_id &&
      !is_cluster_id_for_new_data_only(config_))
    return "cluster.id=" + excerpt(settings_.cluster_id) + ", but the data directory belongs to cluster " +
           excerpt(facts_.cluster_id);
  return {};
}

/// A dynamic setting takes precedence over the command line, so it would silently replace the requested layout.
/// It may replace the one of storage.layout, or a cluster could not restart after the setting was made.
std::string Broker::Wiring::check_design() {
  const auto image = parts_->metadata.image();
  if (!required_design_) {
    const std::optional<StorageDesign> named = find_design(config_.text("storage.layout"));
    if (named && !design_conflict(*named, *image->broker).empty())
      log(LogLevel::kWarning, "config",
          "a dynamic value of commitlog.relocate overrides storage.layout; `braid config delete` removes it",
          {{"storage.layout", std::string(named->name)}, {"in_effect", std::string(design_of(*image->broker).name)}});
    return {};
  }
  const std::string conflict = design_conflict(*required_design_, *image->broker);
  if (conflict.empty()) return {};
  return conflict + ". To remove the setting, start without --layout and use `braid config delete`";
}

/// Applies the settings that can be altered while the broker runs, now and after each change.
std::string Broker::Wiring::apply_broker_config() {
  const auto apply = [this](const Config& altered) {
    parts_->stores.set_producer_expiration(altered.integer("producer.id.expiration.ms"));
    return network_.set_limits(altered_limits(altered));
  };
  std::string problem = run_step(apply(*parts_->metadata.image()->broker));
  parts_->configs.on_broker_altered([this, apply](const Config& altered) { spawn(loops_.first(), apply(altered)); });
  warn_of_cordoning(*parts_->metadata.image());
  parts_->metadata.listen([](const MetadataChange& change) {
    if (change.before.broker->list(kCordonedLogDirs) != change.after.broker->list(kCordonedLogDirs))
      warn_of_cordoning(change.after);
  });
  return problem;
}

std::string Broker::Wiring::start_services() {
  parts_->indexer.start(*opened_.metadata().files, opened_.metadata().queue_tags());
  queue_formats_ = std::make_unique<QueueFormatService>(parts_->stores, parts_->metadata);
  parts_->groups.start();
  parts_->transactions.start();
  parts_->share_coordinator.start();
  parts_->schedules.start();
  parts_->producer_expiry.start();
  parts_->renew_in_each_file(parts_->stores.metadata_store());
  parts_->directories.start_cleaning([this](const HostedStore& store) { parts_->renew(&store); });
  return run_step(start_authentication(authentication_, parts_->metadata));
}

std::string Broker::Wiring::open_listeners() {
  if (std::string problem = network_.open(parts_->node, facts_); !problem.empty()) return problem;
  monitoring_ = std::make_unique<Monitoring>(
      Monitoring::Sources{settings_, loops_, *parts_, network_, shutdown_, cluster_.get()});
  return monitoring_->open();
}

std::string Broker::Wiring::join_cluster() {
  if (cluster_ == nullptr) return {};
  // The registration can wait long for etcd. Clients in the listen backlog would wait too, and not try another broker.
  network_.set_serving(false);
  network_.start();
  std::string problem = run_step(cluster_->register_broker());
  if (!problem.empty() || shutdown_.is_stopping()) return problem;
  network_.set_serving(true);
  cluster_->start(
      loops_, [this](bool serves) { network_.set_serving(serves); },
      [this](bool aborts) { network_.force_reconnects(aborts); });
  return {};
}

std::string Broker::Wiring::ensure_topic(NewTopic topic) {
  if (shutdown_.is_stopping()) return {};
  if (cluster_ != nullptr)
    return "--topic needs a single broker; in a cluster, use `braid topic create --if-not-exists`";
  if (parts_->metadata.image()->find(topic.name) == nullptr)
    return run_step(create_initial_topic(parts_->topics, std::move(topic)));
  log(LogLevel::kInfo, "broker", "the topic of --topic exists, and is left unchanged", {{"topic", topic.name}});
  return {};
}

void Broker::Wiring::log_banner() const {
  const auto image = parts_->metadata.image();
  log(LogLevel::kInfo, "broker", "Braid " + std::string(version()),
      {{"commit", std::string(revision())},
       {"node.id", std::to_string(settings_.node_id)},
       {"cluster.id", facts_.cluster_id},
       {"design", std::string(design_of(*image->broker).name)},
       {"storage.layout", std::string(config_.text("storage.layout"))},
       {"flush.mode", std::string(image->broker->text("flush.mode"))},
       {"loops", std::to_string(loops_.size())},
       {"topics", std::to_string(image->by_name.size())},
       {"partitions", std::to_string(image->partition_count)}});
  for (const auto& listener : network_.listeners()) {
    const AdvertisedAddress& address = facts_.address_for(listener->name());
    log(LogLevel::kInfo, "broker", "clients connect to " + host_and_port(address.host, address.port),
        {{"listener", address.listener}, {"bound", listener->bound_address()}});
  }
}

int Broker::Wiring::run() {
  if (shutdown_.is_stopping()) {
    log(LogLevel::kInfo, "broker", "stopped during startup");
    return 0;
  }
  log_banner();
  monitoring_->start();
  ClientQuotas& quotas = parts_->quotas;
  quotas.update(parts_->metadata.image()->security->quotas);
  parts_->metadata.listen([&quotas](const MetadataChange& change) { quotas.update(change.after.security->quotas); });
  start_token_upkeep(parts_->node);
  spawn(loops_.first(), parts_->audit.run_upkeep());
  parts_->mirror.start();
  parts_->tiering->start();
  parts_->directories.placement().resume_moves();
  if (cluster_ == nullptr) network_.start();  // see join_cluster()
  loops_.run([this] {
    // Tools that start a broker wait for these words of Kafka's.
    log(LogLevel::kInfo, "broker",
        "[KafkaServer id=" + std::to_string(settings_.node_id) + "] started (Kafka Server started)");
    log(LogLevel::kInfo, "broker",
        "[BrokerLifecycleManager id=" + std::to_string(settings_.node_id) + "] Transitioning from RECOVERY to RUNNING");
    report_service_state(ServiceState::kReady);
    if (!test_options_.on_ready) return;
    std::vector<AdvertisedAddress> addresses;
    for (const auto& listener : network_.listeners()) addresses.push_back(facts_.address_for(listener->name()));
    test_options_.on_ready(addresses);
  });
  request_bytes_.end_waiting();
  fetch_bytes_.end_waiting();
  const int exit_code = shutdown_.close_storage();
  parts_->audit.close();
  log(LogLevel::kInfo, "broker", "stopped", {{"exit_code", std::to_string(exit_code)}});
  return exit_code;
}

bool Broker::Wiring::may_have_hung_threads() const {
  if (parts_ == nullptr) return false;
  const auto is_offline = [](const LogDirectory& directory) { return directory.store == nullptr; };
  const auto has_failed = [this](const HostedStore* store) {
    return store->failed() && store != &parts_->stores.metadata_store();
  };
  return std::ranges::any_of(parts_->stores.directories(), is_offline) ||
         std::ranges::any_of(parts_->stores.all(), has_failed);
}

constexpr storage::UnpacedReason kLaneThreadReason = "every request waits for the lane, also at startup and shutdown";

Broker::Broker(BrokerSettings settings, const Config& config, Authentication& authentication,
               const protocol::Clock& clock, TestOptions test_options)
    : wiring_(std::make_unique<Wiring>(std::move(settings), config, authentication, clock, std::move(test_options))) {}
Broker::~Broker() = default;

std::string Broker::open(const std::optional<StorageDesign>& design) {
  const storage::UnpacedIo unpaced(kLaneThreadReason);
  return wiring_->open(design);
}

std::string Broker::ensure_topic(NewTopic topic) {
  const storage::UnpacedIo unpaced(kLaneThreadReason);
  return wiring_->ensure_topic(std::move(topic));
}

int Broker::run() {
  const storage::UnpacedIo unpaced(kLaneThreadReason);
  return wiring_->run();
}

bool Broker::may_have_hung_threads() const { return wiring_->may_have_hung_threads(); }

}  // namespace braid::broker
