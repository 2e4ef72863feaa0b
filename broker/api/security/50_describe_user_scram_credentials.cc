// DescribeUserScramCredentials, key 50, version 0: the mechanisms and iteration counts of users. Salts and keys are
// never returned.
//
// - Requires Describe on the cluster. A null or empty list means all users.
// - A user without credentials gets RESOURCE_NOT_FOUND, and one that is listed twice DUPLICATE_RESOURCE.
#include "broker/api/handlers.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/security/security_request.h"
#include "broker/runtime/request_hash.h"
#include "protocol/messages/50_describe_user_scram_credentials.h"

namespace braid::broker {
namespace {
namespace describe_scram_api {

using Request = protocol::DescribeUserScramCredentialsRequest;
using Response = protocol::DescribeUserScramCredentialsResponse;
using UserResult = Response::DescribeUserScramCredentialsResult;

UserResult describe_user(const SecurityImage& security, std::string_view user, protocol::Arena& arena) {
  const auto infos = arena.array<Response::CredentialInfo>(2);
  std::size_t count = 0;
  for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const ScramCredential* const credential = security.find_scram(user, mechanism);
    if (credential != nullptr && count < infos.size())
      infos[count++] = {static_cast<std::int8_t>(mechanism), credential->iterations};
  }
  if (count == 0) return {user, protocol::ErrorCode::kResourceNotFound, "The user has no SCRAM credential.", {}};
  return {.user = user, .credential_infos = infos.first(count)};
}

std::vector<UserResult> describe_users(const SecurityImage& security, std::span<const Request::UserName> users,
                                       protocol::Arena& arena) {
  RequestMap<std::string_view, int> counts;
  for (const auto& user : users) ++counts[user.name];
  if (users.empty())
    for (const auto& stored : security.scram_credentials) counts[stored->user] = 1;
  std::vector<std::pair<std::string_view, int>> mentions(counts.begin(), counts.end());
  std::ranges::sort(mentions);
  std::vector<UserResult> results;
  results.reserve(mentions.size());
  for (const auto& [user, count] : mentions)
    results.push_back(count == 1
                          ? describe_user(security, user, arena)
                          : UserResult{user, protocol::ErrorCode::kDuplicateResource, "The user is listed twice.", {}});
  return results;
}

protocol::Result<Answer> describe(const RequestContext& context, const Request& request) {
  const auto users = request.users.value_or(std::span<const Request::UserName>());
  const ApiError status = admit_security_request(context.client, AclOperation::kDescribe);
  const auto image = context.node.metadata.image();
  Response response;
  std::vector<UserResult> results;
  if (status.ok()) {
    results = describe_users(*image->security, users, context.arena);
  } else {
    status.write_to(response);
    results.assign(users.size(), {.error_code = status.error, .error_message = status.message});
  }
  if (context.arena.exhausted()) return make_error_code(protocol::Errc::too_large);
  response.results = results;
  return Answer(make_reply(context.head, response));
}

}  // namespace describe_scram_api
}  // namespace

protocol::Result<Answer> answer_describe_user_scram_credentials(RequestContext& context) {
  protocol::DescribeUserScramCredentialsRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  return describe_scram_api::describe(context, request);
}

}  // namespace braid::broker
