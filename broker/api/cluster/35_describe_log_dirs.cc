// DescribeLogDirs, key 35, versions 1-5: the directories that partitions are kept in, and how large each is in them.
//
// - A partition's size is that of its own batches. One that is being moved is also a future replica in its target.
// - An offline directory has KAFKA_STORAGE_ERROR and no partitions.
// - A follower's lag is its distance from the leader's high watermark.
// - Null topics: all partitions; else those of the named that are here, and nothing about the others, as in Kafka.
// - 2 is flexible; 4 the bytes of the volume, all and usable, -1 when the system doesn't tell; 5 whether it is
// cordoned.
#include "broker/api/handlers.h"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/directories/placement/directory_placement.h"
#include "broker/metadata/cordoning.h"
#include "broker/partition/hosted_replica.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/volume_space.h"
#include "protocol/messages/35_describe_log_dirs.h"

namespace braid::broker {
namespace {

using protocol::DescribeLogDirsRequest;
using protocol::DescribeLogDirsResponse;

namespace describe_log_dirs_api {

using Told = DescribeLogDirsResponse::DescribeLogDirsTopic;
using ToldPartition = DescribeLogDirsResponse::DescribeLogDirsPartition;

/// Collects the replicas of the requested partitions by directory.
class Listing {
 public:
  explicit Listing(Node& serving) : node_(serving) {}

  void add(const TopicImage& topic, std::int32_t index) {
    const Partition* const partition = node_.registry.find(topic.id, index);
    if (partition == nullptr) return;
    ToldPartition& told = add_to(&partition->store(), topic, index);
    told.partition_size = partition->view().size_bytes;
    if (const HostedReplica* const replica = partition->replica()) told.offset_lag = replica->lag();
    const auto future = node_.placement.mover().future_replica(*partition);
    if (!future) return;
    ToldPartition& copy = add_to(future->store, topic, index);
    copy.partition_size = future->size_bytes;
    copy.offset_lag = future->lag;
    copy.is_future_key = true;
  }

  /// The result lives as long as this object.
  std::span<const Told> topics_in(const HostedStore* store) {
    Directory& directory = directories_[store];
    for (std::size_t index = 0; index < directory.topics.size(); ++index)
      directory.topics[index].partitions = directory.partitions[index];
    return directory.topics;
  }

 private:
  struct Directory {
    std::vector<Told> topics;
    std::vector<std::vector<ToldPartition>> partitions;  // of each topic
  };

  ToldPartition& add_to(const HostedStore* store, const TopicImage& topic, std::int32_t index) {
    Directory& directory = directories_[store];
    if (directory.topics.empty() || directory.topics.back().name != topic.name) {
      directory.topics.emplace_back().name = topic.name;
      directory.partitions.emplace_back();
    }
    ToldPartition& told = directory.partitions.back().emplace_back();
    told.partition_index = index;
    return told;
  }

  Node& node_;
  std::map<const HostedStore*, Directory> directories_;
};

boost::asio::awaitable<void> list_requested(const MetadataImage& image, const DescribeLogDirsRequest& request,
                                            protocol::Arena& arena, Listing& listing) {
  Pacer pacer;
  if (!request.topics) {
    for (const auto& topic : image.by_name) {
      for (std::int32_t index = 0; index < topic->partition_count; ++index) listing.add(*topic, index);
      if (pacer.due(static_cast<std::size_t>(topic->partition_count))) co_await pacer.yield();
    }
    co_return;
  }
  for (const auto& asked : *request.topics) {
    if (const TopicImage* const topic = image.find(asked.topic))
      for (const std::int32_t index : distinct(arena, asked.partitions)) listing.add(*topic, index);
    if (pacer.due(asked.partitions.size())) co_await pacer.yield();
  }
}

/// A volume is not measured while a read of it has been stalled for this long.
constexpr std::chrono::seconds kMeasuredVolumeStallMax{1};

using Spaces = std::map<const HostedStore*, VolumeSpace>;

/// Asks each volume on its own reader threads, because statvfs can hang with the disk.
boost::asio::awaitable<Spaces> measure_volumes(Node& node) {
  Spaces spaces;
  for (const LogDirectory& directory : node.stores.directories()) {
    HostedStore* const store = directory.store;
    // The metadata directory never goes offline, so nothing would end the wait behind its hung reads.
    if (store == nullptr || store->disk().sample_stall(DiskQueue::Duration::zero()) >= kMeasuredVolumeStallMax)
      continue;
    const auto space = std::make_shared<std::optional<VolumeSpace>>();
    Job measure = [space, path = directory.path] { *space = volume_space(path); };
    auto running = store->disk().run(DiskQueue::Kind::kOwning, std::move(measure));
    const boost::system::error_code error = co_await std::move(running);
    if (!error && *space) spaces.emplace(store, **space);
  }
  co_return spaces;
}

boost::asio::awaitable<void> describe(Node& node, std::unique_ptr<KeptRequest<DescribeLogDirsRequest>> request) {
  DescribeLogDirsResponse response;
  if (!request->client.permissions.authorize(AclOperation::kDescribe, kClusterResource)) {
    response.error_code = protocol::ErrorCode::kClusterAuthorizationFailed;
    co_return request->reply(response);
  }
  const Spaces spaces = co_await measure_volumes(node);
  const auto image = node.metadata.image();
  Listing listing(node);
  co_await list_requested(*image, request->message, request->arena, listing);
  std::vector<DescribeLogDirsResponse::DescribeLogDirsResult> results;
  for (const LogDirectory& directory : node.stores.directories()) {
    auto& result = results.emplace_back();
    result.log_dir = directory.path;
    result.is_cordoned = is_cordoned(*image, directory.path);
    if (directory.store == nullptr) {
      result.error_code = protocol::ErrorCode::kKafkaStorageError;
      continue;
    }
    result.topics = listing.topics_in(directory.store);
    if (const auto space = spaces.find(directory.store); space != spaces.end()) {
      result.total_bytes = space->second.total_bytes;
      result.usable_bytes = space->second.usable_bytes;
    }
  }
  response.results = results;
  request->reply(response);
  co_return;
}

}  // namespace describe_log_dirs_api
}  // namespace

protocol::Result<Answer> answer_describe_log_dirs(RequestContext& context) {
  return answer_later<DescribeLogDirsRequest>(context, describe_log_dirs_api::describe);
}

}  // namespace braid::broker
