// Mirror, private key 10001, version 0: the requests of `braid mirror`, and those between brokers. ApiVersions does not
// list it.
//
// - The status needs Describe on the cluster, and shows the topics and groups that the client may describe.
// - Refreshing, checking and promoting need Alter on the cluster, which shows all of them but the topics whose
//   Describe is denied. A check also hides what the client could not read on this cluster. Brokers ask each other with
//   ClusterAction.
// - The status is answered at once. A promotion is answered when it has durably begun.
#include "broker/api/handlers.h"

#include <algorithm>
#include <string>

#include "broker/api/node.h"
#include "broker/mirror/check/comparison.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/mirror.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/workers.h"

namespace braid::broker {
namespace {

Reply mirror_reply(const ReplyHead& head, const MirrorResponse& response) {
  return make_encoded_reply(head, encode_mirror_response(response));
}

bool is_between_brokers(const MirrorRequest& request) {
  return request.action == MirrorRequest::Action::kLocalStatus || request.action == MirrorRequest::Action::kAbortCopies;
}

/// A promotion is refused instead of filtered, because it must account for every topic that it covers.
bool promotes_hidden_topic(const Permissions& permissions, const MirrorRequest& request) {
  if (is_between_brokers(request) || request.check_timeout_ms > 0) return false;
  if (request.action != MirrorRequest::Action::kPromote && !request.refresh) return false;
  if (!request.topics) return permissions.denies_any(AclOperation::kDescribe, ResourceType::kTopic);
  return std::ranges::any_of(*request.topics, [&](const std::string& topic) {
    return permissions.denies(AclOperation::kDescribe, topic_resource(topic));
  });
}

boost::asio::awaitable<void> serve_mirror_request(Node& node, MirrorRequest request, Permissions own,
                                                  Permissions visible, ReplyHead head, ReplyPromise promise) {
  const bool is_local = is_between_brokers(request);
  MirrorResponse response = co_await node.mirror.respond(std::move(request));
  const auto respond = [&] {
    std::erase_if(response.report.topics, [&](const auto& entry) {
      const AclResource topic = topic_resource(entry.first);
      return !visible.allows(AclOperation::kDescribe, topic) ||
             (!is_local && own.denies(AclOperation::kDescribe, topic));
    });
    std::erase_if(response.report.groups.listed, [&](const MirrorGroupReport& group) {
      return !visible.allows(AclOperation::kDescribe, group_resource(group.id));
    });
    if (response.findings) hide_findings(*response.findings, own);
    promise.complete(mirror_reply(head, response));
    response = {};  // freeing a large report is no work for the lane either
  };
  if (response.report.topics.size() <= kMirrorReportedItemsPerTurn) co_return respond();
  co_await node.workers.finish(node.lane.loop(), respond);
}

}  // namespace

protocol::Result<Answer> answer_mirror(RequestContext& context) {
  TRY(MirrorRequest request, decode_mirror_request(context.body));
  const Permissions& permissions = context.client.permissions;
  const bool is_local = is_between_brokers(request);
  const bool alters =
      request.action == MirrorRequest::Action::kPromote || request.refresh || request.check_timeout_ms > 0;
  const AclOperation needed = is_local ? AclOperation::kClusterAction
                              : alters ? AclOperation::kAlter
                                       : AclOperation::kDescribe;
  if (!permissions.authorize(needed, kClusterResource)) {
    const std::string right = is_local ? "ClusterAction" : alters ? "Alter" : "Describe";
    return Answer(mirror_reply(
        context.head, {protocol::ErrorCode::kClusterAuthorizationFailed, "it needs " + right + " on the cluster"}));
  }
  if (promotes_hidden_topic(permissions, request))
    return Answer(mirror_reply(context.head, {protocol::ErrorCode::kClusterAuthorizationFailed,
                                              "an ACL denies you Describe on a topic that it would cover"}));
  const bool sees_all = is_local || permissions.allows(AclOperation::kAlter, kClusterResource);
  spawn_for_client(context.node.lane.loop(),
                   serve_mirror_request(context.node, std::move(request), permissions,
                                        sees_all ? Permissions() : permissions, context.head, context.promise()));
  return Answer(Later{});
}

}  // namespace braid::broker
