#include <optional>
#include <string>
#include <utility>

#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/http/explorer/serialization.h"
#include "broker/indexing/record_search.h"

namespace braid::broker {
namespace {

/// A cursor is PARTITION:OFFSET.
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

RecordSearch take_search(UrlQuery& query, std::optional<std::int64_t> partition) {
  query.require("topic");
  RecordSearch search{.topic = query.text("topic").value_or(""),
                      .key = query.text("key"),
                      .tag = query.text("tag"),
                      .since = query.integer("since").value_or(INT64_MIN),
                      .until = query.integer("until").value_or(INT64_MAX)};
  if (search.since > search.until) query.reject("parameter since is later than until");
  const auto offset = query.integer("offset");
  if (offset && !partition) query.reject("parameter offset requires a partition");
  if (partition) {
    search.partition_last = static_cast<std::int32_t>(*partition);
    search.from = {search.partition_last, offset.value_or(0)};
  }
  search.from = take_cursor(query).value_or(search.from);
  if (partition && search.from.partition != *partition) query.reject("parameter cursor belongs to another partition");
  return search;
}

bool has_tags(const ExplorerSources& sources, const std::string& name) {
  const auto image = sources.node.metadata.image();
  const TopicImage& topic = *image->find(name);
  return topic.settings->view || topic.configs.contains("tag.header");
}

HttpReply records_response(const SearchPage& page, json::array items) {
  json::value next;
  if (page.next)
    next.emplace_object()["cursor"] = std::to_string(page.next->partition) + ":" + std::to_string(page.next->offset);
  return json_response(
      {{"next", next}, {"used_index", page.used_index}, {"read_bytes", page.read_bytes}, {"items", std::move(items)}});
}

}  // namespace

boost::asio::awaitable<HttpReply> get_records(const ExplorerSources& sources, UrlQuery query) {
  const auto partition = query.integer("partition", 0, INT32_MAX);
  const std::int64_t limit = query.integer("limit", 1, kPageRecordsMax).value_or(kPageItemsDefault);
  RecordSearch search = take_search(query, partition);
  if (const auto rejection = sources.validate(query, search.topic, partition)) co_return *rejection;
  if (const auto denied = sources.denial(AclOperation::kRead, topic_resource(search.topic))) co_return *denied;
  if (search.tag && !has_tags(sources, search.topic))
    co_return error_response(HttpStatus::kBadRequest,
                             "topic '" + search.topic + "' has no tags: tag.header is not set");

  json::array items;
  search.found = [&](std::int32_t index, const protocol::RecordBatch& /*batch*/, const protocol::Record& record) {
    items.emplace_back(record_json(index, record, kListedFieldBytesMax));
    return std::cmp_less(items.size(), limit);
  };
  auto searching = search_records(sources.node.indexer, std::move(search));
  const auto page = co_await std::move(searching);
  if (page.has_error()) co_return read_error_response(page.error());
  co_return records_response(*page, std::move(items));
}

}  // namespace braid::broker
