// How a GroupLog comes to know what is in its partition.
#include <set>

#include "broker/coordinator/groups/group_log.h"
#include "broker/coordinator/groups/limits.h"
#include "broker/logging/log.h"
#include "protocol/records/record_iterator.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::Offset;

/// The partition's queue is being made anew: nothing of it may be passed over.
bool is_not_yet(const boost::system::error_code& error) {
  return error == make_error_code(storage::StorageErrc::not_yet);
}

}  // namespace

asio::awaitable<void> GroupLog::load(Workers& workers, std::function<bool(std::string_view)> is_topic) {
  Offset next = shard_.view(partition_).start;
  const Offset end = shard_.view(partition_).end;
  while (next < end) {
    auto plan = shard_.plan_read(partition_, {next, end, kGroupLoadBytes});
    if (plan.has_error() && is_not_yet(plan.error())) {
      co_await shard_.moved();
      continue;
    }
    if (plan.has_error()) {
      report("cannot be read at offset " + std::to_string(next.value) + ": " + plan.error().message());
      break;
    }
    Result<storage::ReadBatches> read = storage::ReadBatches{};
    const auto read_it = [&read, &plan, &shard = shard_] { read = shard.read(*plan); };  // this may end first
    co_await workers.finish(shard_.lane().loop(), read_it);
    if (read.has_error() && is_not_yet(read.error())) {
      co_await shard_.moved();
      continue;
    }
    if (read.has_error() || read->batches.empty()) {
      report("is corrupt at offset " + std::to_string(next.value) + ", which is skipped");
      next = Offset{next.value + 1};
      continue;
    }
    for (const protocol::ByteView bytes : read->batches) {
      const protocol::RecordBatch batch(bytes);
      if (const auto replayed = replay_batch(batch); replayed.has_error())
        report("has an invalid group record at offset " + std::to_string(batch.base_offset()) + ": " +
               replayed.error().message());
      next = Offset{batch.next_offset()};
    }
  }
  const GroupTime now{shard_.clock().now(), shard_.age_now()};
  machine_.finish_loading(now);
  loaded_ = true;
  forget_removed_topics();
  forget_unknown_topics(is_topic);
  room_made_();
}

Result<void> GroupLog::replay_batch(const protocol::RecordBatch& batch) {
  if (batch.control()) return protocol::ok();
  protocol::Bytes unpacked;
  TRY(const protocol::ByteView body, record_body(batch, kGroupBatchContentBytesMax, decompressor_, unpacked));
  protocol::RecordIterator records(batch, body);
  Result<void> all = protocol::ok();
  const std::int64_t bytes_before = written_bytes_;
  written_bytes_ += static_cast<std::int64_t>(batch.bytes().size());
  while (true) {
    TRY(const std::optional<protocol::Record> record, records.next());
    if (!record) return all;
    const auto replayed =
        machine_.replay(record->key.value_or(protocol::ByteView{}), record->value, {record->offset, bytes_before});
    if (replayed.has_error()) all = replayed;  // the others stand for themselves
  }
}

void GroupLog::forget_unknown_topics(const std::function<bool(std::string_view)>& is_topic) {
  std::set<std::string, std::less<>> unknown;
  for (const auto& [group, durable] : machine_.durable().groups())
    for (const auto& [topic, partitions] : durable.offsets)
      if (!is_topic(topic)) unknown.insert(topic);
  for (const std::string& topic : unknown) topic_removed(topic);
}

void GroupLog::report(const std::string& what) {
  log(LogLevel::kError, "groups",
      partition_.topic().name + "-" + std::to_string(partition_.place().index) + " " + what);
}

}  // namespace braid::broker
