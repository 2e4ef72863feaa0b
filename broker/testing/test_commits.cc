#include "broker/testing/test_commits.h"

#include "protocol/messages/08_offset_commit.h"

namespace braid::broker {

ErrorCode commit(TestNode& node, std::int64_t offset, const Committing& how) {
  OffsetCommitRequest::Partition partition;
  partition.partition_index = how.partition;
  partition.committed_offset = offset;
  if (how.version >= 6) partition.committed_leader_epoch = 0;
  partition.committed_metadata = how.metadata;
  OffsetCommitRequest::Topic topic;
  if (how.version >= 10) {
    topic.topic_id = how.id;
  } else {
    topic.name = how.topic;
  }
  topic.partitions = {&partition, 1};
  OffsetCommitRequest request;
  request.group_id = how.group;
  request.generation_id_or_member_epoch = how.as.generation;
  request.member_id = how.as.id;
  if (how.version <= 4) request.retention_time_ms = how.retention_time_ms;
  request.topics = {&topic, 1};
  const auto response = node.ask<OffsetCommitResponse>(request, how.version);
  return response.topics[0].partitions[0].error_code;
}

}  // namespace braid::broker
