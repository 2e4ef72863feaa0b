#include "broker/mirror/access/access_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/metadata/security_image.h"
#include "broker/mirror/limits.h"
#include "broker/partition/mirror_state.h"
#include "broker/security/acl/host_pattern.h"

namespace braid::broker {
namespace {
namespace access_plan {

constexpr std::string_view kMoveIsOver = "The source is no longer followed, because all topics are promoted.";
constexpr std::string_view kChangedHere = "It was copied, and then changed or deleted on Braid.";

bool is_user(std::string_view principal) { return principal.starts_with("User:"); }

bool covers_all_names(const Acl& acl) {
  return acl.pattern_type != PatternType::kPrefixed &&
         (acl.pattern_type != PatternType::kLiteral || acl.resource_name == kAclWildcard);
}

/// Whether the ACL's pattern matches one of the sorted topic names.
bool covers_any(const Acl& acl, const std::vector<std::string_view>& topics) {
  if (acl.resource_type != ResourceType::kTopic) return false;
  if (covers_all_names(acl)) return !topics.empty();
  const auto first = std::ranges::lower_bound(topics, acl.resource_name);
  if (first == topics.end()) return false;
  return acl.pattern_type == PatternType::kPrefixed ? first->starts_with(acl.resource_name)
                                                    : *first == acl.resource_name;
}

/// Whether some request may match both. It ignores hosts and operations, and so errs on the side of true.
bool may_overlap(const Acl& grant, const Acl& deny) {
  const auto includes = [](const Acl& wide, const Acl& narrow) {
    return covers_all_names(wide) || wide.resource_name == narrow.resource_name ||
           (wide.pattern_type == PatternType::kPrefixed && narrow.resource_name.starts_with(wide.resource_name));
  };
  const bool shares_principal = grant.principal == deny.principal || grant.principal == kWildcardPrincipal ||
                                deny.principal == kWildcardPrincipal || !is_user(deny.principal);
  return grant.resource_type == deny.resource_type && shares_principal &&
         (includes(grant, deny) || includes(deny, grant));
}

bool restricts(const AclDifference& difference) {
  return (difference.acl.permission == AclPermission::kAllow) == difference.is_removal;
}

/// What decides whether one change of an ACL is safe.
class AclRules {
 public:
  AclRules(const MetadataImage& image, const std::set<std::string>& source_topics)
      : security_(*image.security),
        progress_(move_progress(image)),
        is_open_(image.broker->boolean("allow.everyone.if.no.acl.found")),
        has_cluster_acl_(security_.acls->evaluate("", "", kClusterResource).has_value()) {
    for (const auto& topic : image.by_name) {
      const MirrorState* const state = image.stored_topic(*topic).settings->mirror.get();
      if (topic->settings->view && !source_topics.contains(topic->name)) own_views_.emplace_back(topic->name);
      if (state == nullptr && !is_internal_topic(topic->name)) own_topics_.emplace_back(topic->name);
      if (state != nullptr && state->phase != MirrorPhase::kMirroring) promoted_topics_.emplace_back(topic->name);
    }
  }

  AclDifference addition(const Acl& acl) const {
    if (const std::string_view invalid = acl_objection(acl); !invalid.empty()) return {acl, false, invalid, false};
    if (!is_user(acl.principal)) return {acl, false, "Braid has only principals of the type User.", false};
    if (security_.mirrored_acls.contains(acl)) return {acl, false, kChangedHere};
    if (acl.resource_type == ResourceType::kCluster && acl.permission == AclPermission::kDeny)
      return {acl, false, "A Deny on the cluster could lock out Braid's administrators or brokers."};
    if (acl.resource_type == ResourceType::kCluster && is_open_ && !has_cluster_acl_)
      return {acl, false,
              "With allow.everyone.if.no.acl.found, the first ACL on the cluster could lock out Braid's administrators "
              "or brokers. Give them an ACL first."};
    if (covers_any(acl, own_topics_)) return {acl, false, "It would also apply to a topic on Braid that is no mirror."};
    // A view has its own ACLs, so it would expose a mirror's records under another name.
    if (acl.permission == AclPermission::kAllow && covers_any(acl, own_views_))
      return {acl, false, "It would also apply to a view that only Braid has."};
    return {acl, false, progress_obstacle(acl, acl.permission == AclPermission::kDeny || is_open_)};
  }

  /// `source` is sorted.
  AclDifference removal(const Acl& acl, const std::vector<Acl>& source) const {
    if (!security_.acls->contains(acl)) return {acl, true};  // only the memory of the copy is left
    const auto is_successor = [&](const Acl& other) { return security_.acls->contains(other); };
    const auto pattern = [](const Acl& of) { return Acl{of.resource_type, of.pattern_type, of.resource_name}; };
    if (is_open_ && std::ranges::none_of(std::ranges::equal_range(source, pattern(acl), {}, pattern), is_successor))
      return {acl, true, "With allow.everyone.if.no.acl.found, deleting it could open the resource to everyone."};
    return {acl, true, progress_obstacle(acl, true)};
  }

 private:
  /// Operators fence the clients that have moved off the source. That must not reach them here.
  std::string_view progress_obstacle(const Acl& acl, bool affects_others) const {
    if (progress_.is_over()) return kMoveIsOver;
    const bool may_concern_moved =
        acl.resource_type == ResourceType::kTopic ? covers_any(acl, promoted_topics_) : affects_others;
    return progress_.has_promoted && may_concern_moved ? "The change could affect clients of a promoted topic." : "";
  }

  const SecurityImage& security_;
  const MoveProgress progress_;
  const bool is_open_;
  const bool has_cluster_acl_;
  std::vector<std::string_view> own_topics_;
  std::vector<std::string_view> own_views_;
  std::vector<std::string_view> promoted_topics_;
};

/// Without a Deny that the source has, a new Allow or the deletion of another Deny grants more than the source does.
void hold_back_unlimited_grants(std::vector<AclDifference>& differences, const AclSet& present) {
  std::vector<const AclDifference*> denies;
  for (const AclDifference& each : differences)
    if (!each.is_removal && restricts(each) && !each.obstacle.empty()) denies.push_back(&each);
  for (AclDifference& each : differences) {
    if (restricts(each) || !each.is_possible || (each.is_removal && !present.contains(each.acl))) continue;
    bool is_limited = denies.size() > kMirrorHeldDeniesMax;
    for (std::size_t i = 0; i < std::min(denies.size(), kMirrorHeldDeniesMax); ++i) {
      if (!may_overlap(each.acl, denies[i]->acl)) continue;
      is_limited = true;
      each.is_possible = each.is_possible && denies[i]->is_possible;
    }
    if (is_limited && (each.obstacle.empty() || !each.is_possible))
      each.obstacle = "The change would grant too much without a Deny of the source that is not copied.";
  }
}

/// Fills in `owner`. Returns why Braid has no such entity, or nothing.
std::string read_owner(const client::ClientQuota& quota, EntityQuotas& owner) {
  for (const auto& [type, name] : quota.entity) {
    if (find_quota_entity_type(type) == nullptr) return "Braid has no entity type " + excerpt(type) + ".";
    if (name && name->empty()) return "An entity name must not be empty.";
    (type == "user" ? owner.user : type == "ip" ? owner.ip : owner.client_id) = name.value_or("");
  }
  if (quota.entity.empty() || (owner.ip && quota.entity.size() > 1)) return "Braid has no such kind of entity.";
  if (!owner.ip || owner.ip->empty()) return {};
  owner.ip = canonical_address(*owner.ip);
  return owner.ip ? "" : "The entity is not an IP address.";
}

std::string owner_text(const EntityQuotas& owner) {
  client::ClientQuota quota;
  for (const QuotaEntityType& type : kQuotaEntityTypes)
    if (const auto name = owner.entity().*type.member)
      quota.entity.emplace(type.name, name->empty() ? std::nullopt : name);
  return quota_entity_text(quota);
}

}  // namespace access_plan
}  // namespace

MoveProgress move_progress(const MetadataImage& image) {
  MoveProgress progress;
  for (const auto& topic : image.by_name)
    if (const MirrorState* const state = topic->settings->mirror.get())
      (state->phase == MirrorPhase::kMirroring ? progress.has_mirrored : progress.has_promoted) = true;
  return progress;
}

Acl acl_of(const client::AclBinding& binding) {
  return {ResourceType{binding.resource_type},
          PatternType{binding.pattern_type},
          binding.resource_name,
          binding.principal,
          binding.host,
          AclOperation{binding.operation},
          AclPermission{binding.permission}};
}

std::string acl_text(const Acl& acl) {
  return fmt::format("{} {} from {} to {} {}{} {}", acl.permission == AclPermission::kAllow ? "Allow" : "Deny",
                     acl.principal, acl.host, acl_name(acl.operation), acl_name(acl.resource_type),
                     acl.pattern_type == PatternType::kPrefixed ? " prefix" : "", acl.resource_name);
}

std::vector<AclDifference> compare_acls(std::span<const client::AclBinding> source, const MetadataImage& local,
                                        const std::set<std::string>& source_topics) {
  std::vector<Acl> theirs;
  theirs.reserve(source.size());
  for (const client::AclBinding& binding : source) theirs.push_back(acl_of(binding));
  std::ranges::sort(theirs);
  theirs.erase(std::unique(theirs.begin(), theirs.end()), theirs.end());
  const access_plan::AclRules rules(local, source_topics);
  std::vector<AclDifference> differences;
  for (const Acl& acl : theirs)
    if (!local.security->acls->contains(acl)) differences.push_back(rules.addition(acl));
  for (const Acl& acl : local.security->mirrored_acls.find({}))
    if (!std::ranges::binary_search(theirs, acl)) differences.push_back(rules.removal(acl, theirs));
  access_plan::hold_back_unlimited_grants(differences, *local.security->acls);
  std::ranges::stable_partition(differences, access_plan::restricts);
  return differences;
}

std::string quota_entity_text(const client::ClientQuota& quota) {
  std::string text;
  for (auto part = quota.entity.rbegin(); part != quota.entity.rend(); ++part)  // the user comes first
    text += fmt::format("{}{}={}", text.empty() ? "" : " ", part->first, part->second.value_or("(default)"));
  return text;
}

std::vector<QuotaDifference> compare_quotas(std::span<const client::ClientQuota> source, const MetadataImage& local) {
  const SecurityImage& security = *local.security;
  const bool is_over = move_progress(local).is_over();
  std::vector<QuotaDifference> differences;
  QuotaSet theirs;
  for (const client::ClientQuota& quota : source) {
    QuotaDifference difference{{}, quota_entity_text(quota), quota.key, quota.value};
    difference.obstacle = access_plan::read_owner(quota, difference.owner);
    const QuotaEntity entity = difference.owner.entity();
    const std::string_view invalid = quota_objection(entity, quota.key, quota.value);
    if (difference.obstacle.empty() && !invalid.empty()) difference.obstacle = excerpt(quota.key).append(invalid);
    difference.is_possible = difference.obstacle.empty();
    if (difference.is_possible) {
      const QuotaKind kind = *find_quota_kind(quota.key);
      if (theirs.limit(entity, kind)) continue;  // another spelling of an address
      theirs.set(entity, kind, quota.value);
      const std::optional<double> ours = security.quotas->limit(entity, kind);
      const std::optional<double> copied = security.mirrored_quotas.limit(entity, kind);
      if (ours == quota.value) continue;
      if (is_over) difference.obstacle = access_plan::kMoveIsOver;
      if (ours != copied) difference.obstacle = copied ? access_plan::kChangedHere : "Braid has a limit of its own.";
    }
    differences.push_back(std::move(difference));
  }
  for (const auto& copied : security.mirrored_quotas) {
    for (const auto& [kind, limit] : copied->limits) {
      const std::optional<double> ours = security.quotas->limit(copied->entity(), kind);
      if (theirs.limit(copied->entity(), kind) || (ours && ours != limit) || (!ours && is_over)) continue;
      differences.push_back({{copied->user, copied->client_id, copied->ip, {}},
                             access_plan::owner_text(*copied),
                             std::string(quota_key(kind)),
                             std::nullopt,
                             std::string(is_over ? access_plan::kMoveIsOver : "")});
    }
  }
  return differences;
}

MetadataRecord record_of_difference(const AclDifference& difference) {
  return record_of_mirrored_acl(difference.acl, difference.is_removal);
}

MetadataRecord record_of_difference(const QuotaDifference& difference) {
  return record_of_mirrored_quota(difference.owner.entity(), *find_quota_kind(difference.key), difference.limit);
}

}  // namespace braid::broker
