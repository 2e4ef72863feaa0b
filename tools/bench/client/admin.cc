#include "tools/bench/client/admin.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/messages/22_init_producer_id.h"
#include "tools/bench/client/limits.h"

namespace braid::bench {

using protocol::ApiKey;
using protocol::ErrorCode;

Outcome<> Admin::connect(const Address& bootstrap, const Deadline& deadline) {
  return connect_to_any({&bootstrap, 1}, deadline);
}

Outcome<> Admin::connect_to_any(std::span<const Address> bootstrap, const Deadline& deadline) {
  return cluster_.connect(bootstrap, deadline);
}

Outcome<std::int16_t> Admin::version_of(ApiKey key, const Deadline& deadline) {
  TRY(const client::Connection* const broker, cluster_.any_broker(deadline));
  return broker->version_of(key);
}

Outcome<> Admin::refresh_leaders(Topic& topic, const Deadline& deadline) {
  return cluster_.retry(deadline, [&] { return find_leaders(topic, deadline); });
}

Outcome<> Admin::refresh_cluster_leaders(std::span<Topic> topics, const Deadline& deadline) {
  if (!is_cluster()) return {};
  for (Topic& topic : topics) {
    TRY_DO(refresh_leaders(topic, deadline));
  }
  return {};
}

Outcome<ProducerIdentity> Admin::new_producer(const Deadline& deadline) {
  const protocol::InitProducerIdRequest request{.transactional_id = std::nullopt,
                                                .transaction_timeout_ms = kRequestTimeoutMs};
  return cluster_.retry(deadline, [&] -> Outcome<ProducerIdentity> {
    TRY(client::Connection* const broker, cluster_.any_broker(deadline));
    TRY(const auto response, broker->call<protocol::InitProducerIdResponse>(request, deadline));
    TRY_DO(client::require_no_error("get a producer id", response.error_code));
    return ProducerIdentity{response.producer_id.value, response.producer_epoch};
  });
}

Outcome<> Admin::await_transaction_log(const Deadline& deadline) {
  TRY_DO(cluster_.retry(deadline,
                        [&] { return cluster_.coordinator(client::KeyType::kTransaction, kClientId, deadline); }));
  return {};
}

Outcome<Topic> Admin::create_topic(const NewTopic& wanted, const Deadline& deadline) {
  TRY_DO(request_topic(wanted, deadline));
  return await_topic(wanted, deadline);
}

Outcome<> Admin::request_topic(const NewTopic& wanted, const Deadline& deadline) {
  TRY_DO(version_of(ApiKey::kDeleteTopics, deadline));
  const client::NewTopic first_step{.name = wanted.name,
                                    .partitions = std::min(wanted.partitions, kPartitionsPerRequestMax),
                                    .replication_factor = wanted.replication_factor,
                                    .configs = wanted.configs};
  // If Ctrl-C ended this wait, the cleanup could overtake the creation.
  Outcome<> created = client::create_topic(cluster_, first_step, deadline.uninterruptible());
  const ErrorCode code = created.has_error() ? created.error().code : ErrorCode::kNone;
  if (code == ErrorCode::kNone || code == ErrorCode::kRequestTimedOut) own_topics_.insert(wanted.name);
  if (created.has_error()) return created;
  for (std::int32_t count = kPartitionsPerRequestMax; count < wanted.partitions; count += kPartitionsPerRequestMax) {
    const client::TopicChange step{.partitions = std::min(wanted.partitions, count + kPartitionsPerRequestMax)};
    TRY_DO(client::alter_topic(cluster_, wanted.name, step, deadline));
  }
  return {};
}

Outcome<Topic> Admin::await_topic(const NewTopic& wanted, const Deadline& deadline) {
  Topic topic{.name = wanted.name, .partition_count = wanted.partitions};
  TRY(topic.produce_version, version_of(ApiKey::kProduce, deadline));
  TRY(topic.fetch_version, version_of(ApiKey::kFetch, deadline));
  TRY_DO(refresh_leaders(topic, deadline));
  TRY_DO(offsets(topic, Position::kLatest, deadline));
  return topic;
}

Outcome<> Admin::find_leaders(Topic& topic, const Deadline& deadline) {
  TRY(const auto metadata, cluster_.topic(topic.name, client::IfMissing::kRetry, deadline));
  std::vector<std::int32_t> all;
  all.reserve(static_cast<std::size_t>(topic.partition_count));
  for (std::int32_t partition = 0; partition < topic.partition_count; ++partition) all.push_back(partition);
  topic.leaders.clear();
  for (auto& [id, partitions] : metadata.by_leader(all)) {
    if (id == client::kNoLeader) return metadata.no_leader(partitions.front());
    TRY(Address address, cluster_.address_of(id));
    topic.leaders.push_back({std::move(address), std::move(partitions)});
  }
  return {};
}

Outcome<> Admin::set_configs(const Topic& topic, const Settings& configs, const Deadline& deadline) {
  return client::alter_topic(cluster_, topic.name, {.set = configs}, deadline);
}

Outcome<> Admin::delete_own_topic(const std::string& name, const Deadline& deadline) {
  if (own_topics_.erase(name) == 0) return {};
  TRY(const auto results, client::delete_topics(cluster_, {&name, 1}, deadline));
  const Outcome<std::string>& deleted = results.front();
  if (deleted.has_value() || deleted.error().code == ErrorCode::kUnknownTopicOrPartition) return {};
  return deleted.error();
}

Outcome<Offsets> Admin::offsets(const Topic& topic, Position position, const Deadline& deadline) {
  Topic current = topic;
  client::PartitionOffsets found;
  const auto list_all = [&] -> Outcome<> {
    if (is_cluster()) {
      TRY_DO(find_leaders(current, deadline));
    } else {
      TRY_DO(cluster_.any_broker(deadline));  // ends the retries if the only broker is gone
    }
    for (const Leader& leader : current.leaders) {
      TRY(client::Connection* const broker, cluster_.connection_to(leader.address, deadline));
      TRY_DO(client::list_offsets_on(*broker, topic.name, leader.partitions,
                                     {.timestamp = static_cast<std::int64_t>(position)}, found, deadline));
    }
    return {};
  };
  TRY_DO(cluster_.retry(deadline, list_all));
  Offsets listed(static_cast<std::size_t>(topic.partition_count));
  for (const auto& [partition, offset] : found) listed[static_cast<std::size_t>(partition)] = offset;
  return listed;
}

}  // namespace braid::bench
