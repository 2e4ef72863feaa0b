#include "broker/mirror/check/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "broker/config/authorizer_settings.h"
#include "broker/metadata/features.h"
#include "broker/metadata/security_image.h"
#include "broker/mirror/access/access_plan.h"
#include "broker/mirror/limits.h"

namespace braid::broker {
namespace {
namespace access_findings {

using Status = FindingStatus;

/// Why the mirror does not act on a difference that has no obstacle. Empty if it does.
std::string why_not_followed(std::string_view key, std::size_t entry_count, const MetadataImage& image) {
  if (!image.broker->boolean(key)) return fmt::format("The mirror follows the source only with {}=true.", key);
  if (!all_brokers_support(image, FeatureLevel::kMigration))
    return "Copying waits until all brokers have been upgraded.";
  return entry_count > kMirrorAccessEntriesMax ? "The source has too many to copy." : "";
}

/// None for an ACL that `braid acl` cannot name, or would refuse because it has no effect.
FixCommand acl_command(const Acl& acl, bool removes) {
  constexpr std::array<std::string_view, 8> kOptions = {
      "", "", "--topic", "--group", "--cluster", "--transactional-id", "--delegation-token", "--token-owner"};
  const bool is_cluster = acl.resource_type == ResourceType::kCluster;
  const bool is_prefixed = acl.pattern_type == PatternType::kPrefixed;
  if (!acl_objection(acl).empty() || (is_cluster && is_prefixed) ||
      (!removes && acl.operation != AclOperation::kAll &&
       (supported_operations(acl.resource_type) & operation_bit(acl.operation)) == 0))
    return {};
  FixCommand command = fix_command(removes ? "braid acl delete" : "braid acl create", {"--principal", acl.principal});
  // A deletion must name every part, because one that is left out matches everything.
  if (acl.permission == AclPermission::kDeny) add_arguments(command, {"--deny"});
  if (acl.permission == AclPermission::kAllow && removes) add_arguments(command, {"--allow"});
  if (acl.host != kAclWildcard || removes) add_arguments(command, {"--host", acl.host});
  const std::string option =
      fmt::format("{}{}", kOptions[static_cast<std::size_t>(acl.resource_type)], is_prefixed ? "-prefix" : "");
  add_arguments(command, {"--operation", acl_name(acl.operation), option});
  if (!is_cluster) add_arguments(command, {acl.resource_name});
  if (removes) add_arguments(command, {"--execute"});
  return command;
}

void add_unread_acls(const Failure& failure, bool has_local_authorizer, FindingList& list) {
  if (failure.code != protocol::ErrorCode::kSecurityDisabled) {
    list.add_failure("", failure, "Describe on the cluster");
  } else if (has_local_authorizer) {
    list.add(Status::kUnknown, "",
             "The source has no authorizer, so it lists no ACLs. Braid has one: its clients need ACLs here.");
  } else {
    list.add(Status::kUnknown, "", "The source has no authorizer, so it lists no ACLs. Braid has none either.")
        .needs_action = false;
  }
}

void add_acls(const SourceInventory& source, const MetadataImage& image, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kAcl, findings);
  const bool is_enforced = has_authorizer(*image.broker);
  if (source.acls.has_error()) return add_unread_acls(source.acls.error(), is_enforced, list);
  std::set<Acl> theirs;
  for (const client::AclBinding& binding : *source.acls) theirs.insert(acl_of(binding));
  if (!is_enforced) {
    list.add(Status::kNotCopied, "",
             "The source has an authorizer, but Braid has none, so every client may do everything. Set "
             "authorizer.class.name and super.users, and restart the brokers.");
    for (const Acl& acl : theirs) list.add(Status::kNotCopied, acl_text(acl), "Braid has no authorizer.");
    return;
  }
  const std::string not_followed = why_not_followed("mirror.acls.enable", theirs.size(), image);
  const AclSet& ours = *image.security->acls;
  std::set<Acl> listed;
  std::set<std::string> source_topics;
  if (source.topics.listed.has_value())
    for (const InventoryTopic& topic : *source.topics.listed) source_topics.insert(topic.name);
  for (const AclDifference& each : compare_acls(*source.acls, image, source_topics)) {
    const std::string_view reason = each.obstacle.empty() ? not_followed : each.obstacle;
    if (reason.empty() || (each.is_removal && !ours.contains(each.acl))) continue;
    listed.insert(each.acl);
    list.add(Status::kNotCopied, acl_text(each.acl),
             fmt::format("{}{}", each.is_removal ? "The source has deleted it. " : "", reason),
             each.is_possible ? acl_command(each.acl, each.is_removal) : FixCommand());
  }
  for (const Acl& acl : theirs)
    if (!listed.contains(acl)) list.add(Status::kCopied, acl_text(acl));
  for (const Acl& acl : ours.find({}))
    if (!theirs.contains(acl) && !image.security->mirrored_acls.contains(acl))
      list.add(Status::kLocal, acl_text(acl), "The source does not have it.");
}

FixCommand quota_command(const QuotaDifference& quota) {
  FixCommand command = fix_command(quota.limit ? "braid quota set" : "braid quota delete", {});
  for (const QuotaEntityType& type : kQuotaEntityTypes) {
    const std::optional<std::string_view> name = quota.owner.entity().*type.member;
    if (name && name->empty()) add_arguments(command, {fmt::format("--default-{}", type.name)});
    if (name && !name->empty()) add_arguments(command, {fmt::format("--{}", type.name), *name});
  }
  add_arguments(command, {quota.limit ? fmt::format("{}={}", quota.key, *quota.limit) : quota.key});
  return command;
}

void add_quotas(const SourceInventory& source, const MetadataImage& image, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kQuota, findings);
  if (source.quotas.has_error()) {
    list.add_failure("", source.quotas.error(), "DescribeConfigs on the cluster");
    return;
  }
  const std::string not_followed = why_not_followed("mirror.quotas.enable", source.quotas->size(), image);
  const auto text = [](const std::string& entity, const std::string& key, std::optional<double> limit) {
    return limit ? fmt::format("{} {}={}", entity, key, *limit) : fmt::format("{} {}", entity, key);
  };
  std::set<std::string> listed;
  for (const QuotaDifference& each : compare_quotas(*source.quotas, image)) {
    const std::string& reason = each.obstacle.empty() ? not_followed : each.obstacle;
    if (reason.empty() ||
        (!each.limit && !image.security->quotas->limit(each.owner.entity(), *find_quota_kind(each.key))))
      continue;
    list.add(Status::kNotCopied, *listed.insert(text(each.entity, each.key, each.limit)).first,
             fmt::format("{}{}", each.limit ? "" : "The source has deleted it. ", reason),
             each.is_possible ? quota_command(each) : FixCommand());
  }
  for (const client::ClientQuota& each : *source.quotas)
    if (const std::string item = text(quota_entity_text(each), each.key, each.value); !listed.contains(item))
      list.add(Status::kCopied, item);
}

/// Each user has a variable of its own, so that a list of these commands cannot give two users one password.
std::string password_variable(std::string_view user) {
  std::string name = "PASSWORD_";
  for (const char each : user) {
    const bool is_plain = (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') || (each >= '0' && each <= '9');
    name += is_plain ? std::string(1, each) : fmt::format("_{:02X}", static_cast<unsigned char>(each));
  }
  return name;
}

void add_scram_users(const SourceInventory& source, const MetadataImage& image, std::vector<Finding>& findings) {
  FindingList list(FindingKind::kScramUser, findings);
  if (source.scram_users.has_error()) {
    list.add_failure("", source.scram_users.error(), "Describe on the cluster");
    return;
  }
  for (const client::ScramUser& user : *source.scram_users) {
    const ScramMechanism mechanism{user.mechanism};
    if (mechanism != ScramMechanism::kSha256 && mechanism != ScramMechanism::kSha512) {
      list.add(Status::kNotCopied, user.name, "Braid does not have the mechanism of one of its credentials.");
      continue;
    }
    const std::string_view name = mechanism == ScramMechanism::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
    const std::string item = fmt::format("{} {}", user.name, name);
    if (image.security->find_scram(user.name, mechanism) != nullptr) {
      list.add(Status::kCopied, item, "Braid has the user. The passwords cannot be compared.");
      continue;
    }
    const std::string iterations =
        std::to_string(std::clamp(user.iterations, kScramIterationsMin, kScramIterationsMax));
    FixCommand command = fix_command(
        "braid user set", {"--mechanism", name, "--iterations", iterations, "--password-file", "-", "--", user.name});
    if (!command.program.empty()) command.arguments += fmt::format(" <<<\"${{{}:?}}\"", password_variable(user.name));
    list.add(Status::kNotCopied, item, "Passwords cannot be copied. Put the password into the command's variable.",
             std::move(command));
  }
}

}  // namespace access_findings
}  // namespace

void add_access_findings(const SourceInventory& source, const LocalInventory& local, std::vector<Finding>& findings) {
  access_findings::add_acls(source, local.image, findings);
  access_findings::add_quotas(source, local.image, findings);
  access_findings::add_scram_users(source, local.image, findings);
}

}  // namespace braid::broker
