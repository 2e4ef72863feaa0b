#include "broker/client/cluster.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "protocol/messages/03_metadata.h"
#include "protocol/messages/10_find_coordinator.h"

namespace braid::client {

using protocol::ErrorCode;

namespace {

/// A secured listener accepts a connection from a plaintext client, and then closes it without a reason.
std::string with_security_hint(const Failure& failure, const Address& address, const std::string& option,
                               const Deadline& deadline) {
  const bool plaintext = address.security.tls == nullptr && address.security.sasl == nullptr;
  if (plaintext && failure.retriable && connect_to(address, deadline).has_value())
    return failure.message + "; a listener with TLS or SASL needs " + option;
  return failure.message;
}

std::vector<std::int32_t> broker_ids(std::span<const protocol::BrokerId> brokers) {
  std::vector<std::int32_t> ids;
  ids.reserve(brokers.size());
  for (const protocol::BrokerId id : brokers) ids.push_back(id.value);
  return ids;
}

Outcome<TopicMetadata> to_metadata(const protocol::MetadataResponseTopic& topic) {
  TopicMetadata metadata{std::string(topic.name.value_or("")), topic.topic_id, topic.is_internal};
  metadata.partitions.resize(topic.partitions.size());
  metadata.error = topic.error_code;
  for (const auto& partition : topic.partitions) {
    const auto index = static_cast<std::size_t>(partition.partition_index);
    if (index >= metadata.partitions.size()) return Failure{"a Metadata response has an invalid partition index"};
    metadata.partitions[index] = {std::max(partition.leader_id.value, kNoLeader), broker_ids(partition.replica_nodes),
                                  broker_ids(partition.isr_nodes), partition.leader_epoch};
  }
  return metadata;
}

Outcome<TopicMetadata> to_usable_metadata(const protocol::MetadataResponseTopic& found, IfMissing if_missing) {
  const std::string name(found.name.value_or(""));
  if (found.error_code == ErrorCode::kUnknownTopicOrPartition)
    return Failure{"topic " + name + " does not exist", if_missing != IfMissing::kFail, found.error_code};
  TRY_DO(require_no_error("describe topic " + name, found.error_code));
  if (found.partitions.empty()) return Failure{"topic " + name + " has no partitions yet", true};
  return to_metadata(found);
}

}  // namespace

Outcome<> Cluster::connect(std::span<const Address> bootstrap, const Deadline& deadline) {
  bootstrap_.assign(bootstrap.begin(), bootstrap.end());
  std::string reasons;
  for (std::size_t i = 0; i < bootstrap.size(); ++i) {
    // A silent server must leave time for the others.
    const double share = deadline.seconds_left() / static_cast<double>(bootstrap.size() - i);
    const Deadline limit = deadline.within(i + 1 < bootstrap.size() ? std::min(share, kConnectSecondsMax) : kNever);
    current_ = bootstrap[i];
    const auto found = find_brokers(bootstrap[i], limit);
    if (found.has_value()) return require_reachable_broker(deadline);
    reasons.append(i == 0 ? "" : "; ")
        .append(with_security_hint(found.error(), bootstrap[i], options_.security_option, limit));
  }
  return Failure{reasons};
}

Outcome<> Cluster::require_reachable_broker(const Deadline& deadline) {
  const auto is_current = [this](std::int32_t id) { return brokers_[id].text() == current_.text(); };
  if (std::ranges::any_of(live_brokers_, is_current)) return {};
  std::string reason;
  for (const std::int32_t id : live_brokers_) {
    const auto reached = broker(id, deadline);
    if (reached.has_value()) return {};
    reason = reached.error().message;
  }
  return Failure{reason + " (the address is from the broker's advertised.listeners)"};
}

Outcome<> Cluster::repeat(const Deadline& deadline, const std::function<Outcome<>()>& attempt) {
  std::optional<Failure> failure;
  Outcome<> ended = deadline.poll("the cluster", [&] -> Outcome<bool> {
    const Outcome<> outcome = attempt();
    if (outcome.has_value()) {
      failure.reset();
      return true;
    }
    // An attempt that the deadline cuts short says less than the one before it.
    if (!failure || !outcome.error().retriable || deadline.seconds_left() > 0) failure = outcome.error();
    return !outcome.error().retriable;
  });
  if (!failure) return ended;
  if (ended.has_error()) return Failure{ended.error().message + ": " + failure->message, false, failure->code};
  return *failure;
}

Outcome<Connection*> Cluster::connection_to(const Address& address, const Deadline& deadline) {
  Connection& connection = connections_.try_emplace(address.text(), address, options_.client_id).first->second;
  if (connection.is_open()) return &connection;
  TRY_DO(connection.open(deadline.within(kConnectSecondsMax)));
  return &connection;
}

Outcome<Connection*> Cluster::find_brokers(const Address& address, const Deadline& deadline) {
  TRY(Connection* const connection, connection_to(address, deadline));
  TRY(const auto response,
      connection->call<protocol::MetadataResponse>(protocol::MetadataRequest{}, deadline.within(kRequestSecondsMax)));
  TRY_DO(note_brokers(response));
  current_ = address;
  return connection;
}

template <class MetadataResponse>
Outcome<> Cluster::note_brokers(const MetadataResponse& response) {
  if (response.brokers.empty()) return Failure{"the cluster has no live broker", true};
  controller_id_ = response.controller_id.value;
  live_brokers_.clear();
  for (const auto& listed : response.brokers) {
    brokers_[listed.node_id.value] = address_like_current(listed.host, listed.port);
    live_brokers_.push_back(listed.node_id.value);
  }
  return {};
}

Address Cluster::address_like_current(std::string_view host, std::int32_t port) const {
  return {std::string(host), static_cast<std::uint16_t>(port), current_.security};
}

Outcome<Connection*> Cluster::any_broker(const Deadline& deadline) {
  std::vector<Address> candidates{current_};
  for (const auto& [id, address] : brokers_) candidates.push_back(address);
  candidates.insert(candidates.end(), bootstrap_.begin(), bootstrap_.end());
  std::set<std::string> tried;
  std::string reason;
  for (const Address& address : candidates) {
    if (!tried.insert(address.text()).second) continue;
    auto found = find_brokers(address, deadline.within(has_several_brokers() ? kMetadataSecondsMax : kNever));
    if (found.has_value()) return found;
    if (reason.empty()) reason = found.error().message;
  }
  return Failure{has_several_brokers() ? "no broker of the cluster responds: " + reason : reason,
                 options_.waits_for_restart};
}

Outcome<Connection*> Cluster::controller(const Deadline& deadline) {
  TRY(Connection* const live, any_broker(deadline));
  const Outcome<Address> address = address_of(controller_id_);
  if (address.has_error() || address->text() == live->address().text()) return live;
  auto found = find_brokers(*address, deadline.within(kMetadataSecondsMax));
  if (found.has_value()) return found;
  return live;  // it forwards the request, or responds with NOT_CONTROLLER
}

Outcome<Connection*> Cluster::coordinator(KeyType type, std::string_view key, const Deadline& deadline) {
  TRY(Connection* const live, any_broker(deadline));
  const protocol::FindCoordinatorRequest request{.key = key, .key_type = static_cast<std::int8_t>(type)};
  TRY(const auto response, live->call<protocol::FindCoordinatorResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error(fmt::format("find the coordinator of {}", key), response.error_code, response.error_message));
  return connection_to(address_like_current(response.host, response.port), deadline);
}

Outcome<Address> Cluster::address_of(std::int32_t id) const {
  if (const auto found = brokers_.find(id); found != brokers_.end()) return found->second;
  return Failure{fmt::format("broker {} is not available", id), true};
}

Outcome<Connection*> Cluster::broker(std::int32_t id, const Deadline& deadline) {
  TRY(const Address address, address_of(id));
  return connection_to(address, deadline);
}

Outcome<TopicMetadata> Cluster::topic(const std::string& name, IfMissing if_missing, const Deadline& deadline) {
  TRY(auto found, topics({&name, 1}, if_missing, deadline));
  return std::move(found.at(name));
}

Outcome<ResultsByName<TopicMetadata>> Cluster::topics(Names names, IfMissing if_missing, const Deadline& deadline) {
  TRY(Connection* const live, any_broker(deadline));
  std::vector<protocol::MetadataRequestTopic> wanted;
  for (const std::string& name : names) wanted.push_back({.name = name});
  const protocol::MetadataRequest request{.topics = wanted,
                                          .allow_auto_topic_creation = if_missing == IfMissing::kCreate};
  TRY(const auto response, live->call<protocol::MetadataResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(note_brokers(response));
  ResultsByName<TopicMetadata> results;
  for (const auto& found : response.topics)
    results.emplace(found.name.value_or(""), to_usable_metadata(found, if_missing));
  complete_results(names, {}, results);
  return results;
}

Outcome<std::vector<TopicMetadata>> Cluster::all_topics(const Deadline& deadline) {
  TRY(Connection* const live, any_broker(deadline));
  const protocol::MetadataRequest request{.topics = std::nullopt};
  TRY(const auto response, live->call<protocol::MetadataResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(note_brokers(response));
  std::vector<TopicMetadata> topics;
  for (const auto& listed : response.topics) {
    TRY(TopicMetadata metadata, to_metadata(listed));
    topics.push_back(std::move(metadata));
  }
  std::ranges::sort(topics, {}, &TopicMetadata::name);
  return topics;
}

}  // namespace braid::client
