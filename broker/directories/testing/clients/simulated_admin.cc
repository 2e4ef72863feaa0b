#include "broker/directories/testing/clients/simulated_admin.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/messages/21_delete_records.h"
#include "protocol/messages/34_alter_replica_log_dirs.h"
#include "protocol/messages/35_describe_log_dirs.h"
#include "protocol/messages/37_create_partitions.h"
#include "protocol/messages/44_incremental_alter_configs.h"

namespace braid::broker {
namespace {

constexpr std::int32_t kAdminTimeoutMs = 30'000;

std::string simulated_topic_name(int number) { return std::string("t").append(std::to_string(number)); }

}  // namespace

std::int32_t SimulatedAdmin::wanted_count(const std::string& topic) const {
  return static_cast<std::int32_t>(std::ranges::count(partitions_, topic, &NamedPartition::topic));
}

void SimulatedAdmin::add_topic(std::int32_t partition_count, const TopicPolicy& policy) {
  const std::string topic = simulated_topic_name(topic_count_++);
  history_.set_policy(topic, policy);
  for (std::int32_t index = 0; index < partition_count; ++index) add_partition(topic);
  count_event("topics", fmt::format("{} {}", topic, policy.configs()));
}

void SimulatedAdmin::add_partition(const std::string& topic) { partitions_.insert({topic, wanted_count(topic)}); }

void SimulatedAdmin::remove_topic(const std::string& topic) {
  history_.deleted(topic);
  std::erase_if(partitions_, [&](const NamedPartition& each) { return each.topic == topic; });
  if (partitions_.empty()) add_topic(2, {});
}

void SimulatedAdmin::create_topic(const std::string& name, std::int32_t partition_count) {
  const auto values = history_.policy(name).configs();
  std::vector<protocol::CreateTopicsRequest::CreatableTopicConfig> configs;
  configs.reserve(values.size());
  for (const auto& [key, value] : values) configs.push_back({key, value});
  const protocol::CreateTopicsRequest::CreatableTopic topic{name, partition_count, 1, {}, configs};
  broker_.exchange(frame_of(protocol::CreateTopicsRequest{{&topic, 1}, kAdminTimeoutMs}, 7));
}

bool SimulatedAdmin::create_quiet_topic(const std::string& topic, std::int32_t partition_count) {
  history_.set_policy(topic, {});
  create_topic(topic, partition_count);
  return broker_.node()->metadata.image()->find(topic) != nullptr;
}

bool SimulatedAdmin::apply() {
  bool is_done = true;
  for (int number = 0; number < topic_count_; ++number) {
    if (broker_.node() == nullptr) return false;
    const std::string name = simulated_topic_name(number);
    const auto image = broker_.node()->metadata.image();
    const TopicImage* const existing = image->find(name);
    const std::int32_t wanted = wanted_count(name);
    if (wanted == (existing == nullptr ? 0 : existing->partition_count)) continue;
    is_done = false;
    if (wanted == 0) {
      const protocol::DeleteTopicsRequest::DeleteTopicState topic{name};
      broker_.exchange(frame_of(protocol::DeleteTopicsRequest{{&topic, 1}, {}, kAdminTimeoutMs}, 6));
    } else if (existing == nullptr) {
      create_topic(name, wanted);
    } else {
      const protocol::CreatePartitionsRequest::CreatePartitionsTopic topic{name, wanted, std::nullopt};
      broker_.exchange(frame_of(protocol::CreatePartitionsRequest{{&topic, 1}, kAdminTimeoutMs}, 3));
    }
  }
  return is_done;
}

bool SimulatedAdmin::move(const NamedPartition& partition, const std::string& directory) {
  using protocol::AlterReplicaLogDirsRequest;
  const AlterReplicaLogDirsRequest::AlterReplicaLogDirTopic topic{partition.topic, {&partition.index, 1}};
  const AlterReplicaLogDirsRequest::AlterReplicaLogDir target{directory, {&topic, 1}};
  const auto response =
      broker_.call<protocol::AlterReplicaLogDirsResponse>(AlterReplicaLogDirsRequest{{&target, 1}}, 2);
  return response != nullptr && response->message.results[0].partitions[0].error_code == protocol::ErrorCode::kNone;
}

bool SimulatedAdmin::throttle_moves(bool is_throttled) {
  return alter_broker("", "replica.alter.log.dirs.io.max.bytes.per.second",
                      is_throttled ? std::optional("1") : std::nullopt);
}

bool SimulatedAdmin::cordon(const std::vector<std::string>& directories) {
  return alter_broker("1", "cordoned.log.dirs", fmt::to_string(fmt::join(directories, ",")));
}

bool SimulatedAdmin::alter_broker(std::string_view node, std::string_view key, std::optional<std::string_view> value) {
  using protocol::IncrementalAlterConfigsRequest;
  constexpr std::int8_t kBrokerResource = 4;
  constexpr std::int8_t kSet = 0;
  constexpr std::int8_t kDelete = 1;
  const IncrementalAlterConfigsRequest::AlterableConfig config{key, value ? kSet : kDelete, value};
  const IncrementalAlterConfigsRequest::AlterConfigsResource resource{kBrokerResource, node, {&config, 1}};
  const auto response =
      broker_.call<protocol::IncrementalAlterConfigsResponse>(IncrementalAlterConfigsRequest{{&resource, 1}}, 1);
  return response != nullptr && response->message.responses[0].error_code == protocol::ErrorCode::kNone;
}

bool SimulatedAdmin::delete_records(const NamedPartition& partition, std::int64_t below) {
  return delete_records(partition.topic, {{partition.index, below}});
}

bool SimulatedAdmin::delete_records(const std::string& topic, const std::map<std::int32_t, std::int64_t>& below) {
  using protocol::DeleteRecordsRequest;
  std::vector<DeleteRecordsRequest::DeleteRecordsPartition> places;
  places.reserve(below.size());
  for (const auto& [index, offset] : below) {
    history_.deleted({topic, index}, offset);
    places.push_back({index, offset});
  }
  const DeleteRecordsRequest::DeleteRecordsTopic named{topic, places};
  const auto response =
      broker_.call<protocol::DeleteRecordsResponse>(DeleteRecordsRequest{{&named, 1}, kAdminTimeoutMs}, 2);
  return response != nullptr && std::ranges::all_of(response->message.topics[0].partitions, [](const auto& each) {
           return each.error_code == protocol::ErrorCode::kNone;
         });
}

bool SimulatedAdmin::alter(const std::string& topic, const TopicPolicy& policy) {
  using protocol::IncrementalAlterConfigsRequest;
  constexpr std::int8_t kTopicResource = 2;
  history_.set_policy(topic, policy);
  const auto values = policy.configs();
  std::vector<IncrementalAlterConfigsRequest::AlterableConfig> configs;
  configs.reserve(values.size());
  for (const auto& [key, value] : values) configs.push_back({.name = key, .value = value});
  const IncrementalAlterConfigsRequest::AlterConfigsResource resource{kTopicResource, topic, configs};
  const auto response =
      broker_.call<protocol::IncrementalAlterConfigsResponse>(IncrementalAlterConfigsRequest{{&resource, 1}}, 1);
  return response != nullptr && response->message.responses[0].error_code == protocol::ErrorCode::kNone;
}

std::map<std::string, DescribedUse> SimulatedAdmin::describe_directories() {
  const auto response =
      broker_.call<protocol::DescribeLogDirsResponse>(protocol::DescribeLogDirsRequest{std::nullopt}, 4);
  protocol::check(response != nullptr, "a running broker describes its directories");
  std::map<std::string, DescribedUse> directories;
  for (const auto& result : response->message.results) {
    DescribedUse& use = directories[std::string(result.log_dir)];
    for (const auto& topic : result.topics) {
      for (const auto& each : topic.partitions) {
        use.partitions.insert({std::string(topic.name), each.partition_index});
        use.bytes += each.partition_size;
        use.is_move_target = use.is_move_target || each.is_future_key;
      }
    }
  }
  return directories;
}

}  // namespace braid::broker
