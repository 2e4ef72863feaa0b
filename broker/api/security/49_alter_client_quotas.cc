// AlterClientQuotas, key 49, versions 0-1: sets and removes quotas of users, client ids and IP addresses.
//
// - Requires AlterConfigs on the cluster. A null name stands for the default of its type.
// - An entry with an invalid entity, key or value gets INVALID_REQUEST and changes nothing. The others are committed
//   together, unless validate_only is set. Removing a quota that is not set succeeds.
// - Version 1 is flexible.
#include "broker/api/handlers.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/api/security/security_request.h"
#include "broker/config/excerpt.h"
#include "broker/security/acl/host_pattern.h"
#include "broker/security/quota/quota_set.h"
#include "protocol/messages/49_alter_client_quotas.h"

namespace braid::broker {
namespace {
namespace alter_client_quotas_api {

using Request = protocol::AlterClientQuotasRequest;
using Response = protocol::AlterClientQuotasResponse;

/// An address is stored in its canonical spelling, which goes into the arena.
ApiError read_entity(const Request::EntryData& entry, protocol::Arena& arena, QuotaEntity& entity) {
  if (entry.entity.empty()) return invalid_security_request("The entity is empty.");
  for (const auto& part : entry.entity) {
    const QuotaEntityType* const type = find_quota_entity_type(part.entity_type);
    if (type == nullptr) return invalid_security_request("The entity type must be user, client-id or ip.");
    if (entity.*type->member) return invalid_security_request("An entity type is repeated.");
    if (part.entity_name && part.entity_name->empty())
      return invalid_security_request("An entity name must not be empty. Null stands for the default.");
    entity.*type->member = part.entity_name.value_or("");
  }
  if (entity.ip && entry.entity.size() > 1)
    return invalid_security_request("The entity type ip cannot be combined with another.");
  if (!entity.ip || entity.ip->empty()) return {};
  const auto address = canonical_address(*entity.ip);
  if (!address) return invalid_security_request(excerpt(*entity.ip) + " is not an IP address.");
  entity.ip = arena.copy(*address);
  return {};
}

ApiError validate_operations(const Request::EntryData& entry, const QuotaEntity& entity) {
  std::set<std::string_view> keys;
  for (const auto& operation : entry.ops) {
    std::string_view reason = operation.remove ? "" : quota_objection(entity, operation.key, operation.value);
    if (!keys.insert(operation.key).second) reason = " is repeated.";
    if (!reason.empty()) return invalid_security_request(excerpt(operation.key).append(reason));
  }
  return {};
}

/// Appends one outcome per entry. Removing a quota that does not exist writes nothing.
MetadataDecision plan(const Request& request, const QuotaSet& quotas, protocol::Arena& arena,
                      std::vector<ApiError>& outcomes) {
  MetadataDecision records;
  std::set<QuotaEntity> entities;
  for (const auto& entry : request.entries) {
    QuotaEntity entity;
    ApiError& status = outcomes.emplace_back(read_entity(entry, arena, entity));
    if (status.ok()) status = validate_operations(entry, entity);
    if (status.ok() && !entities.insert(entity).second) status = invalid_security_request("The entity is repeated.");
    if (!status.ok() || request.validate_only) continue;
    for (const auto& operation : entry.ops)
      if (const auto kind = find_quota_kind(operation.key); kind && (!operation.remove || quotas.limit(entity, *kind)))
        records.push_back(
            record_of_quota(entity, *kind, operation.remove ? std::nullopt : std::optional(operation.value)));
  }
  return records;
}

boost::asio::awaitable<void> alter(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  const auto entries = request->message.entries;
  std::vector<ApiError> outcomes;
  const DecideMetadata decide = [&] {
    outcomes.clear();
    protocol::Arena arena;
    return plan(request->message, *node.metadata.state().image()->security->quotas, arena, outcomes);
  };
  ApiError status = admit_security_request(request->client, AclOperation::kAlterConfigs, entries.size());
  if (status.ok()) status = co_await commit_security_change(node, decide);
  std::vector<Response::EntryData> results(entries.size());
  for (std::size_t i = 0; i < results.size(); ++i) {
    (status.ok() ? outcomes[i] : status).write_to(results[i]);
    results[i].entity = mapped(request->arena, entries[i].entity, [](const auto& part) {
      return Response::EntityData{part.entity_type, part.entity_name};
    });
  }
  Response response;
  response.entries = results;
  request->reply(response);
}

}  // namespace alter_client_quotas_api
}  // namespace

protocol::Result<Answer> answer_alter_client_quotas(RequestContext& context) {
  return answer_later<protocol::AlterClientQuotasRequest>(context, alter_client_quotas_api::alter);
}

}  // namespace braid::broker
