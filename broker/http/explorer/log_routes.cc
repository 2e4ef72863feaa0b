#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/http/explorer/routes.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/pacer.h"
#include "storage/commitlog/commit_log_store.h"
#include "storage/inspect/entry_text.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {
namespace {

using storage::LogBrowser;
using storage::LogPosition;
using BytesByTopic = std::map<std::string, std::int64_t>;

HttpReply no_commit_log() { return error_response(HttpStatus::kNotFound, "the partition layout has no CommitLog"); }

json::object file_json(const storage::CommitLogStore& store, LogPosition file, const BytesByTopic& live) {
  std::vector<const BytesByTopic::value_type*> by_size;
  std::int64_t live_bytes = 0;
  for (const auto& topic : live) {
    by_size.push_back(&topic);
    live_bytes += topic.second;
  }
  std::ranges::stable_sort(by_size, std::greater{}, &BytesByTopic::value_type::second);
  by_size.resize(std::min(by_size.size(), kTopicsPerFileMax));
  json::array topics;
  for (const auto* topic : by_size)
    topics.emplace_back(json::object{{"topic", topic->first}, {"size_bytes", topic->second}});
  return {{"file", storage::log_file_path(file)},
          {"position", file.value},
          {"end_position", std::clamp(store.progress().written.value, file.value, file.value + store.file_bytes())},
          {"live_bytes", live_bytes},
          {"topics", std::move(topics)}};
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
  std::map<LogPosition, BytesByTopic, std::greater<>> files;
  for (auto file = state.files().rbegin(); file != state.files().rend(); ++file)
    if (page.selects_next()) files.try_emplace(*file);
  Pacer pacer;
  for (auto next = state.partitions().begin(); next != state.partitions().end();) {
    const storage::PartitionId id = next->first;
    const storage::ShardPartition& partition = next->second;
    const auto slices = partition.slices.living(partition.start.decided());
    for (const storage::Slice& slice : slices)
      if (const auto file = files.find(slice.file); file != files.end())
        file->second[partition.identity->name] += slice.bytes;
    if (pacer.due(1 + slices.size())) co_await pacer.yield();
    next = state.partitions().upper_bound(id);
  }
  for (const auto& [file, live] : files) {
    page.add(file_json(*store, file, live));
    if (pacer.due(live.size())) co_await pacer.yield();
  }
  co_return page.finish();
}

boost::asio::awaitable<HttpReply> get_log_entries(const ExplorerSources& sources, UrlQuery query) {
  const LogPosition before{query.integer("before").value_or(INT64_MAX)};
  const auto limit = static_cast<std::size_t>(query.integer("limit", 1, kPageItemsMax).value_or(kPageItemsDefault));
  HostedStore* const hosted = requested_store(sources, query);
  if (const auto problem = query.problem()) co_return error_response(HttpStatus::kBadRequest, *problem);
  if (hosted == nullptr) co_return offline_directory();
  storage::CommitLogStore* const store = commit_log_of(*hosted);
  if (store == nullptr) co_return no_commit_log();

  const LogBrowser browser = store->browser();
  const LogBrowser::Search search{store->state().files(), store->progress().written, before, limit,
                                  kEntrySearchBytesMax};
  protocol::Result<LogBrowser::Entries> entries = LogBrowser::Entries{};
  const auto read = [&] { entries = browser.entries(search); };
  const boost::system::error_code error = co_await hosted->disk().finish(read);
  if (error) co_return read_error_response(error);
  if (entries.has_error()) co_return read_error_response(entries.error());
  co_return entries_response(*hosted, store->state(), *entries);
}

}  // namespace braid::broker
