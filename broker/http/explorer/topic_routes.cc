#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/configs/config_lines.h"
#include "broker/config/storage_design.h"
#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/http/explorer/serialization.h"
#include "broker/http/explorer/topic_choice.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/partition/read/tier_status.h"
#include "broker/partition/read/visibility.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/build_info.h"
#include "broker/runtime/pacer.h"
#include "broker/schedule/schedules.h"

namespace braid::broker {
namespace {

struct TopicTotals {
  const TopicImage* topic = nullptr;
  bool shows_configs = false;
  std::int64_t offsets = 0;
  std::int64_t size_bytes = 0;
  std::int32_t local_partitions = 0;
  TopicCounters counters = {};
};

json::array directories_json(const ExplorerSources& sources) {
  json::array all;
  if (!sources.may_describe(kClusterResource)) return all;
  StoreSet& stores = sources.node.stores;
  for (const LogDirectory& directory : stores.directories())
    all.emplace_back(json::object{{"path", directory.path},
                                  {"online", directory.store != nullptr},
                                  {"holds_metadata", directory.store == &stores.metadata_store()},
                                  {"problem", directory.problem}});
  return all;
}

json::object broker_json(const ExplorerSources& sources) {
  const auto image = sources.node.metadata.image();
  return {{"version", version()},
          {"node_id", sources.node.facts.node_id},
          {"cluster_id", sources.node.facts.cluster_id},
          {"clustered", image->clustered()},
          {"layout", commit_log_of(sources.node.stores.metadata_store()) != nullptr ? "commitlog" : "partition"},
          {"design", design_of(*image->broker).name},
          {"flush_mode", image->broker->text("flush.mode")},
          {"principal", sources.principal},
          {"may_describe_cluster", sources.may_describe(kClusterResource)},
          {"directories", directories_json(sources)},
          {"topics", image->by_name.size()},
          {"partitions", image->partition_count}};
}

json::value own_setting(const TopicTotals& totals, std::string_view key) {
  const TopicImage& topic = *totals.topic;
  const auto found = topic.configs.find(key);
  if (!totals.shows_configs || found == topic.configs.end()) return nullptr;
  return json::string(found->second);
}

/// Reads of a view are counted for its source.
json::value traffic_json(const TopicTotals& totals) {
  if (totals.topic->settings->view) return nullptr;
  return json::object{{"records_in", totals.counters.messages_in},
                      {"bytes_in", totals.counters.bytes_in},
                      {"bytes_out", totals.counters.bytes_out}};
}

json::object topic_json(const TopicTotals& totals) {
  const TopicImage& topic = *totals.topic;
  return {{"name", topic.name},
          {"id", protocol::to_text(topic.id)},
          {"partitions", topic.partition_count},
          {"local_partitions", totals.local_partitions},
          {"offsets", totals.offsets},
          {"size_bytes", totals.size_bytes},
          {"traffic", traffic_json(totals)},
          {"internal", is_internal_topic(topic.name)},
          {"tag_header", own_setting(totals, "tag.header")},
          {"key_index", topic.settings->indexes_keys},
          {"view_source", own_setting(totals, "view.source")},
          {"schedule_target", own_setting(totals, "schedule.target")}};
}

/// What the order by size needs of every topic. The rest is computed only for the topics of the page.
struct TopicSize {
  std::int64_t size_bytes = 0;
  std::size_t place = 0;  // in the order of names
  const TopicImage* topic = nullptr;

  bool operator<(const TopicSize& other) const {
    return size_bytes != other.size_bytes ? size_bytes > other.size_bytes : place < other.place;
  }
};

boost::asio::awaitable<TopicTotals> load_topic_totals(const ExplorerSources& sources, const TopicImage& topic,
                                                      Pacer& pacer) {
  TopicTotals totals{.topic = &topic};
  for (std::int32_t index = 0; index < topic.partition_count; ++index) {
    if (pacer.due()) co_await pacer.yield();
    const Partition* const partition = sources.find(topic, index);
    if (partition == nullptr) continue;
    ++totals.local_partitions;
    totals.counters = partition->topic().counters;
    totals.offsets += std::max<std::int64_t>(0, partition->high_watermark().value - partition->log_start().value);
    if (!topic.settings->view) totals.size_bytes += partition->view().size_bytes;
  }
  co_return totals;
}

json::object listed_topic_json(const ExplorerSources& sources, TopicTotals totals) {
  totals.shows_configs = sources.permissions.allows(AclOperation::kDescribeConfigs, topic_resource(totals.topic->name));
  return topic_json(totals);
}

json::object config_json(const ConfigLine& line) {
  const char* const inherited = line.source == ConfigSource::kDefault ? "default" : "broker";
  return {{"name", line.name},
          {"value", line.value ? json::value(*line.value) : json::value()},
          {"source", line.source == ConfigSource::kTopic ? "topic" : inherited}};
}

json::value schedule_json(const std::optional<ScheduleStatus>& status) {
  if (!status) return nullptr;
  json::value transaction;
  if (status->transaction)
    transaction = json::object{{"producer_id", status->transaction->producer_id},
                               {"first_offset", status->transaction->first_offset}};
  return json::object{{"loading", status->is_loading},
                      {"waiting", status->waiting},
                      {"next_due_ms", status->next_due_ms ? json::value(*status->next_due_ms) : json::value()},
                      {"lateness_ms", status->lateness_ms},
                      {"last_lateness_ms", status->last_lateness_ms},
                      {"problem", status->problem.empty() ? json::value() : json::value(status->problem)},
                      {"transaction", std::move(transaction)}};
}

json::value partition_tiers_json(const Partition& partition) {
  if (partition.settings().tiering == nullptr) return nullptr;
  const std::optional<UploadedRange> remote = uploaded_range(partition);
  const storage::Offset uploaded_end = remote ? remote->end : partition.log_start();
  return json::object{{"remote_start_offset", remote ? json::value(remote->begin.value) : json::value()},
                      {"remote_end_offset", remote ? json::value(remote->end.value) : json::value()},
                      {"remote_bytes", remote ? remote->bytes : 0},
                      {"local_start_offset", local_log_start(partition).value},
                      {"upload_lag", std::max<std::int64_t>(0, partition.high_watermark().value - uploaded_end.value)}};
}

json::object partition_json(const ExplorerSources& sources, const TopicImage& topic, const Partition& partition) {
  const storage::PartitionView view = partition.view();
  const std::vector<StoredSegment> segments = sources.segments(topic, partition);
  json::array newest;
  for (const StoredSegment& segment : std::span(segments).last(std::min(segments.size(), kSegmentsPerPartitionMax)))
    newest.emplace_back(segment_json(segment));
  return {{"topic", topic.name},
          {"partition", partition.place().index},
          {"directory", directory_number(sources, partition)},
          {"start_offset", partition.log_start().value},
          {"high_watermark", partition.high_watermark().value},
          {"last_stable_offset", visible_end(partition, Isolation::kReadCommitted).value},
          {"size_bytes", topic.settings->view ? 0 : view.size_bytes},
          {"schedule", schedule_json(sources.node.schedules.status(topic.id, partition.place().index))},
          {"tiering", partition_tiers_json(partition)},
          {"segment_count", segments.size()},
          {"segments", std::move(newest)}};
}

}  // namespace

boost::asio::awaitable<HttpReply> get_broker(const ExplorerSources& sources, UrlQuery query) {
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);
  co_return json_response(broker_json(sources));
}

boost::asio::awaitable<HttpReply> get_topics(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  const TopicChoice choice(query);
  const std::string filter = query.text("filter").value_or("");
  const std::string order = query.text("sort").value_or("name");
  if (order != "name" && order != "size") query.reject("parameter sort must be name or size");
  if (const auto rejection = choice.validate(sources, query)) co_return *rejection;

  const auto image = sources.node.metadata.image();
  std::set<TopicSize> largest;  // up to the end of the page
  std::size_t count = 0;
  std::int64_t size_bytes = 0;
  std::int64_t partitions = 0;
  Pacer pacer;
  for (const auto& topic : image->by_name) {
    if (pacer.due()) co_await pacer.yield();
    if (!choice.includes(topic->name) || topic->name.find(filter) == std::string::npos) continue;
    if (!sources.may_describe(topic_resource(topic->name))) continue;
    const TopicTotals totals = co_await load_topic_totals(sources, *topic, pacer);
    size_bytes += totals.size_bytes;
    partitions += topic->partition_count;
    if (order == "size") {
      largest.insert({totals.size_bytes, count++, topic.get()});
      if (std::ssize(largest) > page.end()) largest.erase(std::prev(largest.end()));
    } else if (page.selects_next()) {
      page.add(listed_topic_json(sources, totals));
    }
  }
  for (std::size_t place = 0; place < count; ++place) {
    if (pacer.due()) co_await pacer.yield();
    const auto next = largest.empty() ? decltype(largest)::node_type() : largest.extract(largest.begin());
    if (!page.selects_next()) continue;
    TopicTotals totals = co_await load_topic_totals(sources, *next.value().topic, pacer);
    totals.size_bytes = next.value().size_bytes;  // the one that it was sorted by
    page.add(listed_topic_json(sources, totals));
  }
  co_return page.finish({{"size_bytes", size_bytes}, {"partitions", partitions}});
}

boost::asio::awaitable<HttpReply> get_configs(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  query.require("topic");
  const auto name = query.text("topic");
  if (const auto rejection = sources.validate(query, name)) co_return *rejection;
  if (const auto denied = sources.denial(AclOperation::kDescribeConfigs, topic_resource(*name))) co_return *denied;

  const auto image = sources.node.metadata.image();
  for (const ConfigLine& line : lines_of_new_topic(image->find(*name)->configs, *image->broker))
    if (page.selects_next()) page.add(config_json(line));
  co_return page.finish();
}

boost::asio::awaitable<HttpReply> get_partitions(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  const auto name = query.text("topic");
  const auto only = query.text("only");
  if (only && *only != "segmented") query.reject("parameter only must be segmented");
  if (const auto rejection = sources.validate(query, name)) co_return *rejection;

  const auto image = sources.node.metadata.image();
  Pacer pacer;
  for (const auto& topic : topics_named(*image, name)) {
    if (pacer.due()) co_await pacer.yield();
    if (!sources.may_describe(topic_resource(topic->name))) continue;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (pacer.due()) co_await pacer.yield();
      const Partition* const partition = sources.find(*topic, index);
      if (partition == nullptr) continue;
      const std::size_t segment_count = only ? sources.segments(*topic, *partition).size() : 0;
      if (only && segment_count == 0) continue;
      if (page.selects_next()) page.add(partition_json(sources, *topic, *partition));
      if (pacer.due(segment_count)) co_await pacer.yield();
    }
  }
  co_return page.finish();
}

boost::asio::awaitable<HttpReply> get_segments(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  query.require("topic");
  query.require("partition");
  const auto name = query.text("topic");
  const auto index = query.integer("partition", 0, INT32_MAX);
  if (const auto rejection = sources.validate(query, name, index)) co_return *rejection;

  const auto image = sources.node.metadata.image();
  const TopicImage& topic = *image->find(*name);
  for (const StoredSegment& segment : sources.segments(topic, *sources.find(topic, *index)))
    if (page.selects_next()) page.add(segment_json(segment));
  co_return page.finish();
}

}  // namespace braid::broker
