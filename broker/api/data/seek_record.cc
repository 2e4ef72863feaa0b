// SeekRecord, private key 10008, version 0: skips to the next record of a partition that has a key or a tag, with the
// key index and the tag hashes where they apply. ApiVersions does not list it.
//
// - It needs the rights of a consumer of the topic.
// - It returns no records. The client fetches from the offset, so isolation and quotas apply as always.
// - A search is bounded, so the offset may lie before the next match.
#include "broker/api/seek_record_api.h"

#include <algorithm>
#include <utility>

#include "broker/api/error_map.h"
#include "broker/api/node.h"
#include "broker/indexing/limits.h"
#include "broker/indexing/record_search.h"
#include "broker/runtime/client_scheduler.h"

namespace braid::broker {
namespace {

/// Null unless this broker has an online replica.
const Partition* find_sought_partition(const Node& node, const SeekRequest& request) {
  const auto image = node.metadata.image();
  const TopicImage* const topic = image->find_stored(request.topic);
  if (topic == nullptr || request.partition >= topic->partition_count ||
      !image->hosts(*topic, request.partition, image->node_id))
    return nullptr;
  return node.registry.find(topic->id, request.partition);
}

boost::asio::awaitable<SeekResponse> seek_record(Node& node, SeekRequest request) {
  const SeekResponse elsewhere{protocol::ErrorCode::kNotLeaderOrFollower};
  const Partition* const partition = find_sought_partition(node, request);
  if (partition == nullptr) co_return elsewhere;
  const std::int64_t end = partition->high_watermark().value;
  const std::int64_t begin = std::max(request.offset, partition->log_start().value);
  RecordSearch search{.topic = request.topic,
                      .key = request.key,
                      .tag = request.tag,
                      .from = {request.partition, begin},
                      .partition_last = request.partition};
  search.found = [](std::int32_t /*partition*/, const protocol::RecordBatch&, const protocol::Record&) {
    return false;
  };
  auto searching = search_records(node.indexer, std::move(search));
  const protocol::Result<SearchPage> page = co_await std::move(searching);
  if (page.has_error()) co_return SeekResponse{to_kafka(page.error())};
  if (find_sought_partition(node, request) == nullptr) co_return elsewhere;  // the search has passed over it
  SeekResponse response{.offset = std::max(begin, end)};
  if (page->next) response.offset = page->next->offset;
  if (!page->records.empty()) response.offset = page->records.front().offset;
  response.has_scanned =
      !page->used_index && page->read_bytes > 0 && std::cmp_greater_equal(end - begin, kScanIndexedOffsetsMin);
  co_return response;
}

boost::asio::awaitable<void> serve_seek_record(Node& node, SeekRequest request, ReplyHead head, ReplyPromise promise) {
  auto seeking = seek_record(node, std::move(request));
  const SeekResponse response = co_await std::move(seeking);
  promise.complete(make_encoded_reply(head, encode_seek_response(response)));
}

}  // namespace

protocol::Result<Answer> answer_seek_record(RequestContext& context) {
  TRY(SeekRequest request, decode_seek_request(context.body));
  if (!context.client.permissions.authorize(AclOperation::kRead, topic_resource(request.topic)))
    return Answer(
        make_encoded_reply(context.head, encode_seek_response({protocol::ErrorCode::kTopicAuthorizationFailed})));
  spawn_for_client(context.node.lane.loop(),
                   serve_seek_record(context.node, std::move(request), context.head, context.promise()));
  return Answer(Later{});
}

}  // namespace braid::broker
