// AlterReplicaLogDirs, key 34, versions 1-2: partitions move to another directory of their broker.
//
// - There is one directory: a partition that is asked to be in it is there already, which is a success.
// - Any other directory: LOG_DIR_NOT_FOUND for each partition. A partition that does not exist:
//   UNKNOWN_TOPIC_OR_PARTITION. One without a replica on this broker: REPLICA_NOT_AVAILABLE.
// - 2 is flexible.
#include "broker/api/handlers.h"

#include <map>
#include <string_view>
#include <vector>

#include "broker/api/mapped.h"
#include "broker/api/node.h"
#include "broker/partition/store_set.h"
#include "protocol/messages/34_alter_replica_log_dirs.h"

namespace braid::broker {
namespace {

using protocol::AlterReplicaLogDirsRequest;
using protocol::AlterReplicaLogDirsResponse;
using protocol::ErrorCode;

namespace alter_replica_log_dirs_api {

using ToldTopic = AlterReplicaLogDirsResponse::AlterReplicaLogDirTopicResult;
using ToldPartition = AlterReplicaLogDirsResponse::AlterReplicaLogDirPartitionResult;

ErrorCode outcome(const Node& node, const TopicImage* topic, std::int32_t index, std::string_view directory) {
  if (directory != node.stores.directories().front().path) return ErrorCode::kLogDirNotFound;
  if (topic == nullptr || index < 0 || index >= topic->partition_count) return ErrorCode::kUnknownTopicOrPartition;
  const auto image = node.metadata.image();
  const bool here = image->hosts(image->stored_topic(*topic), index, image->node_id);
  return here ? ErrorCode::kNone : ErrorCode::kReplicaNotAvailable;
}

}  // namespace alter_replica_log_dirs_api
}  // namespace

protocol::Result<Answer> answer_alter_replica_log_dirs(RequestContext& context) {
  AlterReplicaLogDirsRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  const bool authorized = context.client.permissions.authorize(AclOperation::kAlter, kClusterResource);
  const auto image = context.node.metadata.image();
  std::vector<alter_replica_log_dirs_api::ToldTopic> all;
  for (const auto& directory : request.dirs) {
    for (const auto& asked : directory.topics) {
      const TopicImage* const topic = image->find(asked.name);
      alter_replica_log_dirs_api::ToldTopic& told = all.emplace_back();
      told.topic_name = asked.name;
      told.partitions = mapped(context.arena, distinct(context.arena, asked.partitions), [&](std::int32_t index) {
        if (!authorized)
          return alter_replica_log_dirs_api::ToldPartition{index, ErrorCode::kClusterAuthorizationFailed};
        return alter_replica_log_dirs_api::ToldPartition{
            index, alter_replica_log_dirs_api::outcome(context.node, topic, index, directory.path)};
      });
    }
  }
  if (context.arena.exhausted()) return make_error_code(protocol::Errc::too_large);
  AlterReplicaLogDirsResponse response;
  response.results = all;
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
