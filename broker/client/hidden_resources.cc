#include "broker/client/hidden_resources.h"

#include <fmt/core.h>

#include <string_view>
#include <vector>

#include "broker/client/configs.h"
#include "broker/client/limits.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/15_describe_groups.h"

namespace braid::client {
namespace {

constexpr std::string_view kUnmentionedResourceName = "-braid-rights-check";

}  // namespace

Outcome<> require_no_hidden_topics(Connection& broker, const std::function<bool(const std::string&)>& is_listed,
                                   std::set<std::string> suspects, const Deadline& deadline) {
  const auto all = list_config_resources_on(broker, ConfigResourceType::kTopic, deadline);
  if (all.has_value()) {
    for (const std::string& name : *all)
      if (!is_listed(name)) suspects.insert(name);
  } else if (all.error().code == protocol::ErrorCode::kUnsupportedVersion ||
             all.error().code == protocol::ErrorCode::kClusterAuthorizationFailed) {
    suspects.emplace(kUnmentionedResourceName);
  } else {
    return all.error();
  }
  if (suspects.empty()) return {};
  // A suspect may also be a topic that was created or deleted meanwhile.
  std::vector<protocol::MetadataRequestTopic> topics;
  topics.reserve(suspects.size());
  for (const std::string& name : suspects) topics.push_back({.name = name});
  const protocol::MetadataRequest request{.topics = topics, .allow_auto_topic_creation = false};
  TRY(const auto response, broker.call<protocol::MetadataResponse>(request, deadline.within(kRequestSecondsMax)));
  for (const auto& topic : response.topics) {
    if (topic.error_code != protocol::ErrorCode::kTopicAuthorizationFailed) continue;
    const std::string_view name = topic.name.value_or("");
    return require_no_error(
        name == kUnmentionedResourceName ? "describe all topics" : fmt::format("describe topic {}", name),
        topic.error_code);
  }
  return {};
}

Outcome<bool> hides_groups(Connection& broker, const Deadline& deadline) {
  const protocol::DescribeGroupsRequest request{.groups = {&kUnmentionedResourceName, 1}};
  TRY(const auto response, broker.call<protocol::DescribeGroupsResponse>(request, deadline.within(kRequestSecondsMax)));
  return !response.groups.empty() &&
         response.groups.front().error_code == protocol::ErrorCode::kGroupAuthorizationFailed;
}

}  // namespace braid::client
