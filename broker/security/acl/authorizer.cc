#include "broker/security/acl/authorizer.h"

#include <optional>
#include <utility>
#include <vector>

#include "broker/config/authorizer_settings.h"
#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/logging/log_rate.h"
#include "broker/security/acl/acl_set.h"
#include "broker/security/acl/limits.h"

namespace braid::broker {
namespace {

struct CachedDecision {
  std::uint64_t subject_id = 0;
  ResourceType type = ResourceType::kUnknown;
  std::optional<AclOperations> granted;  // none if no ACL covers the resource
  std::string name;
};

/// The cache is direct-mapped and per thread, so it needs neither a lock nor eviction.
CachedDecision& decision_slot(std::uint64_t subject_id, AclResource resource) {
  thread_local std::vector<CachedDecision> slots(kAclCacheSlots);
  const std::size_t hash = std::hash<std::string_view>()(resource.name) + static_cast<std::size_t>(resource.type);
  return slots[(hash + subject_id) % kAclCacheSlots];
}

std::uint64_t next_subject_id() {
  static std::atomic<std::uint64_t> last = 0;
  return ++last;
}

}  // namespace

/// One client and one version of the ACLs. It is immutable and its id is never reused, so a cached decision cannot be
/// stale.
struct Permissions::Subject {
  std::uint64_t id = 0;
  Authorizer& authorizer;
  std::shared_ptr<const AclSet> acls;
  std::string principal;
  std::string host;

  std::optional<AclOperations> evaluate(AclResource resource) const {
    CachedDecision& slot = decision_slot(id, resource);
    if (slot.subject_id == id && slot.type == resource.type && slot.name == resource.name) return slot.granted;
    const std::optional<AclOperations> result = acls->evaluate(principal, host, resource);
    if (resource.name.size() <= kAclCachedNameBytesMax) slot = {id, resource.type, result, std::string(resource.name)};
    return result;
  }
};

Authorizer::Authorizer(const Config& config, const protocol::Clock& clock, BaseTopicLookup base_topic)
    : clock_(clock),
      base_topic_(std::move(base_topic)),
      enabled_(has_authorizer(config)),
      operations_without_acl_(config.boolean("allow.everyone.if.no.acl.found") ? kAllOperations : 0) {
  for (const std::string_view principal : super_users(config)) super_users_.emplace(principal);
}

void Authorizer::refresh(Permissions& permissions, const std::shared_ptr<const AclSet>& acls,
                         std::string_view principal, std::string_view host, std::string_view request_name) {
  permissions.request_name_ = request_name;
  auto& subject = permissions.subject_;
  if (subject != nullptr && subject->acls == acls && subject->principal == principal && subject->host == host) return;
  if (!enabled_ || super_users_.contains(principal)) {
    subject = nullptr;
  } else {
    subject = std::make_shared<const Permissions::Subject>(
        Permissions::Subject{next_subject_id(), *this, acls, std::string(principal), std::string(host)});
  }
}

AclOperations Permissions::granted(AclResource resource) const {
  const Subject& subject = *subject_;
  const Authorizer& authorizer = subject.authorizer;
  const std::optional<AclOperations> by_acls = subject.evaluate(resource);
  // A token logs in as its owner, so the default would make everyone a super user.
  const bool concerns_tokens = resource.type == ResourceType::kUser || resource.type == ResourceType::kDelegationToken;
  AclOperations operations = by_acls.value_or(concerns_tokens ? 0 : authorizer.operations_without_acl_);
  if (resource.type != ResourceType::kTopic || operations == 0 || (by_acls && !subject.acls->has_denials()))
    return operations;

  // Neither the default nor a pattern that a Deny restricts may open a topic through its views and schedule topics.
  // Those change without the ACLs, so this is not cached.
  std::string base = authorizer.base_topic_(resource.name);
  for (int depth = 0; depth < kBaseTopicDepthMax && !base.empty(); ++depth, base = authorizer.base_topic_(base)) {
    if (!subject.evaluate(topic_resource(base))) continue;
    if (!by_acls) return 0;
    if (const AclOperations denied = subject.acls->denied(subject.principal, subject.host, topic_resource(base)))
      operations &= ~denied | subject.acls->allowed_apart_from(subject.principal, subject.host, resource, base);
  }
  return operations;
}

bool Permissions::denies(AclOperation operation, AclResource resource) const {
  return !unrestricted() &&
         (subject_->acls->denied(subject_->principal, subject_->host, resource) & operation_bit(operation)) != 0;
}

bool Permissions::denies_any(AclOperation operation, ResourceType type) const {
  if (unrestricted()) return false;
  for (const std::string_view principal : {std::string_view(subject_->principal), kWildcardPrincipal}) {
    const AclFilter denials{.resource_type = type, .principal = principal, .permission = AclPermission::kDeny};
    for (const Acl& acl : subject_->acls->find(denials))
      if (denies(operation, {type, acl.resource_name})) return true;
  }
  return false;
}

bool Permissions::allows_any(AclOperation operation, ResourceType type) const {
  if (allows(operation, {type, ""})) return true;  // only a wildcard or the default can cover an empty name
  for (const std::string_view principal : {std::string_view(subject_->principal), kWildcardPrincipal}) {
    const AclFilter grants{.resource_type = type, .principal = principal, .permission = AclPermission::kAllow};
    for (const Acl& acl : subject_->acls->find(grants)) {
      std::string example(acl.resource_name);
      if (acl.pattern_type == PatternType::kPrefixed) example += '\0';  // a literal Deny does not cancel a prefix
      if (allows(operation, {type, example})) return true;
    }
  }
  return false;
}

void Permissions::log_denial(AclOperation operation, AclResource resource) const {
  Authorizer& authorizer = subject_->authorizer;
  authorizer.denial_count_.fetch_add(1, std::memory_order_relaxed);
  thread_local LogRate rate;
  const auto suppressed = rate.admit(authorizer.clock_.now());
  if (!suppressed) return;
  if (*suppressed > 0)
    log(LogLevel::kInfo, "authorizer", "some denials were not logged", {{"count", std::to_string(*suppressed)}});
  log(LogLevel::kInfo, "authorizer", "access denied",
      {{"principal", excerpt(subject_->principal)},
       {"address", subject_->host},
       {"operation", std::string(acl_name(operation))},
       {"resource", std::string(acl_name(resource.type)) + ":" + excerpt(resource.name)},
       {"request", std::string(request_name_)}});
}

}  // namespace braid::broker
