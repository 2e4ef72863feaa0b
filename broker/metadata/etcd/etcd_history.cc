#include "broker/metadata/etcd/etcd_history.h"

#include <fmt/format.h>
#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/config/value.h"
#include "broker/metadata/metadata_errc.h"
#include "broker/runtime/random_uuid.h"
#include "protocol/base/hex.h"

namespace braid::broker {
namespace {

using protocol::Result;
using std::chrono::milliseconds;

constexpr std::string_view kHeadKey = "head";
constexpr std::string_view kSnapshotKey = "snapshot";
constexpr std::string_view kPauseKey = "pause";
constexpr std::string_view kLogFolder = "log/";
constexpr std::string_view kPartsFolder = "parts/";
constexpr std::string_view kHashesFolder = "hashes/";

/// The index in the key of a log entry or a block of hashes, or -1.
std::int64_t index_in_key(std::string_view key) {
  const std::string_view name = key.substr(key.rfind('/') + 1);
  return parse_integer(name.substr(0, name.find('-'))).value_or(-1);
}

/// Evaluates the results of EtcdHistory::lookup(). A block of hashes is named after its last entry.
bool lookup_found(const EtcdResponse& response, HistoryPosition position) {
  if (!response.found[0].empty()) return true;
  if (response.found[1].empty()) return false;
  const EtcdEntry& block = response.found[1].front();
  const std::string hash = history_hash_bytes(position.hash);
  const auto later = static_cast<std::size_t>(index_in_key(block.key) - position.index);
  const std::size_t count = block.value.size() / hash.size();
  return later < count && block.value.substr((count - 1 - later) * hash.size(), hash.size()) == hash;
}

milliseconds requested_pause(std::span<const EtcdEntry> found, std::string_view own_id) {
  if (found.empty() || found.front().value.ends_with(own_id)) return {};
  const std::string_view value = found.front().value;
  return std::clamp(milliseconds(parse_integer(value.substr(0, value.find(' '))).value_or(0)), milliseconds(0),
                    kAppendPauseMax);
}

}  // namespace

EtcdHistory::EtcdHistory(EtcdStore& etcd, const ClusterSettings& settings, const HistoryLimits& limits)
    : etcd_(etcd),
      prefix_(settings.etcd_prefix),
      compact_etcd_(settings.compact_etcd),
      limits_(limits),
      writer_id_(protocol::to_text(random_uuid())) {}

EtcdHistory::Task<std::optional<HistoryHead>> EtcdHistory::load_head() {
  const EtcdGet request{{key(kHeadKey)}};
  const auto found = co_await get(request);
  if (found.has_error()) co_return found.error();
  if (found->empty()) co_return std::optional<HistoryHead>();
  const auto head = decode_history_head(found->front().value);
  if (head.has_error()) co_return head.error();
  co_return std::optional(*head);
}

EtcdHistory::Task<void> EtcdHistory::verify(HistoryPosition position) {
  const EtcdTransaction transaction{.then = lookup(position)};
  const auto response = co_await execute(transaction);
  if (response.has_error()) co_return response.error();
  if (!lookup_found(*response, position)) co_return make_error_code(MetadataErrc::diverged);
  co_return protocol::ok();
}

EtcdHistory::Task<HistoryUpdate> EtcdHistory::read_after(const HistoryHead& applied) {
  const HistoryPosition after = applied.position;
  EtcdTransaction transaction;
  transaction.then.emplace_back(EtcdGet{{key(kHeadKey)}});
  transaction.then.emplace_back(EtcdGet{keys_from(kLogFolder, after.index + 1), limits_.entries_per_read});
  const auto response = co_await execute(transaction);
  if (response.has_error()) co_return response.error();
  if (response->found[0].empty()) co_return make_error_code(MetadataErrc::diverged);
  const auto head = decode_history_head(response->found[0].front().value);
  if (head.has_error()) co_return head.error();
  if (head->cluster_id != applied.cluster_id || head->position.generation != after.generation)
    co_return make_error_code(MetadataErrc::diverged);

  const std::vector<EtcdEntry>& entries = response->found[1];
  Result<HistoryUpdate> update = HistoryUpdate{.position = after};
  if (!entries.empty() && index_in_key(entries.front().key) == after.index + 1) {
    update = co_await read_entries(after, entries);
  } else if (head->position != after) {
    const auto known = co_await verify(after);
    if (known.has_error()) co_return known.error();
    update = co_await read_snapshot(after.generation);
    if (update.has_value() && update->position.index <= after.index) co_return make_error_code(MetadataErrc::corrupt);
  }
  if (update.has_value()) update->reaches_head = update->position == head->position;
  co_return update;
}

EtcdHistory::Task<HistoryUpdate> EtcdHistory::read_all(const HistoryHead& head) {
  auto all = co_await read_snapshot(head.position.generation);
  while (all.has_value() && !all->reaches_head) {
    const HistoryHead reached{head.cluster_id, all->position};
    auto next = co_await read_after(reached);
    if (next.has_error()) co_return next.error();
    if (next->extent == MetadataExtent::kSnapshot) all->records.clear();
    std::ranges::move(next->records, std::back_inserter(all->records));
    all->position = next->position;
    all->reaches_head = next->reaches_head;
  }
  co_return all;
}

EtcdHistory::Task<HistoryUpdate> EtcdHistory::read_entries(HistoryPosition after, std::span<const EtcdEntry> entries) {
  HistoryUpdate update{.position = after};
  std::size_t bytes = 0;
  for (const EtcdEntry& entry : entries) {
    const auto value = decode_history_value(entry.value);
    if (value.has_error()) co_return value.error();
    const HistoryPosition next{after.generation, update.position.index + 1,
                               history_hash(value->base_hash, entry.value)};
    if (entry.key != entry_key(next)) co_return make_error_code(MetadataErrc::corrupt);
    if (value->base_hash != update.position.hash) co_return make_error_code(MetadataErrc::diverged);
    const auto read = co_await read_records(*value, update.records);
    if (read.has_error()) co_return read.error();
    update.position = next;
    bytes += *read;
    if (bytes >= kMetadataEntriesReadBytes) break;
  }
  co_return update;
}

EtcdHistory::Task<HistoryUpdate> EtcdHistory::read_snapshot(std::int64_t generation) {
  const EtcdGet request{{key(kSnapshotKey)}};
  const auto found = co_await get(request);
  if (found.has_error()) co_return found.error();
  if (found->empty()) co_return make_error_code(MetadataErrc::corrupt);
  const auto value = decode_history_value(found->front().value);
  if (value.has_error()) co_return value.error();
  HistoryUpdate update{.position = {generation, value->index, value->base_hash}, .extent = MetadataExtent::kSnapshot};
  const auto read = co_await read_records(*value, update.records);
  if (read.has_error()) co_return read.error();
  co_return update;
}

/// Returns the payload's size. A newer snapshot may delete the parts meanwhile, so even `corrupt` is worth a retry.
EtcdHistory::Task<std::size_t> EtcdHistory::read_records(const HistoryValue& value,
                                                         std::vector<MetadataRecord>& records) {
  std::string payload = value.payload;
  for (std::int32_t part = 0; part < value.part_count; ++part) {
    const EtcdGet request{{part_key(value, part)}};
    const auto found = co_await get(request);
    if (found.has_error()) co_return found.error();
    if (found->empty()) co_return make_error_code(MetadataErrc::corrupt);
    payload += found->front().value;
  }
  if (history_hash(0, payload) != value.payload_hash) co_return make_error_code(MetadataErrc::corrupt);
  if (const auto decoded = decode_history_payload(payload, records); decoded.has_error()) co_return decoded.error();
  co_return payload.size();
}

void EtcdHistory::watch_head(EtcdStore::Changed changed) { etcd_.watch({key(kHeadKey)}, std::move(changed)); }

PreparedEntry EtcdHistory::prepare(const HistoryHead& head, Records records, milliseconds pause) const {
  PreparedEntry entry;
  const HistoryPosition& last = head.position;
  const std::string value = pack(last.index + 1, last.hash, records, entry.parts);
  entry.position = {last.generation, last.index + 1, history_hash(last.hash, value)};
  entry.transaction = {
      .conditions = {{key(kHeadKey), encode_history_head(head)}},
      .then = {EtcdGet{{key(kPauseKey)}}, EtcdDelete{{key(kPauseKey)}}, EtcdPut{entry_key(entry.position), value},
               EtcdPut{key(kHeadKey), encode_history_head({head.cluster_id, entry.position})}},
      .otherwise = lookup(entry.position)};
  entry.transaction.otherwise.emplace_back(EtcdPut{key(kPauseKey), fmt::format("{} {}", pause.count(), writer_id_)});
  return entry;
}

EtcdHistory::Task<HistoryAppend> EtcdHistory::append(const PreparedEntry& entry) {
  const auto response = co_await execute_with_parts(entry.transaction, entry.parts);
  if (response.has_error()) co_return response.error();
  if (!response->succeeded) co_return HistoryAppend{.committed = lookup_found(*response, entry.position)};
  co_return HistoryAppend{true, response->revision, requested_pause(response->found[0], writer_id_)};
}

PreparedSnapshot EtcdHistory::prepare_snapshot(HistoryPosition position, Records records) const {
  PreparedSnapshot snapshot{position};
  snapshot.value = pack(position.index, position.hash, records, snapshot.parts);
  return snapshot;
}

// The entries since the previous snapshot stay, so that a broker that is slightly behind need not load this one.
EtcdHistory::Task<void> EtcdHistory::write_snapshot(const PreparedSnapshot& snapshot) {
  const HistoryPosition position = snapshot.position;
  const EtcdGet get_snapshot{{key(kSnapshotKey)}};
  const auto found = co_await get(get_snapshot);
  if (found.has_error()) co_return found.error();
  if (found->empty()) co_return make_error_code(MetadataErrc::diverged);
  const auto previous = decode_history_value(found->front().value);
  if (previous.has_error()) co_return previous.error();
  if (previous->index >= position.index) co_return protocol::ok();

  EtcdTransaction survey;
  survey.then.emplace_back(EtcdGet{{entry_key(position)}, 1, true});
  survey.then.emplace_back(EtcdGet{keys_below(kLogFolder, previous->index + 1), kDeletedEntriesMax, true});
  const auto entries = co_await execute(survey);
  if (entries.has_error()) co_return entries.error();
  if (entries->found[0].empty()) co_return make_error_code(MetadataErrc::diverged);

  EtcdTransaction transaction;
  transaction.conditions.push_back({key(kSnapshotKey), found->front().value});
  transaction.conditions.push_back({entry_key(position), entries->found[0].front().create_revision});
  transaction.then.emplace_back(EtcdPut{key(kSnapshotKey), snapshot.value});
  if (const auto added = add_deletion(entries->found[1], transaction); added.has_error()) co_return added.error();
  const auto response = co_await execute_with_parts(transaction, snapshot.parts);
  if (response.has_error()) co_return response.error();
  if (!response->succeeded || !compact_etcd_) co_return protocol::ok();
  const auto compacted = co_await etcd_.compact(found->front().mod_revision);
  if (compacted.has_error()) co_return make_error_code(MetadataErrc::unavailable);
  co_return protocol::ok();
}

/// Replaces the oldest entries by a block of their hashes. Parts that lost a race are deleted with them.
Result<void> EtcdHistory::add_deletion(std::span<const EtcdEntry> entries, EtcdTransaction& transaction) const {
  if (entries.empty()) return protocol::ok();
  std::string hashes;
  for (const EtcdEntry& entry : entries) {
    const auto hash = protocol::from_hex(std::string_view(entry.key).substr(entry.key.rfind('-') + 1));
    if (hash.has_error()) return make_error_code(MetadataErrc::corrupt);
    hashes += protocol::as_text(*hash);
  }
  const std::int64_t last = index_in_key(entries.back().key);
  transaction.then.emplace_back(EtcdPut{key(kHashesFolder, last), std::move(hashes)});
  transaction.then.emplace_back(EtcdDelete{keys_below(kLogFolder, last + 1)});
  transaction.then.emplace_back(EtcdDelete{keys_below(kPartsFolder, last + 1)});
  if (last > limits_.hashes_max)
    transaction.then.emplace_back(EtcdDelete{keys_below(kHashesFolder, last - limits_.hashes_max)});
  return protocol::ok();
}

EtcdHistory::Task<void> EtcdHistory::replace(const std::optional<HistoryHead>& expected, const HistoryHead& head,
                                             Records records) {
  const HistoryPosition& first = head.position;
  std::vector<EtcdPut> parts;
  EtcdTransaction transaction;
  transaction.conditions.push_back({key(kHeadKey), EtcdCondition::kMissing});
  if (expected) transaction.conditions.front().expected = encode_history_head(*expected);
  transaction.then.emplace_back(EtcdDelete{etcd_folder(key(kLogFolder))});
  transaction.then.emplace_back(EtcdDelete{keys_below(kPartsFolder, first.index)});
  transaction.then.emplace_back(EtcdDelete{keys_below(kHashesFolder, first.index)});
  transaction.then.emplace_back(EtcdDelete{keys_from(kHashesFolder, first.index + 1)});
  transaction.then.emplace_back(EtcdPut{key(kHashesFolder, first.index), history_hash_bytes(first.hash)});
  transaction.then.emplace_back(EtcdPut{key(kSnapshotKey), pack(first.index, first.hash, records, parts)});
  transaction.then.emplace_back(EtcdPut{key(kHeadKey), encode_history_head(head)});
  const auto response = co_await execute_with_parts(transaction, parts);
  if (response.has_error()) co_return response.error();
  co_return protocol::ok();
}

std::string EtcdHistory::explain(const boost::system::error_code& error) const {
  if (error == make_error_code(MetadataErrc::unavailable))
    return fmt::format("cannot reach etcd at {}", etcd_.last_error());
  if (error.category() == protocol::errc_category())
    return "etcd has metadata records that this version of Braid cannot read";
  return error.message();
}

EtcdHistory::Task<EtcdResponse> EtcdHistory::execute(const EtcdTransaction& transaction) {
  auto response = co_await etcd_.transact(transaction);
  if (response.has_error()) co_return make_error_code(MetadataErrc::unavailable);
  co_return response;
}

/// Nothing refers to the parts until the transaction succeeds. The last part travels with it.
EtcdHistory::Task<EtcdResponse> EtcdHistory::execute_with_parts(const EtcdTransaction& transaction,
                                                                std::span<const EtcdPut> parts) {
  for (; parts.size() > 1; parts = parts.subspan(1)) {
    EtcdTransaction upload{.conditions = transaction.conditions, .otherwise = transaction.otherwise};
    upload.then.emplace_back(parts.front());
    auto uploaded = co_await execute(upload);
    if (uploaded.has_error() || !uploaded->succeeded) co_return uploaded;
  }
  EtcdTransaction last = transaction;
  if (!parts.empty()) last.then.emplace_back(parts.front());
  auto response = co_await execute(last);
  co_return response;
}

EtcdHistory::Task<std::vector<EtcdEntry>> EtcdHistory::get(const EtcdGet& request) {
  EtcdTransaction transaction;
  transaction.then.emplace_back(request);
  auto response = co_await execute(transaction);
  if (response.has_error()) co_return response.error();
  co_return std::move(response->found.front());
}

std::string EtcdHistory::pack(std::int64_t index, std::uint64_t base_hash, Records records,
                              std::vector<EtcdPut>& parts) const {
  std::string payload = encode_history_payload(records);
  HistoryValue value{
      .index = index, .base_hash = base_hash, .id = random_uuid(), .payload_hash = history_hash(0, payload)};
  if (payload.size() <= limits_.inline_bytes_max) {
    value.payload = std::move(payload);
  } else {
    for (std::size_t at = 0; at < payload.size(); at += limits_.part_bytes, ++value.part_count)
      parts.push_back({part_key(value, value.part_count), payload.substr(at, limits_.part_bytes)});
  }
  return encode_history_value(value);
}

std::vector<EtcdOperation> EtcdHistory::lookup(HistoryPosition position) const {
  return {EtcdGet{{entry_key(position)}, 1, true}, EtcdGet{keys_from(kHashesFolder, position.index), 1}};
}

std::string EtcdHistory::key(std::string_view name) const { return std::string(prefix_).append(name); }

std::string EtcdHistory::key(std::string_view folder, std::int64_t index) const {
  return key(folder).append(history_index_text(index));
}

std::string EtcdHistory::entry_key(HistoryPosition position) const {
  return fmt::format("{}-{}", key(kLogFolder, position.index), history_hash_text(position.hash));
}

std::string EtcdHistory::part_key(const HistoryValue& value, std::int32_t part) const {
  return fmt::format("{}/{}/{}", key(kPartsFolder, value.index), protocol::to_text(value.id), part);
}

EtcdRange EtcdHistory::keys_below(std::string_view folder, std::int64_t index) const {
  return {key(folder, 0), key(folder, index)};
}

EtcdRange EtcdHistory::keys_from(std::string_view folder, std::int64_t index) const {
  return {key(folder, index), etcd_folder(key(folder)).end};
}

}  // namespace braid::broker
