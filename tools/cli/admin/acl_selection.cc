#include "tools/cli/admin/acl_selection.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "broker/config/value.h"
#include "broker/security/acl/host_pattern.h"

namespace braid::broker {
namespace {

bool applies_to(AclOperation operation, ResourceType type) {
  return operation == AclOperation::kAll || (supported_operations(type) & operation_bit(operation)) != 0;
}

/// The shortcuts stand for the same ACLs as in Kafka's tool, so either tool can delete what the other created.
std::set<AclOperation> operations_on(const AclSelection& selection, ResourceType type) {
  using enum AclOperation;
  std::set<AclOperation> operations;
  if (selection.producer && type == ResourceType::kTopic) operations.insert({kWrite, kDescribe, kCreate});
  if (selection.producer && type == ResourceType::kTransactionalId) operations.insert({kWrite, kDescribe});
  if (selection.consumer && type == ResourceType::kTopic) operations.insert({kRead, kDescribe});
  if (selection.consumer && type == ResourceType::kGroup) operations.insert(kRead);
  for (const AclOperation operation : selection.operations)
    if (applies_to(operation, type)) operations.insert(operation);
  return operations;
}

Outcome<> require_effective(const AclSelection& selection) {
  const auto has = [&selection](ResourceType type) {
    return std::ranges::count(selection.resources, type, &AclSelection::Resource::type) > 0;
  };
  if ((selection.producer || selection.consumer) && !has(ResourceType::kTopic))
    return Failure{"--producer and --consumer need --topic or --topic-prefix"};
  if (selection.consumer && !has(ResourceType::kGroup))
    return Failure{"--consumer needs --group or --group-prefix; without a group, use --operation Read"};
  for (const AclOperation operation : selection.operations)
    if (std::ranges::none_of(selection.resources,
                             [operation](const auto& on) { return applies_to(operation, on.type); }))
      return Failure{fmt::format("the operation {} applies to none of these resources", acl_name(operation))};
  for (const AclSelection::Resource& resource : selection.resources)
    if (operations_on(selection, resource.type).empty())
      return Failure{fmt::format("none of these rights applies to {} {}", acl_name(resource.type), resource.name)};
  return {};
}

std::vector<std::optional<std::string_view>> each_or_any(const std::vector<std::string>& values) {
  std::vector<std::optional<std::string_view>> choices(values.begin(), values.end());
  if (choices.empty()) choices.emplace_back();
  return choices;
}

}  // namespace

Outcome<std::vector<Acl>> AclSelection::to_acls() const {
  if (principals.empty()) return Failure{"name a principal with --user or --principal"};
  if (resources.empty()) return Failure{"name a resource, for example with --topic or --cluster"};
  if (!producer && !consumer && operations.empty())
    return Failure{"name the rights with --producer, --consumer or --operation"};
  TRY_DO(require_effective(*this));
  TRY(const std::vector<AclFilter> filters, to_filters());
  std::set<Acl> acls;
  for (const AclFilter& each : filters)
    acls.insert({each.resource_type, each.pattern_type, *each.resource_name, *each.principal,
                 each.host.value_or(kAclWildcard), each.operation,
                 permission == AclPermission::kDeny ? permission : AclPermission::kAllow});
  return std::vector<Acl>(acls.begin(), acls.end());
}

Outcome<std::vector<AclFilter>> AclSelection::to_filters() const {
  const bool has_shortcut = producer || consumer;
  if (has_shortcut) {
    TRY_DO(require_effective(*this));
  }
  std::vector<AclFilter> patterns;
  patterns.reserve(resources.size());
  for (const Resource& each : resources)
    patterns.push_back({each.type, covering ? PatternType::kMatch : each.pattern, each.name});
  if (patterns.empty()) patterns.emplace_back();
  std::vector<AclFilter> filters;
  for (AclFilter filter : patterns) {
    filter.permission = has_shortcut ? AclPermission::kAllow : permission;
    std::set<AclOperation> chosen = operations_on(*this, filter.resource_type);
    // The protocol can store an operation that does not apply, so a filter must be able to name it.
    if (chosen.empty() || resources.empty()) chosen.insert(operations.begin(), operations.end());
    if (chosen.empty()) chosen.insert(AclOperation::kAny);
    for (const AclOperation operation : chosen) {
      for (const auto& principal : each_or_any(principals)) {
        for (const auto& host : each_or_any(hosts)) {
          filter.operation = operation;
          filter.principal = principal;
          filter.host = host;
          filters.push_back(filter);
        }
      }
    }
  }
  return filters;
}

Outcome<AclOperation> parse_acl_operation(std::string_view text) {
  std::string word(text);
  std::erase_if(word, [](char each) { return each == '_' || each == '-'; });
  std::vector<std::string_view> names;
  for (auto number = static_cast<int>(AclOperation::kAll); number <= static_cast<int>(AclOperation::kTwoPhaseCommit);
       ++number) {
    const auto operation = static_cast<AclOperation>(number);
    if (equal_ignoring_case(word, names.emplace_back(acl_name(operation)))) return operation;
  }
  return Failure{"expected one of " + join_list(names)};
}

std::string acl_doubt(const Acl& acl) {
  const bool is_wildcard = acl.pattern_type == PatternType::kLiteral && acl.resource_name == kAclWildcard;
  if (!is_wildcard && acl.resource_name.find('*') != std::string_view::npos)
    return fmt::format(
        "the * in {} is an ordinary character; for a prefix, use an option such as --topic-prefix without it",
        acl.resource_name);
  if (acl.resource_type == ResourceType::kTopic && acl.resource_name.find(',') != std::string_view::npos)
    return fmt::format("{} is one name, which no topic can have; repeat the option for each topic", acl.resource_name);
  const bool names_owner = acl.resource_type == ResourceType::kUser && acl.pattern_type == PatternType::kLiteral;
  if (names_owner && !is_wildcard && !acl.resource_name.starts_with("User:"))
    return fmt::format("the token owner {0} never matches; write User:{0}", acl.resource_name);
  if (!acl.principal.starts_with("User:"))
    return fmt::format("{} matches only with a custom principal builder; other principals begin with User:",
                       acl.principal);
  if (acl.principal.starts_with("User:User:"))
    return fmt::format("{} has its type twice; --user takes only the name", acl.principal);
  for (const std::string_view name : {acl.principal.substr(acl.principal.find(':') + 1), acl.resource_name})
    if (trimmed(name) != name)
      return fmt::format("'{}' begins or ends with white space, which is part of the name", name);
  if (acl.host != kAclWildcard && !canonical_address(acl.host) && !is_cidr_block(acl.host))
    return fmt::format("the host {} never matches, because it is neither an IP address nor a CIDR block", acl.host);
  return {};
}

}  // namespace braid::broker
