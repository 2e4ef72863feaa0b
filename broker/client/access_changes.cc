#include "broker/client/access_changes.h"

#include <algorithm>
#include <functional>

#include "broker/client/changes.h"
#include "broker/security/sasl/crypto.h"
#include "protocol/messages/30_create_acls.h"
#include "protocol/messages/31_delete_acls.h"
#include "protocol/messages/49_alter_client_quotas.h"
#include "protocol/messages/51_alter_user_scram_credentials.h"

namespace braid::client {
namespace {

/// Kafka's controller refuses a request that changes more than 10,000 records.
constexpr std::size_t kAclsPerRequest = 1000;

using AclResults = std::vector<Outcome<>>;
using SendAcls = Outcome<AclResults> (*)(Cluster&, std::span<const AclBinding>, const Deadline&);

Outcome<AclResults> send_acl_creations(Cluster& cluster, std::span<const AclBinding> acls, const Deadline& deadline) {
  std::vector<protocol::CreateAclsRequest::AclCreation> creations;
  creations.reserve(acls.size());
  for (const AclBinding& acl : acls)
    creations.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                         acl.permission});
  const protocol::CreateAclsRequest request{.creations = creations};
  TRY(const auto response, send_change<protocol::CreateAclsResponse>(cluster, request, deadline));
  AclResults results;
  for (const auto& result : response.results) results.push_back(require_changed("create the ACL", result));
  return results;
}

Outcome<AclResults> send_acl_deletions(Cluster& cluster, std::span<const AclBinding> acls, const Deadline& deadline) {
  std::vector<protocol::DeleteAclsRequest::DeleteAclsFilter> filters;
  filters.reserve(acls.size());
  for (const AclBinding& acl : acls)
    filters.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                       acl.permission});
  const protocol::DeleteAclsRequest request{.filters = filters};
  TRY(const auto response, send_change<protocol::DeleteAclsResponse>(cluster, request, deadline));
  AclResults results;
  for (const auto& result : response.filter_results) {
    Outcome<>& outcome = results.emplace_back(require_changed("delete the ACL", result));
    for (const auto& match : result.matching_acls)
      if (outcome.has_value()) outcome = require_changed("delete the ACL", match);
  }
  return results;
}

/// After a request has failed as a whole, the remaining ACLs get its failure and are not sent.
AclResults change_acls(Cluster& cluster, std::span<const AclBinding> acls, double timeout_seconds, SendAcls send_some) {
  AclResults all;
  while (all.size() < acls.size()) {
    const auto some = acls.subspan(all.size(), std::min(kAclsPerRequest, acls.size() - all.size()));
    const Deadline deadline(timeout_seconds);
    const Outcome<AclResults> sent = cluster.retry(deadline, [&] -> Outcome<AclResults> {
      TRY(AclResults results, send_some(cluster, some, deadline));
      if (results.size() != some.size()) return Failure{"the response does not have a result for each ACL"};
      for (const Outcome<>& result : results)
        if (result.has_error() && result.error().retriable) return result.error();
      return results;
    });
    if (sent.has_error()) all.resize(acls.size(), Outcome<>(sent.error()));
    if (sent.has_value()) all.insert(all.end(), sent->begin(), sent->end());
  }
  return all;
}

Outcome<> send_scram_change(Cluster& cluster, const std::string& action,
                            const protocol::AlterUserScramCredentialsRequest& request, const Deadline& deadline) {
  return cluster.retry(deadline, [&] -> Outcome<> {
    TRY(const auto response, send_change<protocol::AlterUserScramCredentialsResponse>(cluster, request, deadline));
    return require_one_changed(action, response.results);
  });
}

}  // namespace

std::vector<Outcome<>> create_acls(Cluster& cluster, std::span<const AclBinding> acls, double timeout_seconds) {
  return change_acls(cluster, acls, timeout_seconds, send_acl_creations);
}

std::vector<Outcome<>> delete_acls(Cluster& cluster, std::span<const AclBinding> acls, double timeout_seconds) {
  return change_acls(cluster, acls, timeout_seconds, send_acl_deletions);
}

Outcome<> alter_quotas(Cluster& cluster, const QuotaOwner& owner, const QuotaEdits& edits, bool validate_only,
                       const Deadline& deadline) {
  using Request = protocol::AlterClientQuotasRequest;
  std::vector<Request::EntityData> entity;
  entity.reserve(owner.size());
  for (const auto& [type, name] : owner) entity.push_back({type, std::optional<std::string_view>(name)});
  std::vector<Request::OpData> operations;
  operations.reserve(edits.size());
  for (const auto& [key, limit] : edits) operations.push_back({key, limit.value_or(0), !limit.has_value()});
  const Request::EntryData entry{entity, operations};
  const Request request{.entries = {&entry, 1}, .validate_only = validate_only};
  return cluster.retry(deadline, [&] -> Outcome<> {
    TRY(const auto response, send_change<protocol::AlterClientQuotasResponse>(cluster, request, deadline));
    return require_one_changed("change the quota", response.entries);
  });
}

Outcome<> set_scram_credential(Cluster& cluster, const ScramUser& user, std::string_view password,
                               const Deadline& deadline) {
  using Request = protocol::AlterUserScramCredentialsRequest;
  const std::string salt = broker::random_nonce().substr(0, broker::kScramSaltBytes);
  const protocol::Bytes salted = broker::salt_password(broker::ScramMechanism{user.mechanism}, password,
                                                       protocol::as_bytes(salt), user.iterations);
  const Request::ScramCredentialUpsertion upsertion{user.name, user.mechanism, user.iterations,
                                                    protocol::as_bytes(salt), salted};
  return send_scram_change(cluster, "set the password of " + user.name, {.upsertions = {&upsertion, 1}}, deadline);
}

Outcome<> delete_scram_credential(Cluster& cluster, const ScramUser& user, const Deadline& deadline) {
  const protocol::AlterUserScramCredentialsRequest::ScramCredentialDeletion deletion{user.name, user.mechanism};
  return send_scram_change(cluster, "delete user " + user.name, {.deletions = {&deletion, 1}}, deadline);
}

}  // namespace braid::client
