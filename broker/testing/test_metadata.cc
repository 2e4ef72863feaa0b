#include "broker/testing/test_metadata.h"

#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <utility>

#include "broker/metadata/partition_changes.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/random_uuid.h"

namespace braid::broker {
namespace {

Config metadata_test_config(bool clustered, const TestMetadata::Options& options) {
  Config config;
  config.set({"node.id", std::to_string(options.node_id), ConfigOrigin::kFile, "test"});
  config.set({"cluster.etcd.timeout.ms", std::to_string(options.commit_timeout_ms), ConfigOrigin::kFile, "test"});
  if (clustered) config.set({"cluster.etcd.endpoints", "http://never-dialed.invalid:1", ConfigOrigin::kFile, "test"});
  return config;
}

}  // namespace

TestMetadata::TestMetadata(storage::LogStore& store, MemoryEtcdServer* server, const Options& options)
    : config(metadata_test_config(server != nullptr, options)),
      stores(lane, {store}, config.integer("producer.id.expiration.ms"), [] {}),
      metadata(registry, config) {
  if (server == nullptr) return;
  etcd = std::make_unique<MemoryEtcd>(*server);
  history = std::make_unique<EtcdHistory>(*etcd, cluster_settings(config), options.limits);
  backend = std::make_unique<EtcdBackend>(lane, metadata.applied(), *history, cluster_settings(config));
  metadata.use_backend(*backend);
}

std::string TestMetadata::start() {
  const std::string cluster_id = protocol::to_text(random_uuid());
  std::optional<std::string> problem;
  boost::asio::co_spawn(loop.context(), metadata.start(cluster_id),
                        [&](const std::exception_ptr&, std::string text) { problem = std::move(text); });
  while (!problem) loop.context().run_one();
  return *problem;
}

TestMetadata::Outcome TestMetadata::submit(boost::asio::awaitable<protocol::Result<void>> operation) {
  auto outcome = std::make_shared<Outcome::element_type>();
  boost::asio::co_spawn(
      loop.context(), std::move(operation),
      [outcome](const std::exception_ptr&, const protocol::Result<void>& result) { *outcome = result; });
  return outcome;
}

boost::system::error_code TestMetadata::finish(const Outcome& outcome) {
  while (!*outcome) loop.context().run_one();
  return (*outcome)->error();
}

DecideMetadata TestMetadata::increment() const {
  return [this] { return MetadataDecision{record_of_producer_ids(counter() + 1)}; };
}

protocol::Uuid TestMetadata::topic_id(int number) {
  return protocol::uuid_from_halves(7, static_cast<std::uint64_t>(number));
}

DecideMetadata TestMetadata::create_topic(int number, const std::vector<std::int32_t>& replicas) const {
  TopicImage topic;
  topic.id = topic_id(number);
  PartitionChanges changes;
  if (metadata.clustered()) changes.set(topic, 0, {.replicas = replicas, .isr = replicas, .leader = replicas.front()});
  const std::string name = std::string("t").append(std::to_string(number));
  return [records = changes.records(records_of_topic(topic.id, name, 1, {}))] { return records; };
}

}  // namespace braid::broker
