#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/explorer/entry_search.h"
#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/pacer.h"
#include "storage/commitlog/commit_log_store.h"
#include "storage/inspect/entry_text.h"
#include "storage/relocation/relocating_store.h"
#include "storage/relocation/span.h"

namespace braid::broker {
namespace {

using storage::LogBrowser;
using storage::LogPosition;

/// The bytes of all topics in one log file, and the topics that have the most.
class FileShares {
 public:
  void add(const std::string& topic, std::int64_t size_bytes) {
    total_bytes_ += size_bytes;
    largest_.emplace(-size_bytes, topic);
    if (largest_.size() > kTopicsPerFileMax) largest_.erase(std::prev(largest_.end()));
  }
  std::int64_t total_bytes() const { return total_bytes_; }
  json::array largest_json() const {
    json::array topics;
    for (const auto& [negated_bytes, topic] : largest_)
      topics.emplace_back(json::object{{"topic", topic}, {"size_bytes", -negated_bytes}});
    return topics;
  }

 private:
  std::int64_t total_bytes_ = 0;
  std::set<std::pair<std::int64_t, std::string>> largest_;
};

/// What the topics have in one log file.
struct LogFileUse {
  FileShares retained;  // all batches of a partition, until the last of them is deleted or relocated
  FileShares served;    // the entries that are still read from this file, as in storage::SpaceReport
};
using LogFileUses = std::map<LogPosition, LogFileUse, std::greater<>>;

/// What one topic has in the listed files.
struct TopicFileUses {
  std::string name;
  std::map<LogPosition, std::int64_t> retained;
  std::map<LogPosition, std::int64_t> served;
};

HttpReply no_commit_log() { return error_response(HttpStatus::kNotFound, "the log per partition has no CommitLog"); }

json::object file_json(const storage::CommitLogStore& store, LogPosition file, const LogFileUse& use) {
  return {{"file", storage::log_file_path(file)},
          {"position", file.value},
          {"end_position", std::clamp(store.progress().written.value, file.value, file.value + store.file_bytes())},
          {"served_bytes", use.served.total_bytes()},
          {"served_topics", use.served.largest_json()},
          {"live_bytes", use.retained.total_bytes()},
          {"topics", use.retained.largest_json()}};
}

/// With entry headers. The cleaner measures a cut in the background, and never that of the relocation catalog. Until
/// then the span's sizes include the batches before the cut, so they are scaled by the share of the remaining offsets.
std::int64_t served_bytes_of(const storage::ShardPartition& partition, storage::Span span, LogPosition file) {
  if (const auto slice = span.dead_bytes ? std::nullopt : partition.slices.in(file)) {
    const storage::Offset cut = std::exchange(span.begin, slice->first);
    span = storage::part_of(span, cut, span.end);
  }
  return span.bytes + span.framing_bytes;
}

/// Adds what the partition has in the listed files to its topic. Returns the number of items that it has visited.
std::size_t add_file_uses(const HostedStore& store, const storage::ShardPartition& partition, const LogFileUses& files,
                          TopicFileUses& topic) {
  topic.name = partition.identity->name;
  storage::ListedFiles listed(std::in_place);
  for (const auto& [file, use] : std::views::reverse(files)) {
    listed->push_back(file);
    if (const auto slice = partition.slices.in(file); slice && slice->last >= partition.start.decided())
      topic.retained[file] += slice->bytes;
  }
  const std::vector<storage::Span> spans = relocation_table_of(store).spans(partition.id, listed);
  for (const storage::Span& span : spans)
    if (span.log_file && files.contains(*span.log_file))
      topic.served[*span.log_file] += served_bytes_of(partition, span, *span.log_file);
  return 1 + files.size() + spans.size();
}

/// It takes one topic at a time, because a sum for each pair of a topic and a file would not fit into memory.
boost::asio::awaitable<void> measure_file_uses(const HostedStore& store, const storage::ShardState& state,
                                               LogFileUses& files) {
  std::set<std::pair<storage::TopicId, storage::PartitionId>> by_topic;
  Pacer pacer;
  for (auto next = state.partitions().begin(); next != state.partitions().end();) {
    const storage::PartitionId id = next->first;
    by_topic.emplace(next->second.identity->topic, id);
    if (pacer.due()) co_await pacer.yield();
    next = state.partitions().upper_bound(id);
  }
  while (!by_topic.empty()) {
    const storage::TopicId id = by_topic.begin()->first;
    TopicFileUses topic;
    for (; !by_topic.empty() && by_topic.begin()->first == id; by_topic.erase(by_topic.begin())) {
      const storage::ShardPartition* const partition = state.partition(by_topic.begin()->second);
      if (pacer.due(partition != nullptr ? add_file_uses(store, *partition, files, topic) : 1)) co_await pacer.yield();
    }
    for (const auto& [file, bytes] : topic.retained) files.at(file).retained.add(topic.name, bytes);
    for (const auto& [file, bytes] : topic.served) files.at(file).served.add(topic.name, bytes);
  }
}

/// Whether the batch that ends at `end` is served from a relocated segment.
bool is_in_relocated_segment(const HostedStore& store, storage::PartitionId partition, storage::Offset end) {
  const storage::RelocatingStore* const relocation = store.parts().relocation;
  const auto* const tracked = relocation != nullptr ? relocation->table().find(partition) : nullptr;
  return tracked != nullptr && tracked->owns_start() && tracked->entry->start < end && end <= tracked->entry->boundary;
}

json::object entry_json(const HostedStore& store, const storage::ShardState& state,
                        const storage::EntryHeader& header) {
  json::object entry{{"position", header.position.value},
                     {"size_bytes", header.size_bytes},
                     {"type", storage::name_of(header.type)},
                     {"topic", nullptr},
                     {"live", false},
                     {"relocated", false}};
  if (header.type != storage::EntryType::kBatch) return entry;
  const storage::Offset end{header.base.value + header.count};
  entry["partition"] = header.queue.value;
  entry["base_offset"] = header.base.value;
  entry["end_offset"] = end.value;
  if (const auto id = state.find(header.topic, header.queue)) {
    const storage::ShardPartition& partition = *state.partition(*id);
    entry["topic"] = partition.identity->name;
    const bool is_relocated = is_in_relocated_segment(store, *id, end);
    entry["relocated"] = is_relocated;
    entry["live"] = !is_relocated && end > partition.start.decided() && end <= partition.queue.end();
  }
  return entry;
}

HttpReply entries_response(const HostedStore& store, const storage::ShardState& state,
                           const LogBrowser::Entries& entries) {
  json::array items;
  for (const storage::EntryHeader& header : entries.headers) items.emplace_back(entry_json(store, state, header));
  json::value next;
  if (entries.next) next.emplace_object()["before"] = entries.next->value;
  return json_response({{"next", next}, {"items", std::move(items)}});
}

/// Null if the directory is offline.
HostedStore* requested_store(const ExplorerSources& sources, UrlQuery& query) {
  const std::vector<LogDirectory>& all = sources.node.stores.directories();
  const auto number = query.integer("directory", 0, std::ssize(all) - 1);
  return number ? all[static_cast<std::size_t>(*number)].store : &sources.node.stores.metadata_store();
}

HttpReply offline_directory() { return error_response(HttpStatus::kUnavailable, "the data directory is offline"); }

}  // namespace

boost::asio::awaitable<HttpReply> get_log_files(const ExplorerSources& sources, UrlQuery query) {
  ListPage page(query);
  const HostedStore* const hosted = requested_store(sources, query);
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);
  if (hosted == nullptr) co_return offline_directory();
  storage::CommitLogStore* const store = commit_log_of(*hosted);
  if (store == nullptr) co_return no_commit_log();

  const storage::ShardState& state = store->state();
  LogFileUses files;
  for (auto file = state.files().rbegin(); file != state.files().rend(); ++file)
    if (page.selects_next()) files.try_emplace(*file);
  co_await measure_file_uses(*hosted, state, files);
  for (const auto& [file, use] : files) page.add(file_json(*store, file, use));
  co_return page.finish();
}

boost::asio::awaitable<HttpReply> get_log_entries(const ExplorerSources& sources, UrlQuery query) {
  const LogPosition before{query.integer("before").value_or(INT64_MAX)};
  const auto limit = static_cast<std::size_t>(query.integer("limit", 1, kPageItemsMax).value_or(kPageItemsDefault));
  HostedStore* const hosted = requested_store(sources, query);
  const TopicChoice choice(query);
  if (const auto rejection = choice.validate(sources, query)) co_return *rejection;
  if (hosted == nullptr) co_return offline_directory();
  storage::CommitLogStore* const store = commit_log_of(*hosted);
  if (store == nullptr) co_return no_commit_log();

  const protocol::Result<LogBrowser::Entries> entries = co_await search_entries(*hosted, choice, before, limit);
  if (entries.has_error()) co_return read_error_response(entries.error());
  co_return entries_response(*hosted, store->state(), *entries);
}

}  // namespace braid::broker
