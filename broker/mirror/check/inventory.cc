#include "broker/mirror/check/inventory.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/client/group_commits.h"
#include "broker/config/excerpt.h"
#include "broker/config/resource_key.h"
#include "broker/mirror/source/source_link.h"
#include "broker/mirror/transactions/source_transactions.h"
#include "broker/security/acl/acl.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/15_describe_groups.h"
#include "protocol/messages/32_describe_configs.h"
#include "protocol/messages/65_describe_transactions.h"

namespace braid::broker {
namespace {
namespace source_inventory {

using protocol::ErrorCode;

/// No application has this name, so only a wildcard or the lack of an authorizer lets the mirror describe it.
constexpr std::string_view kProbeName = "0-braid-mirror-check-probe";
/// A leader or coordinator that moves is back by then. A longer wait would delay every forced promotion.
constexpr double kRetrySeconds = 2;
constexpr std::size_t kGroupsPerStep = 1000;

/// Returns the first of the names that the broker refuses to describe, or an empty one.
Outcome<std::string> find_denied(client::Connection& broker, ResourceType type, const std::vector<std::string>& names,
                                 const client::Deadline& deadline) {
  const std::vector<std::string_view> views(names.begin(), names.end());
  if (type == ResourceType::kTopic) {
    std::vector<protocol::MetadataRequestTopic> topics(views.size());
    for (std::size_t i = 0; i < views.size(); ++i) topics[i].name = views[i];
    const protocol::MetadataRequest request{.topics = topics, .allow_auto_topic_creation = false};
    TRY(const auto response, broker.call<protocol::MetadataResponse>(request, deadline));
    for (const auto& each : response.topics)
      if (each.error_code == ErrorCode::kTopicAuthorizationFailed) return std::string(each.name.value_or(kProbeName));
  } else if (type == ResourceType::kGroup) {
    const protocol::DescribeGroupsRequest request{.groups = views};
    TRY(const auto response, broker.call<protocol::DescribeGroupsResponse>(request, deadline));
    for (const auto& each : response.groups)
      if (each.error_code == ErrorCode::kGroupAuthorizationFailed) return std::string(each.group_id);
  } else {
    const protocol::DescribeTransactionsRequest request{.transactional_ids = views};
    TRY(const auto response, broker.call<protocol::DescribeTransactionsResponse>(request, deadline));
    for (const auto& each : response.transaction_states)
      if (each.error_code == ErrorCode::kTransactionalIdAuthorizationFailed) return std::string(each.transactional_id);
  }
  return std::string();
}

/// One reading of the source.
class Reader {
 public:
  Reader(SourceLink& link, client::Cluster& cluster, const MirrorSettings& settings, client::Deadline deadline)
      : link_(link), cluster_(cluster), settings_(settings), deadline_(deadline) {}

  SourceInventory read() {
    found_.acls = on_any_broker(client::describe_acls_on);
    found_.quotas = on_any_broker(client::describe_quotas_on);
    found_.scram_users = on_any_broker(client::describe_scram_users_on);
    found_.broker_configs = attempt([this](const client::Deadline& limit) { return read_broker_configs(limit); });
    found_.topics.listed = read_topics();
    found_.transactions.listed = attempt([this](const client::Deadline& limit) { return read_transactions(limit); });
    found_.groups.listed = attempt([this](const client::Deadline& limit) { return list_groups(limit); });
    probe(found_.topics, ResourceType::kTopic, &InventoryTopic::name);
    probe(found_.transactions, ResourceType::kTransactionalId, &InventoryTransaction::id);
    if (found_.scram_users.has_error())  // Describe on the cluster also lists all groups
      probe(found_.groups, ResourceType::kGroup, [](const InventoryGroup& group) { return group.summary.id; });
    if (found_.groups.listed.has_value()) read_groups(*found_.groups.listed);
    return std::move(found_);
  }

 private:
  /// One step may take half of the remaining time, so that a silent broker leaves some for the others.
  client::Deadline step() const { return deadline_.within(std::min(deadline_.seconds_left() / 2, kMirrorStepSeconds)); }

  template <class Read>
  std::invoke_result_t<Read, const client::Deadline&> attempt(const Read& read_once) {
    const client::Deadline limit = step();
    return cluster_.retry(limit.within(kRetrySeconds), [&] { return read_once(limit); });
  }

  template <class Read>
  std::invoke_result_t<Read, client::Connection&, const client::Deadline&> on_any_broker(const Read& read_on) {
    using Result = std::invoke_result_t<Read, client::Connection&, const client::Deadline&>;
    return attempt([&](const client::Deadline& limit) -> Result {
      if (broker_ == nullptr || !broker_->is_open()) {
        TRY(broker_, cluster_.any_broker(limit));
      }
      return read_on(*broker_, limit);
    });
  }

  Outcome<client::TopicConfigs> read_broker_configs(const client::Deadline& limit) {
    constexpr std::int8_t kDefaultSource = 5;
    TRY_DO(cluster_.any_broker(limit));
    const std::int32_t id = std::ranges::min(cluster_.live_brokers());
    TRY(client::Connection* const broker, cluster_.broker(id, limit));
    const std::string name = std::to_string(id);
    const protocol::DescribeConfigsRequest::DescribeConfigsResource resource{
        static_cast<std::int8_t>(ConfigResource::kBroker), name, std::nullopt};
    const protocol::DescribeConfigsRequest request{.resources = {&resource, 1}};
    TRY(const auto response, broker->call<protocol::DescribeConfigsResponse>(request, limit));
    if (response.results.size() != 1) return Failure{"a DescribeConfigs response lacks the broker"};
    TRY_DO(client::require_no_error("describe broker " + name, response.results.front().error_code));
    client::TopicConfigs configs;
    for (const auto& each : response.results.front().configs)
      configs[std::string(each.name)] = {std::optional<std::string>(each.value), false,
                                         each.config_source == kDefaultSource};
    return configs;
  }

  Outcome<std::vector<InventoryTopic>> read_topics() {
    TRY(const auto listed, attempt([this](const client::Deadline& limit) { return cluster_.all_topics(limit); }));
    std::vector<InventoryTopic> topics;
    std::vector<std::string> names;
    std::vector<std::size_t> places;
    for (const client::TopicMetadata& topic : listed) {
      if (topic.internal || is_internal_topic(topic.name)) continue;
      if (is_topic_name(topic.name) && settings_.topics.selects(topic.name)) {
        names.push_back(topic.name);
        places.push_back(topics.size());
      }
      const std::size_t replicas = topic.partitions.empty() ? 0 : topic.partitions.front().replicas.size();
      topics.push_back({topic.name, static_cast<std::int32_t>(replicas)});
    }
    Outcome<std::vector<Outcome<client::TopicConfigs>>> described;
    for (std::size_t i = 0; i < names.size(); ++i) {
      const auto describe = [&](client::Connection& broker, const client::Deadline& limit) {
        const auto some = std::span(names).subspan(i, std::min(kMirrorTopicsPerStep, names.size() - i));
        return client::describe_topic_configs_on(broker, some, limit);
      };
      if (i % kMirrorTopicsPerStep == 0 && described.has_value()) described = on_any_broker(describe);
      if (described.has_error()) {
        topics[places[i]].configs = described.error();
      } else {
        topics[places[i]].configs = std::move((*described)[i % kMirrorTopicsPerStep]);
      }
    }
    return topics;
  }

  Outcome<std::vector<InventoryTransaction>> read_transactions(const client::Deadline& limit) {
    link_.limit(limit.seconds_left());
    std::set<std::int64_t> unmatched;
    MirrorNotices notices;
    TRY(const SourceTransactionListing listing, list_source_transactions(link_, unmatched, notices));
    if (!listing.is_complete) return Failure{notices.list().front().message};
    std::map<std::string, bool> by_id;  // two brokers list an id whose coordinator is moving
    for (const SourceTransactionalId& each : listing.ids)
      by_id[each.id] = each.state == TransactionState::kOngoing || each.state == TransactionState::kPrepareCommit ||
                       each.state == TransactionState::kPrepareAbort;
    std::vector<InventoryTransaction> transactions;
    transactions.reserve(by_id.size());
    for (const auto& [id, is_open] : by_id) transactions.push_back({id, is_open});
    return transactions;
  }

  Outcome<std::vector<InventoryGroup>> list_groups(const client::Deadline& limit) {
    TRY_DO(cluster_.any_broker(limit));
    std::map<std::string, client::GroupSummary> by_id;
    for (const std::int32_t id : std::vector(cluster_.live_brokers())) {
      TRY(const auto listed, client::list_groups_of(cluster_, id, limit));
      for (const client::GroupSummary& each : listed) by_id[each.id] = each;
    }
    std::vector<InventoryGroup> groups;
    groups.reserve(by_id.size());
    for (const auto& entry : by_id) groups.push_back({entry.second});
    return groups;
  }

  void read_groups(std::vector<InventoryGroup>& groups) {
    std::vector<client::GroupToFetch> wanted;
    std::vector<InventoryGroup*> places;
    std::set<std::string> configured;
    for (InventoryGroup& group : groups) {
      if (!settings_.groups.selects(group.summary.id)) continue;
      wanted.push_back({group.summary.id, group.summary.type == "share"});
      places.push_back(&group);
      configured.insert(group.summary.id);
    }
    for (std::size_t first = 0; first < wanted.size(); first += kGroupsPerStep) {
      const auto some = std::span(wanted).subspan(first, std::min(kGroupsPerStep, wanted.size() - first));
      const std::vector<client::GroupCommits> fetched = client::fetch_group_commits(cluster_, some, false, step());
      for (std::size_t i = 0; i < fetched.size(); ++i) {
        Outcome<std::set<std::string>>& topics = places[first + i]->topics;
        if (fetched[i].has_error()) {
          topics = fetched[i].error();
          continue;
        }
        for (const client::GroupCommit& commit : *fetched[i]) topics->insert(commit.topic);
      }
    }
    read_group_configs({configured.begin(), configured.end()});
  }

  void read_group_configs(std::vector<std::string> ids) {
    const auto connect = [](client::Connection& broker, const client::Deadline&) -> Outcome<bool> {
      return client::has_group_configs(broker);
    };
    const Outcome<bool> is_supported = on_any_broker(connect);
    if (is_supported.has_error()) found_.group_configs[""] = is_supported.error();
    if (is_supported.has_error() || !*is_supported) return;
    // A group can be configured before it exists. Without this list, those that exist are asked for. Its failure is
    // kept under the empty id.
    if (auto listed = client::list_configured_groups_on(*broker_, step()); listed.has_value()) {
      ids = *std::move(listed);
      std::erase_if(ids, [this](const std::string& id) { return !settings_.groups.selects(id); });
    } else {
      found_.group_configs[""] = listed.error();
    }
    auto described = client::describe_group_configs_on(*broker_, ids, step());
    for (std::size_t i = 0; i < ids.size(); ++i)
      if (described[i].has_error() || !described[i]->empty()) found_.group_configs[ids[i]] = std::move(described[i]);
  }

  /// Asks for a name that nobody has, and for the unlisted ones that an ACL mentions.
  template <class Item, class NameOf>
  void probe(VisibleItems<Item>& items, ResourceType type, NameOf name_of) {
    if (items.listed.has_error() ||
        (found_.acls.has_error() && found_.acls.error().code == ErrorCode::kSecurityDisabled))
      return;
    std::set<std::string> candidates{std::string(kProbeName)};
    for (std::size_t i = 0; found_.acls.has_value() && i < found_.acls->size(); ++i) {
      const client::AclBinding& acl = (*found_.acls)[i];
      if (ResourceType{acl.resource_type} == type && acl.resource_name != kAclWildcard &&
          candidates.size() < kMirrorProbedNamesMax &&
          !std::ranges::binary_search(*items.listed, acl.resource_name, {}, name_of))
        candidates.insert(acl.resource_name);
    }
    const std::vector<std::string> names(candidates.begin(), candidates.end());
    const Outcome<std::string> denied = on_any_broker([&](client::Connection& broker, const client::Deadline& limit) {
      return find_denied(broker, type, names, limit);
    });
    if (denied.has_error()) {
      items.hidden = "The source may hide some from the mirror's user: " + denied.error().message;
    } else if (!denied->empty()) {
      items.hidden = "The source may have more than it lists, because the mirror's user lacks Describe on " +
                     (*denied == kProbeName ? "the name *" : excerpt(*denied)) + ". Grant it on the source.";
    }
  }

  SourceLink& link_;
  client::Cluster& cluster_;
  const MirrorSettings& settings_;
  const client::Deadline deadline_;
  client::Connection* broker_ = nullptr;
  SourceInventory found_;
};

}  // namespace source_inventory
}  // namespace

SourceInventory read_source_inventory(SourceLink& link, const MirrorSettings& settings, double seconds) {
  link.limit(seconds);
  const client::Deadline deadline = link.deadline(seconds);
  const Outcome<client::Cluster*> cluster = link.cluster();
  SourceInventory found;
  if (cluster.has_value()) {
    found = source_inventory::Reader(link, **cluster, settings, deadline).read();
  } else {
    const Failure& down = cluster.error();
    found = {{down}, {down}, {down}, {{"", down}}, down, down, down, down};
  }
  link.disconnect();  // checks are rare
  return found;
}

}  // namespace braid::broker
