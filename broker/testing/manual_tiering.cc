#include "broker/testing/manual_tiering.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/read/visibility.h"
#include "broker/testing/test_fetches.h"
#include "broker/tiering/format/object_writer.h"
#include "broker/tiering/manifest/manifest_builder.h"
#include "protocol/records/control_batch.h"
#include "protocol/records/record_batch_iterator.h"
#include "protocol/records/record_scanner.h"
#include "protocol/testing/test_batches.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kManualFetchVersion = 12;
constexpr std::string_view kManualFolder = "cluster/topic/generation/";

TestNode::Settings with_patient_fetches(TestNode::Settings settings) {
  if (std::ranges::count(settings, "remote.fetch.max.wait.ms", &TestNode::Settings::value_type::first) == 0)
    settings.emplace_back("remote.fetch.max.wait.ms", "60000");
  return settings;
}

/// Reads as LogStore does where compaction has removed batches.
protocol::Result<storage::ReadBatches> read_uncompacted(Partition& partition, storage::ReadRequest request,
                                                        const ManualTiering::Upload& upload) {
  while (true) {
    TRY(const storage::ReadPlan plan, partition.store().plan_read(partition, request));
    TRY(storage::ReadBatches read, read_planned(plan));
    if (read.batches.empty() || !upload.is_compacted) return read;
    request.from.value = protocol::RecordBatch(read.batches.back()).next_offset();
    std::erase_if(read.batches, [&](auto batch) { return upload.is_compacted(protocol::RecordBatch(batch)); });
    if (!read.batches.empty() || request.from >= request.end) return read;
  }
}

/// Applies the list of aborted transactions as librdkafka does: each abort marker ends one entry of its producer.
void take_fetched_records(const Told& data, std::int64_t from, ManualTiering::Fetched& fetched) {
  std::multiset<std::pair<std::int64_t, std::int64_t>> aborted(data.aborted.begin(), data.aborted.end());
  protocol::RecordScanner scanner;
  protocol::RecordBatchIterator batches(data.records);
  while (const auto batch = *batches.next()) {
    protocol::check(batch->crc_matches() && batch->next_offset() > std::max(from, fetched.next),
                    "batches are intact, and each has a new offset");
    fetched.bytes += batch->bytes().size();
    fetched.next = batch->next_offset();
    const auto entry = aborted.lower_bound({batch->producer_id(), 0});
    const bool is_aborted = batch->transactional() && entry != aborted.end() && entry->first == batch->producer_id() &&
                            entry->second <= batch->base_offset();
    if (batch->control() && is_aborted) aborted.erase(entry);
    if (batch->control() || is_aborted) continue;
    const auto take = [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
      protocol::check(protocol::as_text(*record.key) == std::to_string(record.offset), "a record keeps its offset");
      if (record.offset >= from) fetched.offsets.push_back(record.offset);
      return true;
    };
    protocol::check(scanner.for_each(*batch, take).has_value(), "the records can be read");
  }
}

}  // namespace

ManualTiering::ManualTiering(TestNode::Settings settings, std::int32_t partitions)
    : tiered_(with_patient_fetches(std::move(settings))),
      store_(std::shared_ptr<MemoryBucket>(std::shared_ptr<void>(), &tiered_.bucket())) {
  create_topic(node(), "t", partitions, {{"retention.ms", "-1"}, {"tag.header", "tag"}});
}

void ManualTiering::append_batch(Partition& to, const protocol::Bytes& batch) {
  const protocol::WallTime now = node().node().clock.wall_now();
  protocol::check(eventually([&] {
                    return to.view().end == to.high_watermark() &&
                           to.store().append_internal(to, batch, now, storage::Purpose::kProduce).has_value();
                  }),
                  "the log has room");
  node().run_until([&] { return to.high_watermark() == to.view().end; });
}

void ManualTiering::append(const std::vector<std::int64_t>& timestamps, std::int64_t producer, std::int32_t index,
                           std::size_t value_bytes) {
  Partition& to = partition(index);
  std::vector<protocol::OwnedRecord> records;
  for (const std::int64_t timestamp : timestamps) {
    const std::int64_t offset = to.view().end.value + std::ssize(records);
    records.push_back({timestamp,
                       std::to_string(offset),
                       std::string(value_bytes, 'v'),
                       {{"tag", offset % 2 == 0 ? "even" : "odd"}}});
  }
  protocol::BatchProperties properties;
  if (producer >= 0)
    properties = {.producer_id = producer, .producer_epoch = 0, .base_sequence = 0, .transactional = true};
  append_batch(to, protocol::build_owned(properties, records));
}

void ManualTiering::end_transaction(std::int64_t producer, bool commits) {
  const protocol::ControlType type = commits ? protocol::ControlType::kCommit : protocol::ControlType::kAbort;
  append_batch(partition(), protocol::build_end_txn_batch({type, producer, 0, 0}, {0}));
}

void ManualTiering::begin_epoch(std::int32_t epoch) {
  ReplicaStatus status = partition().status();
  status.epoch = storage::LeaderEpoch{epoch};
  node().node().registry.set_status(partition(), status);
}

std::string ManualTiering::folder(std::int32_t index) const { return partition_folder(kManualFolder, index); }

void ManualTiering::upload(const Upload& upload) {
  Partition& from = partition(upload.partition);
  Remote& remote = remote_[upload.partition];
  const storage::Offset end = upload.end < 0 ? from.last_stable_offset() : storage::Offset{upload.end};
  if (end <= remote.manifest.end) return;
  const UploadId id{.sequence = remote.manifest.upload.sequence + 1, .writer = 2};
  ManifestBuilder builder(store_, folder(upload.partition), remote.manifest, id);
  while (builder.manifest().end < end) {
    const storage::Offset begin = builder.manifest().end;
    const std::span<const storage::EpochStart> epochs = from.view().epochs;
    const ObjectContent content{begin,
                                end,
                                upload.object_bytes,
                                {epochs.begin(), epochs.end()},
                                from.producers().find_aborted(begin, end),
                                builder.manifest().spanning,
                                upload.block_bytes};
    const auto writer = ObjectWriter::measure(
        content, [&](const storage::ReadRequest& request) { return read_uncompacted(from, request, upload); });
    protocol::check(writer.has_value(), "the local log can be read");
    const ManifestEntry entry = entry_of_object((*writer)->summary(), id, 0);
    protocol::check(store_.put(key_in_folder(folder(upload.partition), entry.name()), **writer).has_value(),
                    "the object is stored");
    builder.add(entry, (*writer)->index().open);
    remote.objects.push_back(entry);
  }
  protocol::check(builder.store().has_value(), "the manifest is stored");
  commit(upload.partition, builder.manifest());
}

void ManualTiering::commit(std::int32_t index, const Manifest& manifest) {
  Partition& changed = partition(index);
  auto topic = changed.settings().remote == nullptr ? std::make_shared<RemoteTopic>()
                                                    : std::make_shared<RemoteTopic>(*changed.settings().remote);
  topic->folder = kManualFolder;
  topic->partitions.put(std::make_shared<const RemotePartition>(state_of_manifest(index, manifest)));
  auto settings = std::make_shared<TopicSettings>(changed.settings());
  settings->remote = std::move(topic);
  node().node().registry.set_settings(changed.topic().id, std::move(settings));
  bucket().erase(manifest_key(folder(index), manifest.predecessor));
  remote_[index].manifest = manifest;
}

void ManualTiering::begin_trim(std::int64_t offset, std::int32_t index) {
  Partition& trimmed = partition(index);
  protocol::check(eventually([&] { return trimmed.store().trim(trimmed, storage::Offset{offset}).has_value(); }),
                  "the log can be trimmed");
}

void ManualTiering::trim(std::int64_t offset, std::int32_t index) {
  begin_trim(offset, index);
  Partition& trimmed = partition(index);
  protocol::check(eventually([&] { return trimmed.view().start.value >= offset; }), "the trim is synced");
  trimmed.store().producer_keeper().prune(trimmed, trimmed.view().start, node().node().lane.ages());
}

void ManualTiering::move_all(const Upload& upload) {
  this->upload(upload);
  trim(remote_[upload.partition].manifest.end.value, upload.partition);
}

void ManualTiering::expire(std::int64_t start) {
  Remote& remote = remote_[0];
  ManifestBuilder builder(store_, folder(0), remote.manifest,
                          {.sequence = remote.manifest.upload.sequence + 1, .writer = 2});
  protocol::check(builder.raise_start(storage::Offset{start}).has_value() && builder.store().has_value(),
                  "the manifest is stored");
  commit(0, builder.manifest());
  partition().changed();
  for (; !remote.objects.empty() && remote.objects.front().end.value <= start;
       remote.objects.erase(remote.objects.begin()))
    bucket().erase(key_in_folder(folder(0), remote.objects.front().name()));
}

std::vector<std::string> ManualTiering::object_keys(std::int32_t index) {
  std::vector<std::string> keys;
  for (const ManifestEntry& entry : remote_[index].objects) keys.push_back(key_in_folder(folder(index), entry.name()));
  return keys;
}

void ManualTiering::send(const Fetch& fetch) {
  Asking asking{.version = kManualFetchVersion,
                .wait_ms = fetch.wait_ms,
                .bytes_max = fetch.bytes_max,
                .read_committed = fetch.read_committed};
  for (const Position& each : fetch.positions)
    asking.partitions.push_back({each.partition, each.offset, each.bytes_max, fetch.topic, each.last_fetched_epoch});
  send_fetch(node(), asking);
  sent_.push_back(fetch);
}

ManualTiering::Response ManualTiering::receive() {
  const Fetch fetch = sent_.front();
  sent_.erase(sent_.begin());
  const Answered answered = decoded(node().answer(), kManualFetchVersion);
  Response response;
  for (const auto& [index, data] : answered.partitions) {
    Fetched& fetched = response[index];
    fetched = {data.error, data.start, data.diverges_at};
    take_fetched_records(data, std::ranges::find(fetch.positions, index, &Position::partition)->offset, fetched);
  }
  return response;
}

ManualTiering::Response ManualTiering::fetch(const Fetch& fetch) {
  send(fetch);
  return receive();
}

std::vector<std::int64_t> ManualTiering::consume(std::int64_t from, bool read_committed, const std::string& topic) {
  const Isolation isolation = read_committed ? Isolation::kReadCommitted : Isolation::kReadUncommitted;
  std::vector<std::int64_t> offsets;
  while (from < visible_end(partition(), isolation).value) {
    const Fetched fetched = fetch({.positions = {{from}}, .read_committed = read_committed, .topic = topic}).at(0);
    if (fetched.error != protocol::ErrorCode::kNone || fetched.bytes == 0) break;
    offsets.insert(offsets.end(), fetched.offsets.begin(), fetched.offsets.end());
    from = fetched.next;
  }
  return offsets;
}

}  // namespace braid::broker
