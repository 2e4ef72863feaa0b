#include "broker/client/access.h"

#include <string_view>

#include "protocol/messages/29_describe_acls.h"
#include "protocol/messages/48_describe_client_quotas.h"
#include "protocol/messages/50_describe_user_scram_credentials.h"

namespace braid::client {
namespace {

template <class Response, class Request>
Outcome<Response> describe_access(Connection& broker, std::string_view action, const Request& request,
                                  const Deadline& deadline) {
  if (const auto version = broker.version_of(static_cast<protocol::ApiKey>(Request::kApiKey)); version.has_error())
    return Failure{version.error().message, false, protocol::ErrorCode::kUnsupportedVersion};
  TRY(const Response response, broker.call<Response>(request, deadline.within(kRequestSecondsMax)));
  // Kafka's message for a denial is a dump of the request.
  const bool is_denied = response.error_code == protocol::ErrorCode::kClusterAuthorizationFailed;
  TRY_DO(require_no_error(action, response.error_code, is_denied ? std::nullopt : response.error_message));
  return response;
}

}  // namespace

Outcome<std::vector<AclBinding>> describe_acls_on(Connection& broker, const Deadline& deadline) {
  constexpr std::int8_t kAny = 1;
  const protocol::DescribeAclsRequest request{kAny, std::nullopt, kAny, std::nullopt, std::nullopt, kAny, kAny};
  TRY(const auto response,
      describe_access<protocol::DescribeAclsResponse>(broker, "describe the ACLs", request, deadline));
  std::vector<AclBinding> acls;
  for (const auto& resource : response.resources)
    for (const auto& entry : resource.acls)
      acls.push_back({resource.resource_type, resource.pattern_type, std::string(resource.resource_name),
                      std::string(entry.principal), std::string(entry.host), entry.operation, entry.permission_type});
  return acls;
}

Outcome<std::vector<ClientQuota>> describe_quotas_on(Connection& broker, const Deadline& deadline) {
  using Request = protocol::DescribeClientQuotasRequest;
  constexpr std::int8_t kMatchAny = 2;
  // Whether an empty filter includes the quotas of addresses depends on the release, so they get a second request.
  const Request::ComponentData addresses{"ip", kMatchAny, std::nullopt};
  std::vector<ClientQuota> quotas;
  for (const bool of_addresses : {false, true}) {
    const Request request{.components = {&addresses, of_addresses ? 1U : 0U}};
    const auto response =
        describe_access<protocol::DescribeClientQuotasResponse>(broker, "describe the quotas", request, deadline);
    if (response.has_error() && of_addresses && response.error().code == protocol::ErrorCode::kUnsupportedVersion)
      break;
    if (response.has_error()) return response.error();
    if (!response->entries) return Failure{"a DescribeClientQuotas response lacks its entries"};
    for (const auto& entry : *response->entries) {
      ClientQuota quota;
      for (const auto& part : entry.entity) quota.entity.emplace(part.entity_type, part.entity_name);
      if (quota.entity.contains("ip") != of_addresses) continue;
      for (const auto& limit : entry.values) quotas.push_back({quota.entity, std::string(limit.key), limit.value});
    }
  }
  return quotas;
}

Outcome<std::vector<ScramUser>> describe_scram_users_on(Connection& broker, const Deadline& deadline) {
  constexpr std::string_view kAction = "describe the SCRAM users";
  const protocol::DescribeUserScramCredentialsRequest request{.users = std::nullopt};
  TRY(const auto response,
      describe_access<protocol::DescribeUserScramCredentialsResponse>(broker, kAction, request, deadline));
  std::vector<ScramUser> users;
  for (const auto& result : response.results) {
    // The user has no credential any more.
    if (result.error_code == protocol::ErrorCode::kResourceNotFound) continue;
    TRY_DO(require_no_error(kAction, result.error_code, result.error_message));
    for (const auto& credential : result.credential_infos)
      users.push_back({std::string(result.user), credential.mechanism, credential.iterations});
  }
  return users;
}

}  // namespace braid::client
