#include "tools/cli/admin/lockout.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>

#include "tools/cli/admin/limits.h"

namespace braid::broker {
namespace {

/// What a principal without ACLs of its own may do with a name that only this pattern singles out. None if no ACL
/// covers that name.
std::optional<AclOperations> public_rights(const AclSet& acls, const Acl& pattern) {
  std::string name(pattern.resource_name);
  if (pattern.pattern_type == PatternType::kPrefixed) name += '\0';
  return acls.evaluate(kWildcardPrincipal, "", {pattern.resource_type, name});
}

std::string acl_pattern_text(const Acl& pattern) {
  if (pattern.resource_type == ResourceType::kCluster) return "the cluster";
  return fmt::format("{}{} {}", acl_name(pattern.resource_type),
                     pattern.pattern_type == PatternType::kPrefixed ? " prefix" : "", pattern.resource_name);
}

bool loses_alter(const AclSet& before, const AclSet& after, const std::string& principal, const AccessPolicy& policy) {
  if (policy.super_users && policy.super_users->contains(principal)) return false;
  const auto may_alter = [&](const AclSet& acls, bool without_acl) {
    const std::optional<AclOperations> rights = acls.evaluate(principal, policy.host, kClusterResource);
    return rights ? (*rights & operation_bit(AclOperation::kAlter)) != 0 : without_acl;
  };
  // A caller whom the ACLs do not allow this change is a super user.
  return may_alter(before, policy.is_open_without_acl.value_or(!policy.super_users)) &&
         !may_alter(after, policy.is_open_without_acl.value_or(false));
}

void add_caller_warnings(const AclSet& before, const AclSet& after, const AccessPolicy& policy,
                         std::vector<AccessWarning>& warnings) {
  std::set<std::string> candidates;
  if (policy.caller) {
    candidates.insert(*policy.caller);
  } else {
    for (const AclSet* const acls : {&before, &after})
      for (const Acl& acl : acls->find({.resource_type = ResourceType::kCluster})) candidates.emplace(acl.principal);
  }
  for (const std::string& principal : candidates) {
    if (!loses_alter(before, after, principal, policy)) continue;
    const std::string who =
        policy.caller ? fmt::format("you ({}) lose", principal) : fmt::format("{}, which may be you, loses", principal);
    warnings.push_back({fmt::format("{} Alter on the cluster, and cannot undo this change{}", who,
                                    policy.super_users ? "" : " except as a super user"),
                        true});
  }
}

std::optional<AccessWarning> coverage_warning(const AclSet& before, const AclSet& after, const Acl& pattern,
                                              bool is_certain) {
  const std::optional<AclOperations> old_rights = public_rights(before, pattern);
  const std::optional<AclOperations> new_rights = public_rights(after, pattern);
  if (old_rights.has_value() == new_rights.has_value() || new_rights == kAllOperations) return std::nullopt;
  const std::string reason = fmt::format("{} allow.everyone.if.no.acl.found is true", is_certain ? "because" : "if");
  if (!new_rights)
    return AccessWarning{
        fmt::format("{} loses its last ACL: {}, everyone gets access to it", acl_pattern_text(pattern), reason)};
  return AccessWarning{
      fmt::format("{} gets its first ACL: {}, all others lose their access to it{}", acl_pattern_text(pattern), reason,
                  pattern.resource_type == ResourceType::kCluster ? ", also brokers that are not super users" : ""),
      is_certain};
}

}  // namespace

std::vector<AccessWarning> access_warnings(const AclSet& before, const AclSet& after, std::span<const Acl> changed,
                                           const AccessPolicy& policy) {
  std::vector<AccessWarning> warnings;
  if (std::ranges::count(changed, ResourceType::kCluster, &Acl::resource_type) > 0)
    add_caller_warnings(before, after, policy, warnings);
  if (!policy.is_open_without_acl.value_or(true)) return warnings;
  std::set<Acl> patterns;
  for (const Acl& acl : changed) patterns.insert({acl.resource_type, acl.pattern_type, acl.resource_name});
  std::size_t count = 0;
  for (const Acl& pattern : patterns) {
    const auto warning = coverage_warning(before, after, pattern, policy.is_open_without_acl.has_value());
    if (warning && ++count <= kSimilarWarningsMax) warnings.push_back(*warning);
  }
  if (count > kSimilarWarningsMax)
    warnings.push_back({fmt::format("the same applies to {} more resource(s)", count - kSimilarWarningsMax)});
  return warnings;
}

}  // namespace braid::broker
