// DescribeDelegationToken, key 41, versions 1-3: lists tokens with their HMACs.
//
// - A client sees the tokens that it owns, has requested or may renew, and those for which it has Describe on the token
//   or DescribeTokens on the owner. The list of owners also matches requesters and renewers; null selects all tokens.
// - Expired tokens are listed until they are removed. Tokens of another secret key are not: their HMACs are unknown.
// - Fails only with the errors of token_request_error(). From 3 on, it names the requester.
#include "broker/api/handlers.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "broker/api/security/token_request.h"
#include "broker/metadata/security_image.h"
#include "protocol/messages/41_describe_delegation_token.h"

namespace braid::broker {
namespace {
namespace describe_tokens_api {

using Request = protocol::DescribeDelegationTokenRequest;
using Response = protocol::DescribeDelegationTokenResponse;

/// The entries of a response. They point into the other members and into the tokens.
struct Listing {
  std::vector<Response::DescribedDelegationToken> entries;
  std::deque<protocol::Bytes> hmacs;
  std::deque<std::vector<Response::DescribedDelegationTokenRenewer>> renewers;
};

void add_entry(const DelegationToken& token, const DelegationTokenKey& key, std::int16_t version, Listing& listing) {
  auto& entry = listing.entries.emplace_back();
  std::tie(entry.principal_type, entry.principal_name) = split_principal(token.owner);
  if (version >= kTokenRequesterVersionMin)
    std::tie(entry.token_requester_principal_type, entry.token_requester_principal_name) =
        split_principal(token.requester);
  entry.issue_timestamp = token.issue_ms;
  entry.expiry_timestamp = token.expiry_ms;
  entry.max_timestamp = token.max_ms;
  entry.token_id = token.id;
  entry.hmac = listing.hmacs.emplace_back(key.hmac_of(token.id));
  auto& renewers = listing.renewers.emplace_back();
  for (const std::string& renewer : token.renewers) {
    const auto [type, name] = split_principal(renewer);
    renewers.push_back({type, name});
  }
  entry.renewers = renewers;
}

void list_tokens(const DelegationTokens& tokens, const DelegationTokenKey& key, const KeptRequest<Request>& request,
                 Listing& listing) {
  const auto& filter = request.message.owners;
  std::set<std::string, std::less<>> selected;
  if (filter) {
    for (const auto& owner : *filter) selected.insert(join_principal(owner.principal_type, owner.principal_name));
  }
  const auto is_selected = [&](std::string_view principal) { return selected.contains(principal); };
  for (const auto& token : tokens) {
    if (!key.has_issued(*token) || (filter && std::ranges::none_of(principals_of(*token), is_selected))) continue;
    if (may_describe_token(*token, request.client.principal, request.client.permissions))
      add_entry(*token, key, request.head.version, listing);
  }
}

/// Thousands of HMACs take too long for an event loop, so a worker computes them.
boost::asio::awaitable<void> describe(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  const auto security = node.metadata.image()->security;
  Listing listing;
  auto list = [&] { list_tokens(security->tokens, token_key_of(node), *request, listing); };
  co_await node.workers.finish(node.lane.loop(), list);
  Response response;
  response.tokens = listing.entries;
  request->reply(response);
}

}  // namespace describe_tokens_api
}  // namespace

protocol::Result<Answer> answer_describe_delegation_token(RequestContext& context) {
  return answer_token_request<describe_tokens_api::Request, describe_tokens_api::Response>(
      context, describe_tokens_api::describe);
}

}  // namespace braid::broker
