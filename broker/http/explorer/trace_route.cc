#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/http/explorer/serialization.h"
#include "broker/indexing/record_search.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/tier_status.h"
#include "storage/commitlog/commit_log_store.h"
#include "storage/errors.h"
#include "storage/segment/segment.h"

namespace braid::broker {
namespace {

using protocol::Result;
using storage::Offset;

/// Adds the location of an offset to a trace. It is prepared on the lane and runs on a worker.
using Locator = std::function<Result<void>(json::object& trace)>;

Result<void> locate_in_segment(const StoredSegment& segment, Offset offset, json::object& trace) {
  const auto files = segment.open();
  TRY(const auto located, files->locate(offset));
  if (!located) return make_error_code(storage::StorageErrc::stale_read);
  using IndexEntry = storage::SparseIndex::Entry;
  const auto earlier = files->offset_index().below(&IndexEntry::key, offset.value - segment.info.base.value + 1);
  // Without a usable index, reads begin at the start of the segment.
  const IndexEntry nearest = earlier.has_value() ? earlier->last.value_or(IndexEntry{}) : IndexEntry{};
  trace["index"] = {{"file", files->offset_index().path()},
                    {"offset", segment.info.base.value + nearest.key},
                    {"file_position", nearest.value}};
  json::object place = segment_json(segment);
  place["file_position"] = located->position;
  trace["segment"] = std::move(place);
  return protocol::ok();
}

class QueueLocator {
 public:
  /// Copies the units around `offset` that are still in memory. The queue must hold the offset.
  QueueLocator(storage::CommitLogStore& store, const storage::ShardPartition& partition, Offset offset)
      : browser_(store.browser()), geometry_{store.file_bytes()}, partition_(partition.identity), offset_(offset) {
    const std::int64_t begin = std::max(partition.queue.begin().value, offset.value - kNeighbourUnits);
    const std::int64_t end = std::min(partition.queue.end().value, offset.value + kNeighbourUnits + 1);
    for (Offset each{begin}; each.value < end; ++each.value) {
      auto& unit = units_[each];
      if (const auto found = partition.queue.find(each))
        unit = storage::QueueUnit{found->run.position.value, found->run.size_bytes, found->run.tag_hash};
    }
  }

  Result<void> operator()(json::object& trace) const {
    json::array units;
    for (const auto& [offset, in_memory] : units_) {
      TRY(const storage::QueueUnit unit,
          in_memory ? Result<storage::QueueUnit>(*in_memory) : browser_.flushed_unit(*partition_, offset));
      units.emplace_back(json::object{{"offset", offset.value},
                                      {"position", unit.position},
                                      {"size_bytes", unit.size_bytes},
                                      {"tag_hash", unit.tag_hash}});
      if (offset == offset_) trace["entry"] = target_json(unit);
    }
    TRY(json::object queue, place_json());
    queue["flushed"] = !units_.at(offset_);
    queue["units"] = std::move(units);
    trace["queue"] = std::move(queue);
    return protocol::ok();
  }

 private:
  Result<json::object> place_json() const {
    const storage::QueueFormat format = partition_->queue_format.load();
    const std::string directory = "consumequeue/" + partition_->name + "/" + std::to_string(partition_->queue.value);
    json::object queue{{"format", name_of(format)}};
    if (format == storage::QueueFormat::kRocketMq) {
      const storage::UnitPlace place = storage::place_of(offset_.value);
      queue["file"] = directory + "/" + storage::queue_file_name(place.file_number);
      queue["file_position"] = place.at_bytes;
      return queue;
    }
    queue["file"] =
        directory + std::string(storage::kCompactDirectorySuffix) + "/" + storage::compact_file_name(offset_);
    queue["file_position"] = nullptr;  // until the entry is written
    if (!units_.at(offset_)) {
      TRY(queue["file_position"], browser_.compact_entry_place(*partition_, offset_));
    }
    return queue;
  }

  json::object target_json(const storage::QueueUnit& unit) const {
    const storage::LogPosition position{unit.position};
    return {{"file", storage::log_file_path(geometry_.file_of(position))},
            {"file_position", geometry_.place_in_file(position)},
            {"position", unit.position},
            {"size_bytes", unit.size_bytes}};
  }

  storage::LogBrowser browser_;
  storage::LogGeometry geometry_;
  std::shared_ptr<const storage::PartitionIdentity> partition_;
  Offset offset_;
  std::map<Offset, std::optional<storage::QueueUnit>> units_;  // none: the unit is in the queue's files
};

/// Null if the offset has been deleted.
Locator prepare_locator(const ExplorerSources& sources, const TopicImage& topic, std::int32_t index, Offset offset) {
  const Partition* const partition = sources.find(topic, index);
  if (partition == nullptr) return nullptr;
  for (const StoredSegment& segment : sources.segments(topic, *partition)) {
    if (segment.info.base <= offset && offset < segment.info.end)
      return std::bind_front(locate_in_segment, segment, offset);
  }
  storage::CommitLogStore* const store = commit_log_of(partition->store());
  if (store == nullptr) return nullptr;
  const storage::ShardPartition& stored = *store->state().partition(partition->place().stored);
  if (offset < stored.queue.begin() || offset >= stored.queue.end()) return nullptr;
  return QueueLocator(*store, stored, offset);
}

std::optional<HttpReply> check_range(const Partition& partition, Offset offset) {
  const Offset start = partition.log_start();
  if (start <= offset && offset < partition.high_watermark()) return std::nullopt;
  return error_response(HttpStatus::kNotFound, "offset " + std::to_string(offset.value) +
                                                   " is out of range: the log start offset is " +
                                                   std::to_string(start.value) + " and the high watermark is " +
                                                   std::to_string(partition.high_watermark().value));
}

}  // namespace

boost::asio::awaitable<HttpReply> get_trace(const ExplorerSources& sources, UrlQuery query) {
  query.require("topic");
  query.require("partition");
  query.require("offset");
  const auto name = query.text("topic");
  const auto index = static_cast<std::int32_t>(query.integer("partition", 0, INT32_MAX).value_or(0));
  const Offset offset{query.integer("offset").value_or(0)};
  if (const auto rejection = sources.validate(query, name, index)) co_return *rejection;
  const auto image = sources.node.metadata.image();
  // A trace shows the stored record at any offset, whether or not a view includes it.
  if (const auto denied = sources.denial(AclOperation::kRead, topic_resource(image->find_stored(*name)->name)))
    co_return *denied;
  const Partition& partition = *sources.find(*image->find(*name), index);
  if (const auto rejection = check_range(partition, offset)) co_return *rejection;
  const TopicImage& topic = *image->find(partition.topic().id);  // for a view, its source

  json::object trace;
  RecordSearch search{.topic = topic.name, .from = {index, offset.value}, .partition_last = index};
  search.found = [&](std::int32_t /*partition*/, const protocol::RecordBatch& batch, const protocol::Record& record) {
    if (record.offset == offset.value)
      trace = {{"topic", topic.name},
               {"record", record_json(index, record, kTracedFieldBytesMax)},
               {"batch", batch_json(batch)}};
    return false;
  };
  auto searching = search_records(sources.node.indexer, std::move(search));
  const auto searched = co_await std::move(searching);
  if (searched.has_error())
    co_return read_error_response(searched.error(), last_remote_failure(sources.node.registry, topic.id));
  const bool interrupted = searched->next && searched->next->offset <= offset.value;
  if (interrupted) co_return read_error_response(storage::StorageErrc::stale_read);
  if (!trace.empty()) trace["record"].as_object()["transaction"] = outcome_json(searched->records.front().outcome);

  const Partition* const traced = sources.find(topic, index);
  const std::optional<std::string> folder = traced != nullptr ? remote_folder_of(*traced, offset) : std::nullopt;
  if (!trace.empty() && folder) {
    trace["directory"] = nullptr;
    trace["remote"] = json::object{{"folder", *folder}};
    co_return json_response(trace);
  }
  // The record may be relocated while its ConsumeQueue is read. The second attempt then finds it in a segment.
  constexpr int kLocateAttempts = 2;
  Result<void> located = protocol::ok();
  for (int attempt = 0; attempt < kLocateAttempts; ++attempt) {
    const Locator locator = prepare_locator(sources, topic, index, offset);
    if (trace.empty() || !locator)
      co_return error_response(HttpStatus::kNotFound, "offset " + std::to_string(offset.value) +
                                                          " is a transaction marker, or was compacted or deleted");
    json::object completed = trace;
    completed["directory"] = directory_number(sources, *sources.find(topic, index));
    const auto locate = [&] { located = locator(completed); };
    const boost::system::error_code error = co_await sources.find(topic, index)->store().disk().finish(locate);
    if (error) co_return read_error_response(error);
    if (located.has_value()) co_return json_response(completed);
  }
  co_return read_error_response(located.error());
}

}  // namespace braid::broker
