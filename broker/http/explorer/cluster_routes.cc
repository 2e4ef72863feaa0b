#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/model/cluster_image.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/http/replication_figures.h"
#include "broker/partition/hosted_replica.h"
#include "broker/runtime/pacer.h"

namespace braid::broker {
namespace {

/// The metadata of one moment, in which a single broker appears as a cluster of one.
class ClusterView {
 public:
  explicit ClusterView(const Node& node) : image_(node.metadata.image()), members_(*image_->cluster) {
    const BrokerId self = image_->node_id;
    unreplicated_ = {.replicas = {self}, .isr = {self}, .leader = self};
    if (image_->clustered()) return;
    BrokerRegistration broker{.id = self, .status = {.alive = true}, .rack = node.facts.rack};
    for (const AdvertisedAddress& address : node.facts.addresses)
      broker.endpoints.push_back({address.listener, address.host, address.port});
    members_.brokers.emplace(self, std::move(broker));
    members_.controller = self;
  }

  const MetadataImage& image() const { return *image_; }
  const ClusterImage& members() const { return members_; }
  const PartitionState& state(const TopicImage& topic, std::int32_t index) const {
    const PartitionState* const found = topic.partitions.find(index);
    return found == nullptr ? unreplicated_ : *found;
  }

 private:
  const std::shared_ptr<const MetadataImage> image_;
  ClusterImage members_;
  PartitionState unreplicated_;
};

struct BrokerLoad {
  std::int64_t leaders = 0;
  std::int64_t replicas = 0;
};

json::object registration_json(const BrokerRegistration& broker, const BrokerLoad& load) {
  json::array endpoints;
  for (const Endpoint& endpoint : broker.endpoints)
    endpoints.emplace_back(endpoint.name + "://" + host_and_port(endpoint.host, endpoint.port));
  const char* const live_state = broker.status.stopping && !broker.status.disk_full ? "stopping" : "active";
  return {{"id", broker.id},
          {"state", broker.status.alive ? live_state : "fenced"},
          {"disk_full", broker.status.disk_full},
          {"rack", broker.rack.empty() ? json::value() : json::value(broker.rack)},
          {"endpoints", std::move(endpoints)},
          {"leaders", load.leaders},
          {"replicas", load.replicas}};
}

HttpReply brokers_response(const ClusterView& cluster, std::map<BrokerId, BrokerLoad>& loads,
                           const HealthCounts& counts, ListPage& page) {
  for (const auto& [id, broker] : cluster.members().brokers)
    if (page.selects_next()) page.add(registration_json(broker, loads[id]));
  return page.finish({{"controller", cluster.members().controller},
                      {"partitions", counts.total},
                      {"under_replicated", counts.under_replicated},
                      {"offline", counts.offline},
                      {"reassigning", counts.reassigning}});
}

/// A broker knows the end of its own log and, as the leader, that of each connected follower.
json::value replica_end_json(const Node& node, const Partition* local, BrokerId broker) {
  if (local == nullptr) return nullptr;
  if (broker == node.facts.node_id) return local->view().end.value;
  if (local->replica() == nullptr) return nullptr;
  const std::optional<storage::Offset> end = local->replica()->follower_end(broker);
  return end ? json::value(end->value) : json::value();
}

json::object assignment_json(const Node& node, const ClusterView& cluster, const TopicImage& topic,
                             std::int32_t index) {
  constexpr std::array kModes{"sync", "async", "majority"};
  constexpr std::array kPhaseNames{"serving", "handing_over", "reconfiguring", "electing"};
  const PartitionState& state = cluster.state(topic, index);
  json::array replicas;
  for (const BrokerId broker : state.replicas) {
    replicas.emplace_back(
        json::object{{"broker", broker},
                     {"online", cluster.members().status(broker).alive},
                     {"in_sync", has_broker(state.isr, broker)},
                     {"adding", has_broker(state.adding, broker)},
                     {"removing", has_broker(state.removing, broker)},
                     {"end_offset", replica_end_json(node, node.registry.find(topic.id, index), broker)}});
  }
  const bool clustered = cluster.image().clustered();
  return {{"topic", topic.name},
          {"partition", index},
          {"mode", kModes.at(static_cast<std::size_t>(clustered ? state.mode : topic.settings->replication_mode))},
          {"phase", kPhaseNames.at(static_cast<std::size_t>(state.phase))},
          {"leader", state.leader},
          {"leader_epoch", clustered ? state.leader_epoch : node.metadata.leader_epoch(topic.id, index)},
          {"replicas", std::move(replicas)}};
}

/// The flag that the parameter `only` selects by. Null if it is absent or invalid.
bool PartitionHealth::* health_filter(UrlQuery& query) {
  const auto only = query.text("only");
  if (only == "under_replicated") return &PartitionHealth::under_replicated;
  if (only == "offline") return &PartitionHealth::offline;
  if (only == "reassigning") return &PartitionHealth::reassigning;
  if (only) query.reject("parameter only must be under_replicated, offline or reassigning");
  return nullptr;
}

}  // namespace

boost::asio::awaitable<HttpReply> get_brokers(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);

  const ClusterView cluster(sources.node);
  std::map<BrokerId, BrokerLoad> loads;
  HealthCounts counts;
  Pacer pacer;
  for (const auto& topic : cluster.image().by_name) {
    if (pacer.due()) co_await pacer.yield();
    if (topic->settings->view || !sources.may_describe(topic_resource(topic->name))) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (pacer.due()) co_await pacer.yield();
      counts.add(partition_health(cluster.image(), *topic, index));
      const PartitionState& state = cluster.state(*topic, index);
      ++loads[state.leader].leaders;
      for (const BrokerId broker : state.replicas) ++loads[broker].replicas;
    }
  }
  co_return brokers_response(cluster, loads, counts, page);
}

boost::asio::awaitable<HttpReply> get_replicas(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  const auto name = query.text("topic");
  const auto broker = query.integer("broker", 0, INT32_MAX);
  const auto condition = health_filter(query);
  if (const auto rejection = sources.validate(query, name)) co_return *rejection;

  const ClusterView cluster(sources.node);
  Pacer pacer;
  // Internal topics come last, because their 50 partitions each would fill the first pages.
  for (const bool lists_internal : {false, true}) {
    for (const auto& topic : topics_named(cluster.image(), name)) {
      if (pacer.due()) co_await pacer.yield();
      if (is_internal_topic(topic->name) != lists_internal || topic->settings->view) continue;
      if (!sources.may_describe(topic_resource(topic->name))) continue;
      for (std::int32_t index = 0; index < topic->partition_count; ++index) {
        if (pacer.due()) co_await pacer.yield();
        if (broker && !has_broker(cluster.state(*topic, index).replicas, static_cast<BrokerId>(*broker))) continue;
        if (condition != nullptr && !(partition_health(cluster.image(), *topic, index).*condition)) continue;
        if (page.selects_next()) page.add(assignment_json(sources.node, cluster, *topic, index));
      }
    }
  }
  co_return page.finish();
}

}  // namespace braid::broker
