// DescribeClientQuotas, key 48, versions 0-1: the quotas of the entities that match a filter.
//
// - Requires DescribeConfigs on the cluster.
// - A component matches one name, the default, or both any name and the default. A strict filter excludes entities that
//   have further types.
// - An unknown entity type gets UNSUPPORTED_VERSION, as in Kafka. Any other invalid filter gets INVALID_REQUEST.
// - Version 1 is flexible.
#include "broker/api/handlers.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "broker/api/security/security_request.h"
#include "broker/security/acl/host_pattern.h"
#include "broker/security/quota/quota_set.h"
#include "protocol/messages/48_describe_client_quotas.h"

namespace braid::broker {
namespace {
namespace describe_client_quotas_api {

using Request = protocol::DescribeClientQuotasRequest;
using Response = protocol::DescribeClientQuotasResponse;

constexpr std::int8_t kMatchExact = 0;
constexpr std::int8_t kMatchDefault = 1;
constexpr std::int8_t kMatchAny = 2;

ApiError validate(const Request& request) {
  std::set<std::string_view> types;
  for (const auto& component : request.components) {
    if (component.entity_type.empty() || !types.insert(component.entity_type).second)
      return invalid_security_request("An entity type is empty or repeated.");
    if (find_quota_entity_type(component.entity_type) == nullptr)
      return {protocol::ErrorCode::kUnsupportedVersion, "The entity type must be user, client-id or ip."};
    if (component.match_type < kMatchExact || component.match_type > kMatchAny)
      return invalid_security_request("Unknown match type.");
    if (component.match.has_value() != (component.match_type == kMatchExact))
      return invalid_security_request("An exact match needs a name, and other match types must not have one.");
  }
  if (types.contains("ip") && types.size() > 1)
    return invalid_security_request("The entity type ip cannot be combined with another.");
  return {};
}

bool matches(const Request& request, const QuotaEntity& entity) {
  return std::ranges::all_of(kQuotaEntityTypes, [&](const QuotaEntityType& type) {
    const std::optional<std::string_view> name = entity.*type.member;
    const auto component = std::ranges::find(request.components, type.name, &Request::ComponentData::entity_type);
    if (component == request.components.end()) return !name || !request.strict;
    if (!name || component->match_type == kMatchAny) return name.has_value();
    if (component->match_type == kMatchDefault) return name->empty();
    return entity.ip ? name == canonical_address(*component->match) : !name->empty() && name == component->match;
  });
}

/// The arrays that an entry of the response points to.
struct EntryParts {
  explicit EntryParts(const EntityQuotas& quotas) {
    for (const QuotaEntityType& type : kQuotaEntityTypes)
      if (const auto name = quotas.entity().*type.member)
        entity.push_back({type.name, name->empty() ? std::nullopt : name});
    for (const auto& [kind, limit] : quotas.limits) values.push_back({quota_key(kind), limit});
  }

  std::vector<Response::EntityData> entity;
  std::vector<Response::ValueData> values;
};

Reply describe(const RequestContext& context, const Request& request) {
  ApiError status = admit_security_request(context.client, AclOperation::kDescribeConfigs);
  if (status.ok()) status = validate(request);
  Response response;
  if (!status.ok()) {
    status.write_to(response);
    response.entries = std::nullopt;
    return make_reply(context.head, response);
  }
  const auto image = context.node.metadata.image();
  std::deque<EntryParts> parts;
  std::vector<Response::EntryData> entries;
  for (const auto& quotas : *image->security->quotas) {
    if (!matches(request, quotas->entity())) continue;
    const EntryParts& added = parts.emplace_back(*quotas);
    entries.push_back({added.entity, added.values});
  }
  response.entries = entries;
  return make_reply(context.head, response);
}

}  // namespace describe_client_quotas_api
}  // namespace

protocol::Result<Answer> answer_describe_client_quotas(RequestContext& context) {
  protocol::DescribeClientQuotasRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  return Answer(describe_client_quotas_api::describe(context, request));
}

}  // namespace braid::broker
