#include "broker/mirror/check/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "broker/metadata/features.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "broker/mirror/transactions/source_transactions.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {
namespace comparison {

using Status = FindingStatus;

template <class Item>
std::span<const Item> listed_items(const VisibleItems<Item>& items, std::string_view right, FindingList& list) {
  if (!items.hidden.empty()) list.add(Status::kUnknown, "", items.hidden);
  if (items.listed.has_value()) return *items.listed;
  list.add_failure("", items.listed.error(), right);
  return {};
}

void add_unmatched_patterns(const NameFilter& filter, const std::vector<std::string_view>& names, FindingList& list) {
  for (const NamePattern& pattern : filter.unmatched(names))
    list.add(Status::kUnknown, "",
             fmt::format("The pattern {} of {} matches nothing on the source.", pattern.text, pattern.key));
}

void add_stopped_topic(const std::string& name, const MirrorError& error, FindingList& list) {
  const std::string cause = cause_sentence(error.cause, error.message);
  const bool can_start_anew = is_final(error) || error.cause == MirrorCause::kSourceRecreated ||
                              error.cause == MirrorCause::kNameConflict || error.cause == MirrorCause::kRecordsMissing;
  if (error.cause == MirrorCause::kSourceDeleted) {
    list.add(Status::kNotCopied, name, cause + " The command keeps the copy and makes it writable.",
             fix_command("braid mirror promote", {"--force", "--", name}));
  } else if (can_start_anew) {
    list.add(Status::kNotCopied, name,
             cause + " The command deletes Braid's topic with its records, so that the source's is copied.",
             fix_command("braid topic delete", {"--", name}));
  } else {
    list.add(Status::kNotCopied, name, cause);
  }
}

/// Returns false if the mirror has no problem with the topic.
bool add_topic_problem(const std::string& name, const MirrorTopicReport& topic, FindingList& list) {
  if (topic.uncopied_offsets > 0) {
    list.add(topic.source_grows ? Status::kActive : Status::kNotCopied, name, uncopied_offsets_text(topic) + ".");
  } else if (topic.state() == "stopped") {
    add_stopped_topic(name, topic.error, list);
  } else if (topic.phase == MirrorPhase::kMirroring && !topic.error.empty() && topic.partition_count > 0) {
    // It may pass in a moment, and a promotion waits for that.
    list.add(Status::kUnknown, name, cause_sentence(topic.error.cause, topic.error.message));
  } else {
    return false;
  }
  return true;
}

/// The topic that the source's topic is a view of. Empty if it is none, or if its configuration was not read.
std::string viewed_on_source(const InventoryTopic& topic) {
  if (topic.configs.has_error()) return {};
  const auto found = topic.configs->find("view.source");
  return found == topic.configs->end() ? std::string() : found->second.value.value_or("");
}

/// Whether the local topic is the view of a mirror, and the source's topic may be the same view.
bool is_copied_view(const InventoryTopic& theirs, const TopicImage& ours, const MetadataImage& image) {
  return ours.settings->view.has_value() && image.stored_topic(ours).settings->mirror != nullptr &&
         (theirs.configs.has_error() || viewed_on_source(theirs) == ours.settings->view->source);
}

void add_topics(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kTopic, findings);
  const std::span<const InventoryTopic> topics = listed_items(source.topics, "Describe on the topics", list);
  std::set<std::string_view> reported;
  for (const auto& [name, topic] : local.report.topics)
    if ((source.topics.listed.has_value() || !is_transient(topic.error)) && add_topic_problem(name, topic, list))
      reported.insert(name);
  std::vector<std::string_view> names;
  for (const InventoryTopic& topic : topics) {
    names.emplace_back(topic.name);
    if (reported.contains(topic.name)) continue;
    const TopicImage* const ours = local.image.find(topic.name);
    const bool is_mirror =
        ours != nullptr && (ours->settings->mirror != nullptr || is_copied_view(topic, *ours, local.image));
    const std::string viewed = viewed_on_source(topic);
    if (!is_topic_name(topic.name)) {
      list.add(Status::kNotCopied, topic.name, "Braid does not accept the name.");
    } else if (!is_mirror && !local.settings.topics.selects(topic.name)) {
      list.add(Status::kExcluded, topic.name, "mirror.topics or mirror.topics.exclude leaves it out.");
    } else if (!is_mirror && ours != nullptr) {
      add_stopped_topic(topic.name, {std::string(MirrorCause::kNameConflict), "a local topic has this name"}, list);
    } else if (!is_mirror && !viewed.empty() && !local.settings.topics.selects(viewed)) {
      list.add(Status::kNotCopied, topic.name, fmt::format("It is a view of {}, which is not mirrored.", viewed));
    } else {
      list.add(Status::kCopied, topic.name);
    }
  }
  if (source.topics.listed.has_value()) add_unmatched_patterns(local.settings.topics, names, list);
}

std::string group_activity(const client::GroupSummary& group, bool has_moved) {
  if (group.protocol == "connect")
    return "The Connect cluster has workers on the source. Stop them first; their state moves with their topics.";
  const bool is_foreign = group.type == "classic" && !group.protocol.empty() && group.protocol != "consumer";
  return fmt::format("The {} group has members on the source{}. Stop them first, or records are processed twice.",
                     is_foreign ? group.protocol : group.type, has_moved ? " and on Braid" : "");
}

void add_group(const InventoryGroup& group, const MirrorGroupReport* copy, const LocalInventory& local,
               FindingList& list) {
  const std::string& id = group.summary.id;
  const std::string& state = group.summary.state;
  const bool is_active = !state.empty() && state != "Empty" && state != "Dead";
  if (state.empty()) list.add(Status::kUnknown, id, "The source does not say whether the group has members.");
  if (is_active) list.add(Status::kActive, id, group_activity(group.summary, copy != nullptr && copy->has_moved));
  if (!local.settings.groups.selects(id)) {
    list.add(Status::kExcluded, id, "mirror.groups or mirror.groups.exclude leaves it out.");
  } else if (group.topics.has_error()) {
    Finding& added = list.add_failure(id, group.topics.error(), "Describe on the group");
    if (group.topics.error().code == protocol::ErrorCode::kGroupAuthorizationFailed) added.status = Status::kNotCopied;
  } else if (group.summary.type == "share" && !all_brokers_support(local.image, FeatureLevel::kMigration)) {
    list.add(Status::kNotCopied, id, "Share groups are copied only once all brokers have been upgraded.");
  } else if (copy != nullptr && copy->state() == MirrorGroupState::kFailed) {
    list.add(Status::kNotCopied, id, cause_sentence(copy->error.cause, copy->error.message));
  } else {
    std::vector<std::string_view> left_out;
    bool has_promoted = false;
    for (const std::string& name : *group.topics) {
      const TopicImage* const ours = local.image.find_stored(name);
      const bool is_copied = ours != nullptr ? ours->settings->mirror != nullptr : local.settings.topics.selects(name);
      if (!is_copied) left_out.emplace_back(name);
      if (is_copied && ours != nullptr && ours->settings->mirror->phase != MirrorPhase::kMirroring) has_promoted = true;
    }
    if (!left_out.empty()) {
      list.add(Status::kExcluded, id,
               fmt::format("Its offsets in topics that are not mirrored stay behind: {}.", fmt::join(left_out, ", ")));
    } else if (has_promoted) {
      list.add(Status::kUnknown, id, "Its offsets in promoted topics are no longer copied or compared.").needs_action =
          false;
    } else if (!is_active && !state.empty()) {
      list.add(Status::kCopied, id);
    }
  }
}

void add_groups(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kGroup, findings);
  const MirrorGroupsReport& report = local.report.groups;
  std::map<std::string_view, const MirrorGroupReport*> copies;
  std::int64_t unnamed = report.count(MirrorGroupState::kFailed);
  for (const MirrorGroupReport& each : report.listed) {
    copies.emplace(each.id, &each);
    if (each.state() == MirrorGroupState::kFailed) --unnamed;
  }
  std::vector<std::string_view> names;
  for (const InventoryGroup& group : listed_items(source.groups, "Describe on the groups", list)) {
    names.emplace_back(group.summary.id);
    const auto copy = copies.find(group.summary.id);
    add_group(group, copy != copies.end() ? copy->second : nullptr, local, list);
    if (copy == copies.end() && group.topics.has_error()) --unnamed;
  }
  if (source.groups.listed.has_value()) add_unmatched_patterns(local.settings.groups, names, list);
  if (unnamed > 0)
    list.add(Status::kNotCopied, "", "More groups cannot be copied. The brokers' logs name them.").count = unnamed;
}

void add_transactions(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kTransactionalId, findings);
  std::set<std::string> noticed;
  for (const auto& [kind, notices] : local.report.notices.by_kind()) {
    const bool is_hidden = kind == TransactionNotice::kHidden;
    if (!is_hidden && kind != TransactionNotice::kInUse && kind != TransactionNotice::kNotCopied) continue;
    for (const auto& [item, message] : notices.messages) {
      if (item.empty() && (is_hidden || source.transactions.listed.has_error())) continue;  // the inventory says so too
      list.add(is_hidden ? Status::kUnknown : Status::kNotCopied, is_hidden ? "producer id " + item : item,
               cause_sentence(kind, message));
      if (!is_hidden) noticed.insert(item);
    }
    if (notices.omitted > 0)
      list.add(is_hidden ? Status::kUnknown : Status::kNotCopied, "", kind + ": there are too many to name.").count =
          notices.omitted;
  }
  for (const InventoryTransaction& each :
       listed_items(source.transactions, "Describe on the transactional ids", list)) {
    if (each.is_open) {
      list.add(Status::kActive, each.id,
               "It has an open transaction on the source. Let its producer finish, and stop it.");
    } else if (!noticed.contains(each.id) && !noticed.contains("")) {
      list.add(Status::kCopied, each.id);
    }
  }
}

/// What a client needs to read the same thing about Braid, beyond Alter on the cluster. None if that is enough.
std::optional<std::pair<AclOperation, AclResource>> right_to_see(const Finding& finding) {
  using enum AclOperation;
  if (finding.kind == FindingKind::kBrokerConfig || finding.kind == FindingKind::kQuota)
    return std::pair(kDescribeConfigs, kClusterResource);
  if (finding.item.empty()) return std::nullopt;
  if (finding.kind == FindingKind::kTopicConfig) return std::pair(kDescribeConfigs, topic_resource(finding.item));
  if (finding.kind == FindingKind::kGroupConfig) return std::pair(kDescribeConfigs, group_resource(finding.item));
  if (finding.kind == FindingKind::kTransactionalId)
    return std::pair(kDescribe, transactional_id_resource(finding.item));
  return std::pair(kDescribe, kClusterResource);
}

}  // namespace comparison
}  // namespace

std::string cause_sentence(std::string_view subject, std::string_view cause) {
  return fmt::format("{}: {}{}", subject, cause, cause.ends_with('.') ? "" : ".");
}

Finding& FindingList::add(std::string_view status, std::string_view item, std::string_view message, FixCommand fix) {
  constexpr std::size_t kCommandBytesMax = 16 << 10;
  const bool needs_action =
      status == FindingStatus::kNotCopied || status == FindingStatus::kActive || status == FindingStatus::kUnknown;
  if (fix.arguments.size() > kCommandBytesMax) fix = {};
  return all_.emplace_back(
      Finding{std::string(kind_), std::string(status), protocol::to_valid_utf8(item, kMirrorMessageBytesMax),
              protocol::to_valid_utf8(message, kMirrorMessageBytesMax), needs_action, std::move(fix)});
}

Finding& FindingList::add_failure(std::string_view item, const Failure& failure, std::string_view right) {
  using enum protocol::ErrorCode;
  if (failure.code == kClusterAuthorizationFailed || failure.code == kTopicAuthorizationFailed ||
      failure.code == kGroupAuthorizationFailed || failure.code == kTransactionalIdAuthorizationFailed)
    return add(FindingStatus::kUnknown, item, fmt::format("On the source, the mirror's user needs {}.", right));
  return add(FindingStatus::kUnknown, item, cause_sentence("It cannot be read from the source", failure.message));
}

std::vector<Finding> compare_clusters(const SourceInventory& source, const LocalInventory& local) {
  std::vector<Finding> findings;
  comparison::add_topics(source, local, findings);
  comparison::add_groups(source, local, findings);
  comparison::add_transactions(source, local, findings);
  add_config_findings(source, local, findings);
  add_access_findings(source, local, findings);
  return findings;
}

void hide_findings(std::vector<Finding>& findings, const Permissions& permissions) {
  if (permissions.unrestricted()) return;
  std::map<std::string, std::string> messages;  // by kind
  std::erase_if(findings, [&](const Finding& finding) {
    const auto right = comparison::right_to_see(finding);
    if (!right || permissions.allows(right->first, right->second)) return false;
    messages.try_emplace(finding.kind,
                         fmt::format("Some are not shown, because you lack {} on their {} resource on Braid.",
                                     acl_name(right->first), acl_name(right->second.type)));
    return true;
  });
  for (const auto& [kind, message] : messages) FindingList(kind, findings).add(FindingStatus::kUnknown, "", message);
}

void bound_findings(std::vector<Finding>& findings) {
  struct Tally {
    std::size_t named = 0;
    std::optional<Finding> rest = {};
  };
  std::map<std::tuple<std::string, std::string, bool>, Tally> tallies;
  std::erase_if(findings, [&](const Finding& finding) {
    Tally& tally = tallies[{finding.kind, finding.status, finding.needs_action}];
    if (finding.item.empty() || ++tally.named <= kMirrorFindingsPerStatusMax) return false;
    if (!tally.rest)
      tally.rest = {finding.kind, finding.status, "", "There are too many to name.", finding.needs_action, {}, 0};
    tally.rest->count += finding.count;
    return true;
  });
  for (auto& [key, tally] : tallies)
    if (tally.rest) findings.push_back(*std::move(tally.rest));
}

}  // namespace braid::broker
