// DescribeAcls, key 29, versions 1-3: the ACLs that match a filter, grouped by resource pattern.
//
// - Requires Describe on the cluster. SECURITY_DISABLED without an authorizer, INVALID_REQUEST for an unknown code.
// - Version 2 is flexible, and 3 adds the resource type User.
#include "broker/api/handlers.h"

#include <cstddef>
#include <vector>

#include "broker/api/security/security_request.h"
#include "protocol/messages/29_describe_acls.h"

namespace braid::broker {

protocol::Result<Answer> answer_describe_acls(RequestContext& context) {
  using Response = protocol::DescribeAclsResponse;
  protocol::DescribeAclsRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  const AclFilter filter = to_acl_filter(request);
  ApiError status = admit_acl_request(context.node, context.client, AclOperation::kDescribe);
  if (status.ok()) status = validate_acl_filter(filter);
  Response response;
  if (!status.ok()) {
    status.write_to(response);
    return Answer(make_reply(context.head, response));
  }

  const auto image = context.node.metadata.image();
  const std::vector<Acl> acls = image->security->acls->find(filter);
  std::vector<Response::AclDescription> entries(acls.size());
  std::vector<Response::DescribeAclsResource> resources;
  for (std::size_t i = 0, first = 0; i < acls.size(); ++i) {
    const Acl& acl = acls[i];
    entries[i] = {acl.principal, acl.host, acl_code(acl.operation), acl_code(acl.permission)};
    if (i + 1 < acls.size() && acl.has_pattern_of(acls[i + 1])) continue;
    resources.push_back(
        {acl_code(acl.resource_type), acl.resource_name, acl_code(acl.pattern_type), {&entries[first], i + 1 - first}});
    first = i + 1;
  }
  response.resources = resources;
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
