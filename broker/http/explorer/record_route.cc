#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/config/time_text.h"
#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/http/explorer/serialization.h"
#include "broker/indexing/record_search.h"
#include "broker/partition/read/tier_status.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/system_clock.h"

namespace braid::broker {
namespace {

/// By partition and offset.
using SerializedRecords = std::map<std::pair<std::int32_t, std::int64_t>, json::object>;

/// Oldest first, a cursor is PARTITION:OFFSET.
std::optional<SearchCursor> take_cursor(UrlQuery& query) {
  const auto text = query.text("cursor");
  if (!text) return std::nullopt;
  if (const std::size_t colon = text->find(':'); colon != std::string::npos) {
    const auto partition = parse_decimal(text->substr(0, colon), 0, INT32_MAX);
    const auto offset = parse_decimal(text->substr(colon + 1), 0, INT64_MAX);
    if (partition && offset) return SearchCursor{static_cast<std::int32_t>(*partition), *offset};
  }
  query.reject("parameter cursor must come from the previous response");
  return std::nullopt;
}

/// Newest first, a cursor has one offset for each partition, separated by dots.
std::optional<PartitionOffsets> take_offsets(UrlQuery& query, std::string_view name, std::size_t count_max) {
  const auto text = query.text(name);
  if (!text) return std::nullopt;
  PartitionOffsets offsets;
  for (std::size_t begin = 0; begin <= text->size();) {
    const std::size_t end = std::min(text->find('.', begin), text->size());
    const auto offset = parse_decimal(text->substr(begin, end - begin), 0, INT64_MAX);
    if (!offset || offsets.size() == count_max) {
      query.reject("parameter " + std::string(name) + " must come from the previous response");
      return std::nullopt;
    }
    offsets.push_back(*offset);
    begin = end + 1;
  }
  return offsets;
}

json::value offsets_json(std::string_view name, const PartitionOffsets& offsets) {
  std::string text;
  for (const std::int64_t offset : offsets) text.append(text.empty() ? "" : ".").append(std::to_string(offset));
  json::object parameters;
  parameters[name] = text;
  return parameters;
}

struct RecordsQuery {
  RecordSearch search;
  std::optional<std::int64_t> partition = {};
  std::size_t limit = 0;
  std::optional<NewestRange> newest = {};  // none: oldest first
};

void take_oldest_first(UrlQuery& query, std::optional<std::int64_t> offset, RecordsQuery& wanted) {
  RecordSearch& search = wanted.search;
  search.from.offset = offset.value_or(0);
  search.from = take_cursor(query).value_or(search.from);
  if (wanted.partition && search.from.partition != *wanted.partition)
    query.reject("parameter cursor belongs to another partition");
  for (const char* const name : {"after", "first_partition"})
    if (query.text(name)) query.reject("parameter " + std::string(name) + " requires order=newest");
}

void take_newest_first(UrlQuery& query, std::optional<std::int64_t> offset, RecordsQuery& wanted) {
  const auto first = query.integer("first_partition", 0, INT32_MAX - kMergedPartitionsMax);
  if (first && wanted.partition) query.reject("parameters partition and first_partition exclude each other");
  if (!wanted.partition) {
    wanted.search.from.partition = static_cast<std::int32_t>(first.value_or(0));
    wanted.search.partition_last = wanted.search.from.partition + kMergedPartitionsMax - 1;
  }
  const auto count_max = static_cast<std::size_t>(wanted.partition ? 1 : kMergedPartitionsMax);
  NewestRange range{.begins = take_offsets(query, "after", count_max).value_or(PartitionOffsets{}),
                    .ends = take_offsets(query, "cursor", count_max),
                    .limit = wanted.limit};
  if (offset && !range.ends) range.ends.emplace().push_back(std::min(*offset, INT64_MAX - 1) + 1);
  wanted.newest = std::move(range);
}

std::optional<std::int64_t> take_search_time(UrlQuery& query, std::string_view name) {
  const auto text = query.text(name);
  if (!text) return std::nullopt;
  const auto time = parse_time_ms(*text, SystemClock().wall_now().milliseconds);
  if (time.has_value()) return *time;
  query.reject("parameter " + std::string(name) + ": " + time.error().message);
  return std::nullopt;
}

RecordsQuery take_records_query(UrlQuery& query) {
  query.require("topic");
  RecordsQuery wanted{
      .search = {.topic = query.text("topic").value_or(""),
                 .key = query.text("key"),
                 .tag = query.text("tag"),
                 .contains = query.text("contains").value_or(""),
                 .since = take_search_time(query, "since").value_or(INT64_MIN),
                 .until = take_search_time(query, "until").value_or(INT64_MAX)},
      .partition = query.integer("partition", 0, INT32_MAX),
      .limit = static_cast<std::size_t>(query.integer("limit", 1, kPageRecordsMax).value_or(kPageItemsDefault))};
  if (wanted.search.since > wanted.search.until) query.reject("parameter since is later than until");
  const auto offset = query.integer("offset");
  if (offset && !wanted.partition) query.reject("parameter offset requires a partition");
  if (wanted.partition) {
    wanted.search.partition_last = static_cast<std::int32_t>(*wanted.partition);
    wanted.search.from.partition = wanted.search.partition_last;
  }
  const std::string order = query.text("order").value_or("oldest");
  if (order == "oldest")
    take_oldest_first(query, offset, wanted);
  else if (order == "newest")
    take_newest_first(query, offset, wanted);
  else
    query.reject("parameter order must be oldest or newest");
  return wanted;
}

/// The error response if the topic, which exists, lacks what the query names.
std::optional<HttpReply> check_topic(const MetadataImage& image, const RecordsQuery& wanted) {
  const TopicImage& topic = *image.find(wanted.search.topic);
  const std::int32_t first = wanted.search.from.partition;
  if (wanted.search.tag && !topic.settings->view && !topic.configs.contains("tag.header"))
    return error_response(HttpStatus::kBadRequest, "topic '" + topic.name + "' has no tags: tag.header is not set");
  if (wanted.newest && first >= image.stored_topic(topic).partition_count)
    return error_response(HttpStatus::kNotFound,
                          "topic '" + topic.name + "' has no partition " + std::to_string(first));
  return std::nullopt;
}

/// Says which partitions of the topic the search leaves out.
boost::asio::awaitable<json::object> search_coverage(const ExplorerSources& sources, const MetadataImage& image,
                                                     const RecordsQuery& wanted) {
  const TopicImage& topic = *image.find_stored(wanted.search.topic);
  const std::int32_t last = std::min(wanted.search.partition_last, topic.partition_count - 1);
  std::int64_t elsewhere = 0;
  std::int64_t offline = 0;
  Pacer pacer;
  const std::int32_t first = wanted.newest || wanted.partition ? wanted.search.from.partition : 0;
  for (std::int32_t index = first; index <= last; ++index) {
    if (pacer.due()) co_await pacer.yield();
    if (!image.hosts(topic, index, image.node_id))
      ++elsewhere;
    else if (sources.node.registry.find(topic.id, index) == nullptr)
      ++offline;
  }
  json::object coverage;
  coverage["partitions_elsewhere"] = elsewhere;
  coverage["partitions_offline"] = offline;
  if (wanted.newest) coverage["next_partition"] = nullptr;
  if (wanted.newest && !wanted.partition && last + 1 < topic.partition_count) coverage["next_partition"] = last + 1;
  co_return coverage;
}

HttpReply records_response(const SearchPage& page, SerializedRecords& records, json::object body) {
  json::array items;
  for (const FoundRecord& found : page.records) {
    json::object& record = records[{found.partition, found.offset}];
    record["transaction"] = outcome_json(found.outcome);
    items.emplace_back(std::move(record));
  }
  body["used_index"] = page.used_index;
  body["read_bytes"] = page.read_bytes;
  body["items"] = std::move(items);
  return json_response(body);
}

json::value cursor_json(const std::optional<SearchCursor>& cursor) {
  json::value next;
  if (cursor)
    next.emplace_object()["cursor"] = std::to_string(cursor->partition) + ":" + std::to_string(cursor->offset);
  return next;
}

}  // namespace

boost::asio::awaitable<HttpReply> get_records(const ExplorerSources& sources, UrlQuery query) {
  RecordsQuery wanted = take_records_query(query);
  if (const auto rejection = sources.validate(query, wanted.search.topic, wanted.partition)) co_return *rejection;
  if (const auto denied = sources.denial(AclOperation::kRead, topic_resource(wanted.search.topic))) co_return *denied;
  const auto image = sources.node.metadata.image();
  if (const auto rejection = check_topic(*image, wanted)) co_return *rejection;
  json::object body = co_await search_coverage(sources, *image, wanted);

  SerializedRecords records;
  wanted.search.found = [&](std::int32_t index, const protocol::RecordBatch& /*batch*/,
                            const protocol::Record& record) {
    records[{index, record.offset}] = record_json(index, record, kListedFieldBytesMax);
    return records.size() < wanted.limit;
  };
  const auto failed = [&](const boost::system::error_code& error) {
    const storage::TopicId stored = image->find_stored(wanted.search.topic)->id;
    return read_error_response(error, last_remote_failure(sources.node.registry, stored));
  };
  if (!wanted.newest) {
    auto searching = search_records(sources.node.indexer, wanted.search);
    const auto page = co_await std::move(searching);
    if (page.has_error()) co_return failed(page.error());
    body["next"] = cursor_json(page->next);
    co_return records_response(*page, records, std::move(body));
  }
  auto searching = search_newest_records(sources.node.indexer, wanted.search, *wanted.newest);
  const auto page = co_await std::move(searching);
  if (page.has_error()) co_return failed(page.error());
  body["next"] = nullptr;
  if (page->older) body["next"] = offsets_json("cursor", *page->older);
  body["newer"] = offsets_json("after", page->high_watermarks);
  co_return records_response(page->found, records, std::move(body));
}

}  // namespace braid::broker
