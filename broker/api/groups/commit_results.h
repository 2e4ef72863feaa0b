#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/mapped.h"

namespace braid::broker {

/// The per-partition results of OffsetCommit or TxnOffsetCommit. It rejects unknown and forbidden partitions, and
/// leaves the others to the coordinator. The request and the arena must outlive it.
template <class Request, class Response>
class CommitResults {
 public:
  using Topic = typename Response::Topic;
  using Entry = typename Response::Partition;

  /// A response with the same error for every partition.
  static Response failed(const Request& request, protocol::ErrorCode error, protocol::Arena& arena) {
    const auto result = [error](const auto& partition) { return Entry{partition.partition_index, error}; };
    Response response;
    response.topics = mapped(arena, request.topics, [&](const auto& topic) {
      return Topic{topic.name, topic.topic_id, mapped(arena, topic.partitions, result)};
    });
    return response;
  }

  CommitResults(const Request& request, protocol::Arena& arena)
      : request_(request), arena_(arena), topics_(arena.array<Topic>(request.topics.size())) {}

  /// Call it once. Returns the offsets for the coordinator, which borrow from the request and the image.
  std::vector<OffsetToCommit> select(bool by_id, const MetadataImage& image, const Permissions& permissions) {
    std::vector<OffsetToCommit> offsets;
    for (std::size_t i = 0; i < topics_.size(); ++i) {
      const auto& named = request_.topics[i];
      const TopicImage* const topic = by_id ? image.find(named.topic_id) : image.find(named.name);
      const std::string_view name = topic != nullptr ? topic->name : named.name;
      const bool is_unknown_id = by_id && topic == nullptr;
      const bool denied = !is_unknown_id && !permissions.authorize(AclOperation::kRead, topic_resource(name));
      protocol::ErrorCode rejection = protocol::ErrorCode::kUnknownTopicOrPartition;
      if (is_unknown_id) rejection = protocol::ErrorCode::kUnknownTopicId;
      if (denied) rejection = protocol::ErrorCode::kTopicAuthorizationFailed;

      const std::span<Entry> results = arena_.array<Entry>(named.partitions.size());
      for (std::size_t place = 0; place < results.size(); ++place) {
        const auto& partition = named.partitions[place];
        const std::int32_t index = partition.partition_index;
        results[place] = {index, rejection};
        if (denied || topic == nullptr || index < 0 || index >= topic->partition_count) {
          has_rejections_ = true;
          continue;
        }
        offsets.push_back({name, index, partition.committed_offset, partition.committed_leader_epoch,
                           partition.committed_metadata.value_or(""), topic->id});
        selected_.push_back(&results[place]);
      }
      topics_[i] = {named.name, named.topic_id, results};
    }
    return offsets;
  }

  /// Sets the results of the selected offsets.
  void set(const std::vector<protocol::ErrorCode>& errors) {
    for (std::size_t i = 0; i < errors.size(); ++i) selected_[i]->error_code = errors[i];
  }
  void set_all(protocol::ErrorCode error) {
    for (Entry* const result : selected_) result->error_code = error;
  }

  /// Call it once, last.
  Response finish() {
    Response response;
    response.topics = with_partitions(has_rejections_ ? each_once(topics_, arena_) : topics_);
    return response;
  }

 private:
  const Request& request_;
  protocol::Arena& arena_;
  std::span<Topic> topics_;
  std::vector<Entry*> selected_;
  bool has_rejections_ = false;
};

}  // namespace braid::broker
