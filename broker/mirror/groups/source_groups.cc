#include "broker/mirror/groups/source_groups.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/client/groups.h"
#include "broker/client/topics.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {
namespace {

Outcome<client::Connection*> any_source_broker(SourceLink& link) {
  TRY(client::Cluster* const cluster, link.cluster());
  return cluster->any_broker(link.deadline());
}

void list_configured(SourceLink& link, client::Connection& broker, GroupListing& listing) {
  listing.has_configs = client::has_group_configs(broker);
  if (!listing.has_configs) return;
  const Outcome<std::vector<std::string>> ids = client::list_configured_groups_on(broker, link.deadline());
  if (ids.has_value()) {
    listing.configured.emplace(ids->begin(), ids->end());
  } else if (const MirrorError error = source_group_error(ids.error()); is_transient(error)) {
    keep_worse(listing.error, error);
  } else {
    listing.notice = "the configuration of groups that do not exist on the source is not copied: " + error.message;
  }
}

}  // namespace

Outcome<GroupListing> list_source_groups(SourceLink& link, const MirrorSettings& settings,
                                         UnmatchedPatternLog& unmatched) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(client::Connection* const live, cluster->any_broker(link.deadline()));
  GroupListing listing;
  list_configured(link, *live, listing);
  for (const std::int32_t broker : cluster->live_brokers()) {
    const auto groups = client::list_groups_of(*cluster, broker, link.deadline());
    if (groups.has_error()) {
      keep_worse(listing.error, source_error(groups.error()));
      continue;
    }
    for (const client::GroupSummary& group : *groups) listing.groups[group.id] = {group.type, broker};
  }
  std::vector<std::string_view> ids;
  ids.reserve(listing.groups.size());
  for (const auto& entry : listing.groups) ids.emplace_back(entry.first);
  if (listing.configured) ids.insert(ids.end(), listing.configured->begin(), listing.configured->end());
  if (listing.error.empty()) unmatched.warn(settings.groups.unmatched(ids));
  std::erase_if(listing.groups, [&](const auto& entry) { return !settings.groups.selects(entry.first); });
  if (listing.configured)
    std::erase_if(*listing.configured, [&](const std::string& id) { return !settings.groups.selects(id); });
  return listing;
}

std::vector<SourceGroup> read_source_groups(SourceLink& link, std::span<const GroupQuery> queries,
                                            bool require_stable) {
  std::vector<client::GroupToFetch> to_fetch;
  std::vector<std::string> to_describe;
  for (const GroupQuery& query : queries) {
    if (query.reads_offsets) to_fetch.push_back({query.id, query.is_share});
    if (query.reads_config) to_describe.push_back(query.id);
  }
  const Outcome<client::Cluster*> cluster = link.cluster();
  auto commits = cluster.has_value() ? client::fetch_group_commits(**cluster, to_fetch, require_stable, link.deadline())
                                     : std::vector<client::GroupCommits>(to_fetch.size(), cluster.error());
  std::vector<Outcome<client::GroupConfigs>> configs;
  if (!to_describe.empty()) {
    const Outcome<client::Connection*> broker = any_source_broker(link);
    if (broker.has_error()) configs.assign(to_describe.size(), broker.error());
    if (broker.has_value()) configs = client::describe_group_configs_on(**broker, to_describe, link.deadline());
  }
  std::vector<SourceGroup> groups(queries.size());
  auto next_commits = commits.begin();
  auto next_configs = configs.begin();
  for (std::size_t i = 0; i < queries.size(); ++i) {
    if (queries[i].reads_offsets) groups[i].commits.emplace(std::move(*next_commits++));
    if (queries[i].reads_config) groups[i].configs.emplace(std::move(*next_configs++));
  }
  return groups;
}

Outcome<ConfirmedTopics> confirm_source_topics(SourceLink& link, const FollowedTopics& topics) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(const std::vector<client::TopicMetadata> listed, cluster->all_topics(link.deadline()));
  const auto find = [&](const std::string& name) {
    const auto found = std::ranges::lower_bound(listed, name, {}, &client::TopicMetadata::name);
    return found != listed.end() && found->name == name && found->error == protocol::ErrorCode::kNone ? &*found
                                                                                                      : nullptr;
  };
  ConfirmedTopics confirmed;
  std::vector<std::string> views;
  for (const auto& [name, topic] : topics) {
    const client::TopicMetadata* const stored = find(topic.stored_name);
    const protocol::Uuid& known = topic.mirror->source_id;
    if (stored == nullptr || (!known.unset() && !stored->id.unset() && known != stored->id)) continue;
    confirmed[name] = {topic.id, {}, name != topic.stored_name};
    if (name != topic.stored_name && find(name) != nullptr) views.push_back(name);
  }
  if (views.empty()) return confirmed;
  TRY(client::Connection* const broker, any_source_broker(link));
  TRY(const auto described, client::describe_topic_configs_on(*broker, views, link.deadline()));
  for (std::size_t i = 0; i < views.size(); ++i) {
    if (described[i].has_error() && described[i].error().retriable) confirmed.erase(views[i]);
    if (described[i].has_error()) continue;
    const auto viewed = described[i]->find("view.source");
    confirmed[views[i]].is_other_view =
        viewed == described[i]->end() || viewed->second.value != topics.at(views[i]).stored_name;
  }
  return confirmed;
}

}  // namespace braid::broker
