// DescribeSchedule, private key 10005, version 0: the waiting records of the partitions of a schedule topic that this
// broker leads. ApiVersions does not list it.
//
// - It needs Describe on the topic.
// - Any other topic has no such partitions.
// - It warns of a schedule topic with fewer partitions than its target, if the topic is either and the user may
//   describe both.
#include "broker/api/handlers.h"

#include <string>
#include <utility>
#include <vector>

#include "broker/api/node.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/schedule/partition_warnings.h"
#include "broker/schedule/schedules.h"

namespace braid::broker {
namespace {

ScheduleDescription describe_schedule(const Node& node, const std::string& name) {
  const auto image = node.metadata.image();
  const TopicImage* const topic = image->find(name);
  if (topic == nullptr) return {protocol::ErrorCode::kUnknownTopicOrPartition};
  ScheduleDescription description;
  for (std::int32_t index = 0; topic->settings->schedule && index < topic->partition_count; ++index)
    if (auto status = node.schedules.status(topic->id, index)) description.partitions.push_back(*std::move(status));
  return description;
}

std::vector<std::string> visible_schedule_warnings(const RequestContext& context, const std::string& name) {
  const auto may_describe = [&context](const std::string& each) {
    return context.client.permissions.allows(AclOperation::kDescribe, topic_resource(each));
  };
  const auto image = context.node.metadata.image();
  const TopicImage* const topic = image->find(name);
  std::vector<std::string> warnings;
  if (topic == nullptr) return warnings;
  for (PartitionMismatch& mismatch : find_partition_mismatches(*image, *topic))
    if (may_describe(mismatch.schedule_topic) && may_describe(mismatch.target))
      warnings.push_back(std::move(mismatch.message));
  return warnings;
}

}  // namespace

protocol::Result<Answer> answer_describe_schedule(RequestContext& context) {
  TRY(std::string topic, decode_describe_schedule(context.body));
  if (!context.client.permissions.authorize(AclOperation::kDescribe, topic_resource(topic)))
    return Answer(make_encoded_reply(context.head,
                                     encode_schedule_description({protocol::ErrorCode::kTopicAuthorizationFailed})));
  std::vector<std::string> visible = visible_schedule_warnings(context, topic);
  post_for_client(context.node.lane.loop(),
                  [&node = context.node, name = std::move(topic), warnings = std::move(visible), head = context.head,
                   promise = context.promise()] mutable {
                    ScheduleDescription description = describe_schedule(node, name);
                    description.warnings = std::move(warnings);
                    promise.complete(make_encoded_reply(head, encode_schedule_description(description)));
                  });
  return Answer(Later{});
}

}  // namespace braid::broker
