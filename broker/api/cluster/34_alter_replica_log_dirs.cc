// AlterReplicaLogDirs, key 34, versions 1-2: partitions move to another directory of their broker.
//
// - The response only says that a move has begun, and that it resumes after a restart. DescribeLogDirs shows a future
//   replica until it has ended.
// - A partition that is in that directory already succeeds, and a move that it is in is cancelled.
// - A path that is not in log.dirs: LOG_DIR_NOT_FOUND. An offline directory or partition: KAFKA_STORAGE_ERROR. A
//   cordoned target: INVALID_REPLICA_ASSIGNMENT. A partition that does not exist: UNKNOWN_TOPIC_OR_PARTITION. One
//   without a replica on this broker: REPLICA_NOT_AVAILABLE.
// - 2 is flexible.
#include "broker/api/handlers.h"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/directories/placement/directory_placement.h"
#include "broker/metadata/cordoning.h"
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

const LogDirectory* find_directory(StoreSet& stores, std::string_view path) {
  const auto normal = [](std::string_view text) { return (std::filesystem::path(text) / "").lexically_normal(); };
  const auto wanted = normal(path);
  for (const LogDirectory& directory : stores.directories())
    if (normal(directory.path) == wanted) return &directory;
  return nullptr;
}

ErrorCode begin_move(Node& node, const MetadataImage& image, const TopicImage* topic, std::int32_t index,
                     const LogDirectory* target) {
  if (target == nullptr) return ErrorCode::kLogDirNotFound;
  if (topic == nullptr || index < 0 || index >= topic->partition_count) return ErrorCode::kUnknownTopicOrPartition;
  const protocol::Uuid& stored = image.stored_topic(*topic).id;
  if (target->store == nullptr || node.registry.offline()->contains({stored, index}))
    return ErrorCode::kKafkaStorageError;
  const Partition* const partition = node.registry.find(stored, index);
  // This comes first, because the reassignment tool retries REPLICA_NOT_AVAILABLE until its timeout.
  if ((partition == nullptr || &partition->store() != target->store) && is_cordoned(image, target->path))
    return ErrorCode::kInvalidReplicaAssignment;
  if (partition == nullptr) return ErrorCode::kReplicaNotAvailable;
  node.placement.move(*partition, *target->store);
  return ErrorCode::kNone;
}

boost::asio::awaitable<void> alter(Node& node, std::unique_ptr<KeptRequest<AlterReplicaLogDirsRequest>> request) {
  const bool authorized = request->client.permissions.authorize(AclOperation::kAlter, kClusterResource);
  const auto image = node.metadata.image();
  std::vector<ToldTopic> all;
  for (const auto& directory : request->message.dirs) {
    const LogDirectory* const target = find_directory(node.stores, directory.path);
    for (const auto& asked : directory.topics) {
      const TopicImage* const topic = image->find(asked.name);
      ToldTopic& told = all.emplace_back();
      told.topic_name = asked.name;
      told.partitions = mapped(request->arena, distinct(request->arena, asked.partitions), [&](std::int32_t index) {
        if (!authorized) return ToldPartition{index, ErrorCode::kClusterAuthorizationFailed};
        return ToldPartition{index, begin_move(node, *image, topic, index, target)};
      });
    }
  }
  // The moves have begun anyway; a failure is logged and retried.
  if (authorized) static_cast<void>(co_await node.placement.reconciled());
  AlterReplicaLogDirsResponse response;
  response.results = all;
  request->reply(response);
  co_return;
}

}  // namespace alter_replica_log_dirs_api
}  // namespace

protocol::Result<Answer> answer_alter_replica_log_dirs(RequestContext& context) {
  return answer_later<AlterReplicaLogDirsRequest>(context, alter_replica_log_dirs_api::alter);
}

}  // namespace braid::broker
