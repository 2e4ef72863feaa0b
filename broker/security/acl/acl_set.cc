#include "broker/security/acl/acl_set.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/security/acl/host_pattern.h"

namespace braid::broker {
namespace {

/// Only an Allow implies other operations: denying Read does not deny Describe.
AclOperations with_implied(AclOperations allowed) {
  using enum AclOperation;
  for (const AclOperation operation : {kRead, kWrite, kDelete, kAlter})
    if ((allowed & operation_bit(operation)) != 0) allowed |= operation_bit(kDescribe);
  if ((allowed & operation_bit(kAlterConfigs)) != 0) allowed |= operation_bit(kDescribeConfigs);
  return allowed;
}

bool pattern_matches(const AclFilter& filter, const Acl& acl) {
  const bool by_coverage = filter.pattern_type == PatternType::kMatch;
  if (!by_coverage && filter.pattern_type != PatternType::kAny && filter.pattern_type != acl.pattern_type) return false;
  if (!filter.resource_name || filter.resource_name == acl.resource_name) return true;
  if (!by_coverage) return false;
  if (acl.pattern_type == PatternType::kLiteral) return acl.resource_name == kAclWildcard;
  return filter.resource_name->starts_with(acl.resource_name);
}

}  // namespace

bool AclFilter::matches(const Acl& acl) const {
  return (resource_type == ResourceType::kAny || resource_type == acl.resource_type) &&
         (operation == AclOperation::kAny || operation == acl.operation) &&
         (permission == AclPermission::kAny || permission == acl.permission) &&
         (!principal || principal == acl.principal) && (!host || host == acl.host) && pattern_matches(*this, acl);
}

struct AclSet::Evaluation {
  std::string_view principal;
  std::string_view host;
  std::optional<std::string_view> other = {};  // patterns that also cover this name are skipped
  bool covered = false;
  AclOperations allowed = 0;
  AclOperations denied = 0;
};

std::string_view acl_objection(const Acl& acl) {
  if (!acl.has_concrete_values())
    return "An ACL needs a specific resource type, pattern type, operation and permission.";
  if (acl.resource_name.empty()) return "The resource name must not be empty.";
  if (acl.resource_type == ResourceType::kCluster && acl.resource_name != kClusterResource.name)
    return "The name of the cluster resource must be kafka-cluster.";
  if (acl.principal.find(':') == std::string_view::npos) return "The principal must have a type, as in User:alice.";
  if (acl.host.empty() || (acl.host.find('/') != std::string_view::npos && !is_cidr_block(acl.host)))
    return "The host must be *, an IP address or a CIDR block such as 10.0.0.0/8.";
  return {};
}

void AclSet::add(const Acl& acl) {
  if (acl.permission == AclPermission::kDeny && !contains(acl)) ++denial_count_;
  auto entry = std::make_shared<Entry>();
  const std::string_view text = entry->text.append(acl.resource_name).append(acl.principal).append(acl.host);
  entry->acl = acl;
  entry->acl.resource_name = text.substr(0, acl.resource_name.size());
  entry->acl.principal = text.substr(acl.resource_name.size(), acl.principal.size());
  entry->acl.host = text.substr(text.size() - acl.host.size());
  by_principal_.put(entry);
  index_.put(std::move(entry));
}

void AclSet::remove(const Acl& acl) {
  if (acl.permission == AclPermission::kDeny && contains(acl)) --denial_count_;
  by_principal_.erase(acl);
  index_.erase(acl);
}

std::vector<Acl> AclSet::find(const AclFilter& filter) const {
  // Tools delete ACLs with one exact filter each, which must not scan the whole set.
  const bool is_exact = filter.resource_type != ResourceType::kAny && filter.pattern_type >= PatternType::kLiteral &&
                        filter.resource_name;
  const Acl first = is_exact ? Acl{filter.resource_type, filter.pattern_type, *filter.resource_name} : Acl{};
  std::vector<Acl> found;
  if (!is_exact && filter.principal) {
    for (auto at = by_principal_.from({.principal = *filter.principal});
         at != by_principal_.end() && (*at)->acl.principal == filter.principal; ++at)
      if (filter.matches((*at)->acl)) found.push_back((*at)->acl);
    return found;
  }
  for (auto at = index_.from(first); at != index_.end() && (!is_exact || first.has_pattern_of((*at)->acl)); ++at)
    if (filter.matches((*at)->acl)) found.push_back((*at)->acl);
  return found;
}

std::optional<AclOperations> AclSet::evaluate(std::string_view principal, std::string_view host,
                                              AclResource resource) const {
  Evaluation evaluation{principal, host};
  apply_all(resource, evaluation);
  if (!evaluation.covered) return std::nullopt;
  return with_implied(evaluation.allowed) & ~evaluation.denied;
}

AclOperations AclSet::denied(std::string_view principal, std::string_view host, AclResource resource) const {
  Evaluation evaluation{principal, host};
  if (has_denials()) apply_all(resource, evaluation);
  return evaluation.denied;
}

AclOperations AclSet::allowed_apart_from(std::string_view principal, std::string_view host, AclResource resource,
                                         std::string_view other) const {
  Evaluation evaluation{principal, host, other};
  apply_all(resource, evaluation);
  return with_implied(evaluation.allowed);
}

void AclSet::apply_all(AclResource resource, Evaluation& evaluation) const {
  apply_pattern({resource.type, PatternType::kLiteral, resource.name}, evaluation);
  apply_pattern({resource.type, PatternType::kLiteral, kAclWildcard}, evaluation);
  apply_prefixes(resource, evaluation);
}

void AclSet::apply_pattern(Acl pattern, Evaluation& evaluation) const {
  if (evaluation.other && pattern_matches({pattern.resource_type, PatternType::kMatch, evaluation.other}, pattern))
    return;
  const auto in_pattern = [&](const auto& at) { return at != index_.end() && pattern.has_pattern_of((*at)->acl); };
  if (!in_pattern(index_.from(pattern))) return;
  evaluation.covered = true;
  for (const std::string_view principal : {evaluation.principal, kWildcardPrincipal}) {
    pattern.principal = principal;
    for (auto at = index_.from(pattern); in_pattern(at) && (*at)->acl.principal == principal; ++at) {
      const Acl& acl = (*at)->acl;
      if (!host_matches(acl.host, evaluation.host)) continue;
      AclOperations& operations = acl.permission == AclPermission::kAllow ? evaluation.allowed : evaluation.denied;
      operations |= acl.operation == AclOperation::kAll ? kAllOperations : operation_bit(acl.operation);
    }
  }
}

// Each lookup rules out several lengths. If the name is "orders" and the first pattern from "o" on is "ordinal", then
// "o", "or" and "ord" are not in the set, so the next candidate is "orde".
void AclSet::apply_prefixes(AclResource resource, Evaluation& evaluation) const {
  for (std::size_t length = 1; length <= resource.name.size();) {
    const auto at = index_.from({resource.type, PatternType::kPrefixed, resource.name.substr(0, length)});
    if (at == index_.end() || (*at)->acl.resource_type != resource.type) return;
    const std::string_view prefix = (*at)->acl.resource_name;
    const auto shared = static_cast<std::size_t>(std::ranges::mismatch(prefix, resource.name).in1 - prefix.begin());
    if (shared < length) return;
    if (shared == prefix.size()) apply_pattern({resource.type, PatternType::kPrefixed, prefix}, evaluation);
    length = shared + 1;
  }
}

}  // namespace braid::broker
