#include "broker/mirror/records/mirror_writer.h"

#include <algorithm>
#include <climits>
#include <functional>

#include "broker/metadata/metadata_errc.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "broker/partition/closing_marker.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/write_retry.h"
#include "broker/runtime/spawn.h"
#include "protocol/base/check.h"
#include "protocol/records/control_batch.h"
#include "storage/batches/gap_batch.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

bool is_recorded(const MirrorState& state, const MirrorWrite& write) {
  const MirroredPartition& saved = state.partition(write.led->index);
  return extended_history(saved.epochs, write.extension) == saved.epochs &&
         (saved.has_caught_up || !write.extension.catches_up);
}

}  // namespace

Partition* MirrorWriter::target_of(const MirrorWrite& write) const {
  return write.led->run == write.run ? led_.writable(*write.led) : nullptr;
}

boost::asio::awaitable<void> MirrorWriter::write(std::span<const MirrorWrite> writes) {
  co_await await_followers();
  co_await follow_producers(writes);
  for (std::size_t first = 0; first < writes.size(); first += kMirrorPartitionsPerCommit) {
    const auto some = writes.subspan(first, std::min(kMirrorPartitionsPerCommit, writes.size() - first));
    co_await record_positions(some);
  }
  for (const MirrorWrite& each : writes) co_await append(each);
}

boost::asio::awaitable<void> MirrorWriter::await_followers() {
  const protocol::Instant deadline = context_.now() + kMirrorReplicationWait;
  const std::vector<Uncommitted> previous = std::exchange(uncommitted_, {});
  for (const Uncommitted& each : previous) {
    Partition* const partition = led_.writable(*each.led);
    if (partition == nullptr || partition->high_watermark() >= each.end || context_.now() >= deadline) continue;
    static_cast<void>(
        co_await partition->store().committed(*partition, each.end, deadline));  // it only paces the writer
  }
}

boost::asio::awaitable<void> MirrorWriter::follow_producers(std::span<const MirrorWrite> writes) {
  std::int64_t highest = -1;
  for (const MirrorWrite& each : writes) {
    for (const protocol::RecordBatch& batch : each.extension.batches) {
      if (batch.producer_id() <= kMirrorProducerIdMax) highest = std::max(highest, batch.producer_id());
      if (!batch.transactional()) continue;
      each.led->last_transaction_producer = batch.producer_id();
      each.led->last_transaction_at_ms = batch.max_timestamp();
    }
  }
  if (highest < 0) co_return;
  const protocol::Result<void> raised = co_await keep_producer_ids_above(context_, highest);
  if (raised.has_value()) co_return;
  const MirrorError error = mirror_error(MirrorCause::kLocalUnavailable,
                                         "cannot raise the next producer id: " + commit_error_message(raised.error()));
  for (const MirrorWrite& each : writes)
    if (target_of(each) != nullptr) led_.fail(*each.led, error);
}

// The stored batches have Braid's epochs, so the source's must be durable elsewhere before the batches are. So must
// the end of the first copy, or a restart could let a partition skip records after it has caught up.
boost::asio::awaitable<void> MirrorWriter::record_positions(std::span<const MirrorWrite> writes) {
  std::multimap<protocol::Uuid, const MirrorWrite*> due;
  std::set<protocol::Uuid> topics;
  for (const MirrorWrite& each : writes) {
    const Partition* const partition = target_of(each);
    if (partition == nullptr || is_recorded(*partition->settings().mirror, each)) continue;
    due.emplace(each.led->topic_id, &each);
    topics.insert(each.led->topic_id);
  }
  if (due.empty()) co_return;
  const ChangeMirror record = [&due](const TopicImage& topic, MirrorState& change) {
    for (auto next = due.lower_bound(topic.id); next != due.upper_bound(topic.id); ++next) {
      const LedPartition& led = *next->second->led;
      if (led.run != next->second->run || !has_leader_epoch(topic, led.index, led.epoch)) continue;
      MirroredPartition& saved = change.partitions[led.index] = topic.settings->mirror->partition(led.index);
      saved.epochs = extended_history(saved.epochs, next->second->extension);
      saved.has_caught_up = saved.has_caught_up || next->second->extension.catches_up;
      saved.complete_at_ms = std::max(saved.complete_at_ms, led.complete_at_ms);
    }
    return change.follows_source() && !change.partitions.empty();
  };
  const protocol::Result<void> committed = co_await change_mirrors(context_.metadata, topics, record);
  for (const auto& [id, each] : due) {
    const Partition* const partition = target_of(*each);
    if (partition == nullptr || (committed.has_value() && is_recorded(*partition->settings().mirror, *each))) continue;
    const std::string why = committed.has_error() ? commit_error_message(committed.error()) : "the leader has changed";
    led_.fail(*each->led, mirror_error(MirrorCause::kLocalUnavailable, "cannot record the source's position: " + why));
  }
}

boost::asio::awaitable<void> MirrorWriter::append(const MirrorWrite& write) {
  std::size_t next = 0;
  const auto append_next = [&] {
    Partition* const target = target_of(write);
    if (target == nullptr) return boost::system::error_code();
    const protocol::Result<std::size_t> bytes = append_one(*target, write.extension, next);
    if (bytes.has_value()) turn_bytes_ += *bytes;
    return bytes.error();
  };
  const WriteRetryLimits limits{.poll_interval = kMirrorRetryPause};
  while (Partition* const partition = target_of(write)) {
    const storage::Offset end = partition->view().end;
    if (end.value == write.extension.end) {
      if (partition->has_other_replicas()) uncommitted_.push_back({write.led, end});
      co_return;
    }
    const protocol::Result<void> appended =
        co_await write_when_possible(context_.registry.lane(), std::cref(append_next), limits);
    if (appended.has_value()) {
      if (turn_bytes_ < kMirrorAppendBytesPerTurn) continue;
      turn_bytes_ = 0;
      co_await yield_to(context_.loop());
    } else {
      const bool too_large = appended.error() == make_error_code(storage::StorageErrc::too_large);
      led_.fail(*write.led, mirror_error(too_large ? MirrorCause::kInvalidBatch : MirrorCause::kLocalUnavailable,
                                         "cannot append at offset " + std::to_string(end.value) + ": " +
                                             appended.error().message()));
    }
  }
  if (write.led->run == write.run) led_.pause(*write.led);  // later responses would leave a hole
}

protocol::Result<std::size_t> MirrorWriter::append_one(Partition& partition, const LogExtension& extension,
                                                       std::size_t& next) {
  TRY_DO(partition.check_writable(Acks::kAll));
  if (context_.registry.stores().room_is_awaited(partition.store().mask()))
    return make_error_code(storage::StorageErrc::not_yet);  // producers came first
  const std::int64_t end = partition.view().end.value;
  const protocol::RecordBatch* const batch = next < extension.batches.size() ? &extension.batches[next] : nullptr;
  const std::int64_t gap = (batch != nullptr ? batch->base_offset() : extension.end) - end;
  protocol::check(end >= extension.begin && gap >= 0, "only the mirror appends to a mirrored partition");
  const std::int64_t timestamp = batch != nullptr ? batch->max_timestamp() : protocol::kNoTimestamp;
  // The markers take skipped offsets. The log start then passes them, and the records of their transactions.
  if (gap > 0 && next == 0 && extension.aborts_transactions) {
    if (const auto open = producers_in_transaction(partition); !open.empty()) {
      const ClosingMarker marker{.producer = open.front().producer,
                                 .producer_epoch = open.front().epoch,
                                 .timestamp = protocol::WallTime{timestamp},
                                 .purpose = storage::Purpose::kProduce};
      TRY_DO(append_closing_marker(partition, marker, context_.wall_now()));
      return protocol::kEndTxnBatchBytes;
    }
  }
  protocol::Bytes filler;
  if (gap > 0) {
    const storage::GapBatch covering =
        storage::make_gap_batch(static_cast<std::int32_t>(std::min<std::int64_t>(gap, INT32_MAX)), timestamp);
    filler.assign(covering.begin(), covering.end());
  }
  const protocol::ByteView bytes = gap > 0 ? protocol::ByteView(filler) : batch->bytes();
  TRY(const storage::Appended appended,
      partition.store().append_internal(partition, bytes, context_.wall_now(), storage::Purpose::kProduce));
  protocol::check(appended.end.value <= extension.end, "a mirror does not append beyond what it fetched");
  if (gap > 0) return bytes.size();
  protocol::check(appended.base.value == batch->base_offset(), "a mirrored batch keeps its source offsets");
  ++next;
  for (TopicCounters* const counters : {&context_.registry.counters(), &partition.counters()}) {
    counters->messages_in += batch->control() ? 0 : static_cast<std::uint64_t>(batch->record_count());
    counters->bytes_in += bytes.size();
  }
  return bytes.size();
}

}  // namespace braid::broker
