// DeleteAcls, key 31, versions 1-3: removes the ACLs that match any of the filters, and lists them.
//
// - Requires Alter on the cluster. SECURITY_DISABLED without an authorizer.
// - Every filter sees the ACLs as they were before the request. One that has an unknown code, or would make the
//   response too large, gets INVALID_REQUEST and removes nothing.
// - Version 2 is flexible, and 3 adds the resource type User.
#include "broker/api/handlers.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/security/limits.h"
#include "broker/api/security/security_request.h"
#include "protocol/messages/31_delete_acls.h"

namespace braid::broker {
namespace {
namespace delete_acls_api {

using Request = protocol::DeleteAclsRequest;
using Response = protocol::DeleteAclsResponse;

struct FilterOutcome {
  ApiError status;
  std::vector<Response::DeleteAclsMatchingAcl> matches;
};

/// The outcomes borrow from `acls`.
MetadataDecision plan(const Request& request, const AclSet& acls, std::vector<FilterOutcome>& outcomes) {
  outcomes.clear();
  MetadataDecision records;
  std::set<Acl> removed;
  std::size_t listed = 0;
  for (const auto& each : request.filters) {
    const AclFilter filter = to_acl_filter(each);
    const std::vector<Acl> matches = acls.find(filter);
    FilterOutcome& outcome = outcomes.emplace_back();
    outcome.status = validate_acl_filter(filter);
    if (listed + matches.size() > kDeletedAclsMax)
      outcome.status = invalid_security_request("The request matches too many ACLs. Use narrower filters.");
    if (!outcome.status.ok()) continue;
    listed += matches.size();
    for (const Acl& acl : matches) {
      removed.insert(removed.end(), acl);  // the matches are in order
      if (removed.size() > records.size()) records.push_back(record_of_acl_removal(acl));
      outcome.matches.push_back({protocol::ErrorCode::kNone, std::nullopt, acl_code(acl.resource_type),
                                 acl.resource_name, acl_code(acl.pattern_type), acl.principal, acl.host,
                                 acl_code(acl.operation), acl_code(acl.permission)});
    }
  }
  return records;
}

boost::asio::awaitable<void> remove(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  std::shared_ptr<const AclSet> acls;
  std::vector<FilterOutcome> outcomes;
  const DecideMetadata decide = [&] {
    acls = node.metadata.state().image()->security->acls;
    return plan(request->message, *acls, outcomes);
  };
  std::vector<Response::DeleteAclsFilterResult> results(request->message.filters.size());
  ApiError status = admit_acl_request(node, request->client, AclOperation::kAlter, results.size());
  if (status.ok()) status = co_await commit_security_change(node, decide);
  for (std::size_t i = 0; i < results.size(); ++i) {
    (status.ok() ? outcomes[i].status : status).write_to(results[i]);
    if (status.ok()) results[i].matching_acls = outcomes[i].matches;
  }
  Response response;
  response.filter_results = results;
  request->reply(response);
}

}  // namespace delete_acls_api
}  // namespace

protocol::Result<Answer> answer_delete_acls(RequestContext& context) {
  return answer_later<protocol::DeleteAclsRequest>(context, delete_acls_api::remove);
}

}  // namespace braid::broker
