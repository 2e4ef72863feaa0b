#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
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
using BytesByTopic = std::map<std::string, std::int64_t>;

/// What the topics have in one log file.
struct LogFileUse {
  BytesByTopic retained;  // all batches of a partition, until the last of them is deleted or relocated
  BytesByTopic served;    // the entries that are still read from this file, as in storage::SpaceReport
};
using LogFileUses = std::map<LogPosition, LogFileUse, std::greater<>>;

HttpReply no_commit_log() { return error_response(HttpStatus::kNotFound, "the log per partition has no CommitLog"); }

std::int64_t total_bytes_of(const BytesByTopic& bytes) {
  std::int64_t total = 0;
  for (const auto& [topic, size_bytes] : bytes) total += size_bytes;
  return total;
}

json::array largest_topics_json(const BytesByTopic& bytes) {
  std::vector<const BytesByTopic::value_type*> by_size;
  for (const auto& topic : bytes) by_size.push_back(&topic);
  std::ranges::stable_sort(by_size, std::greater{}, &BytesByTopic::value_type::second);
  by_size.resize(std::min(by_size.size(), kTopicsPerFileMax));
  json::array topics;
  for (const auto* topic : by_size)
    topics.emplace_back(json::object{{"topic", topic->first}, {"size_bytes", topic->second}});
  return topics;
}

json::object file_json(const storage::CommitLogStore& store, LogPosition file, const LogFileUse& use) {
  return {{"file", storage::log_file_path(file)},
          {"position", file.value},
          {"end_position", std::clamp(store.progress().written.value, file.value, file.value + store.file_bytes())},
          {"served_bytes", total_bytes_of(use.served)},
          {"served_topics", largest_topics_json(use.served)},
          {"live_bytes", total_bytes_of(use.retained)},
          {"topics", largest_topics_json(use.retained)}};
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

/// Adds the partition to those of its files that are listed. Returns the number of items that it has visited.
std::size_t add_file_uses(const HostedStore& store, const storage::ShardPartition& partition, LogFileUses& files) {
  const std::string& topic = partition.identity->name;
  storage::ListedFiles listed(std::in_place);
  for (auto& [file, use] : std::views::reverse(files)) {
    listed->push_back(file);
    if (const auto slice = partition.slices.in(file); slice && slice->last >= partition.start.decided())
      use.retained[topic] += slice->bytes;
  }
  const std::vector<storage::Span> spans = relocation_table_of(store).spans(partition.id, listed);
  for (const storage::Span& span : spans)
    if (const auto file = span.log_file ? files.find(*span.log_file) : files.end(); file != files.end())
      file->second.served[topic] += served_bytes_of(partition, span, file->first);
  return 1 + files.size() + spans.size();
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
  Pacer pacer;
  for (auto next = state.partitions().begin(); next != state.partitions().end();) {
    const storage::PartitionId id = next->first;
    if (pacer.due(add_file_uses(*hosted, next->second, files))) co_await pacer.yield();
    next = state.partitions().upper_bound(id);
  }
  for (const auto& [file, use] : files) {
    page.add(file_json(*store, file, use));
    if (pacer.due(use.retained.size() + use.served.size())) co_await pacer.yield();
  }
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
