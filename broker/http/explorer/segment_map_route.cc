// The newest batches of the most recently written segments, which the explorer draws as a map.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/http/explorer/topic_choice.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/pacer.h"
#include "storage/segment/segment.h"

namespace braid::broker {
namespace {

struct MappedPartition {
  const TopicImage* topic = nullptr;
  std::int32_t index = 0;
  std::int64_t timestamp_max = 0;  // of its newest segment
};

/// Keeps the partitions with the newest records. Those of internal topics only fill rows that would stay empty.
void keep_newest(std::vector<MappedPartition>& kept, const MappedPartition& candidate) {
  const auto rank = [](const MappedPartition& each) {
    return std::tuple(!is_internal_topic(each.topic->name), each.timestamp_max);
  };
  const auto outranked = [&](const MappedPartition& each) { return rank(each) < rank(candidate); };
  kept.insert(std::ranges::find_if(kept, outranked), candidate);
  if (kept.size() > kMappedPartitionsMax) kept.pop_back();
}

/// Walks backwards through one partition's segments, and reads only batch headers. Runs on a worker.
class NewestBatches {
 public:
  /// The offsets below `boundary` are served from relocated segments.
  NewestBatches(storage::Offset log_start, storage::Offset boundary) : log_start_(log_start), boundary_(boundary) {}

  /// After an error, the batches that were found before it remain.
  protocol::Result<void> collect(const std::vector<StoredSegment>& segments) {
    for (auto segment = segments.rbegin(); segment != segments.rend() && wants_more(); ++segment) {
      const auto files = segment->open();
      for (storage::Offset end = segment->info.end; wants_more();) {
        TRY(const auto located, last_before(*files, segment->info.base, end));
        if (!located) break;
        newest_first_.emplace_back(located_json(*segment, *located));
        end = located->batch.base;
      }
    }
    return protocol::ok();
  }

  json::array oldest_first() const { return json::array(newest_first_.rbegin(), newest_first_.rend()); }

 private:
  bool wants_more() const { return newest_first_.size() < kMappedBatchesMax && lookups_ < kMappedLookupsMax; }

  json::object located_json(const StoredSegment& segment, const storage::LocatedBatch& located) const {
    const bool is_retained = located.batch.end > log_start_;
    const bool has_moved = !segment.relocated && located.batch.end <= boundary_;
    return {{"file", segment.file},
            {"file_position", located.position},
            {"size_bytes", located.batch.bytes},
            {"base_offset", located.batch.base.value},
            {"end_offset", located.batch.end.value},
            {"live", is_retained && !has_moved},
            {"relocated", is_retained && has_moved}};
  }

  /// The last batch that begins in [begin, end). The first lookup finds it, unless compaction has left a gap before
  /// `end`, which takes a binary search.
  protocol::Result<std::optional<storage::LocatedBatch>> last_before(storage::Segment& segment, storage::Offset begin,
                                                                     storage::Offset end) {
    std::optional<storage::LocatedBatch> last;
    std::int64_t low = begin.value;
    std::int64_t high = end.value;
    for (std::int64_t probe = high - 1; low < high; probe = low + (high - low) / 2) {
      ++lookups_;
      TRY(const auto located, segment.locate(storage::Offset{probe}));
      if (located && located->batch.base < end) {
        last = located;
        low = located->batch.end.value;
      } else {
        high = probe;
      }
    }
    return last;
  }

  const storage::Offset log_start_;
  const storage::Offset boundary_;
  json::array newest_first_;
  std::size_t lookups_ = 0;
};

/// A partition that cannot be read gets an `error`, so that it does not hide the others.
boost::asio::awaitable<void> add_mapped_partition(const ExplorerSources& sources, MappedPartition mapped,
                                                  json::array& items) {
  const Partition* const partition = sources.find(*mapped.topic, mapped.index);
  if (partition == nullptr) co_return;  // it was deleted or moved during this request
  const std::vector<StoredSegment> segments = sources.segments(*mapped.topic, *partition);
  const storage::RelocationTable& table = relocation_table_of(partition->store());
  const storage::Offset boundary = table.entry(partition->place().stored).boundary;
  NewestBatches batches(partition->log_start(), boundary);
  json::value queue;
  if (commit_log_of(partition->store()) != nullptr)
    queue = json::object{{"base_offset", std::max(boundary, partition->log_start()).value},
                         {"end_offset", partition->view().end.value}};
  protocol::Result<void> collected = protocol::ok();
  const auto collect = [&] { collected = batches.collect(segments); };
  boost::system::error_code error = co_await partition->store().disk().finish(collect);
  if (!error && collected.has_error()) error = collected.error();
  items.emplace_back(json::object{{"topic", mapped.topic->name},
                                  {"partition", mapped.index},
                                  {"queue", std::move(queue)},
                                  {"error", error ? json::value(error.message()) : json::value()},
                                  {"batches", batches.oldest_first()}});
}

}  // namespace

boost::asio::awaitable<HttpReply> get_segment_batches(const ExplorerSources& sources, UrlQuery query) {
  const TopicChoice choice(query);
  const auto directory = query.integer("directory", 0, std::ssize(sources.node.stores.directories()) - 1);
  if (const auto rejection = choice.validate(sources, query)) co_return *rejection;

  const auto image = sources.node.metadata.image();
  std::vector<MappedPartition> newest;
  std::int64_t total = 0;
  Pacer pacer;
  std::size_t listed_segments = 0;
  for (const auto& topic : image->by_name) {
    if (pacer.due()) co_await pacer.yield();
    if (!choice.includes(topic->name) || !sources.may_describe(topic_resource(topic->name))) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (pacer.due(1 + std::exchange(listed_segments, 0))) co_await pacer.yield();
      const Partition* const partition = sources.find(*topic, index);
      if (partition == nullptr) continue;
      if (directory && std::cmp_not_equal(*directory, directory_number(sources, *partition))) continue;
      const std::vector<StoredSegment> segments = sources.segments(*topic, *partition);
      listed_segments = segments.size();
      if (segments.empty()) continue;
      ++total;
      keep_newest(newest, {topic.get(), index, segments.back().info.timestamp_max});
    }
  }
  json::array items;
  for (const MappedPartition& mapped : newest) co_await add_mapped_partition(sources, mapped, items);
  co_return json_response({{"total", total}, {"items", std::move(items)}});
}

}  // namespace braid::broker
