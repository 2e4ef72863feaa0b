// Produce, key 0, versions 3-13. Versions 0-2 are advertised but rejected, because older versions of librdkafka disable
// compression without them.
//
// - Each partition has exactly one batch and its own result. Nothing of a rejected batch is stored, and it does not
//   keep the request's other batches from being stored. protocol/records/batch_validation lists the rules.
// - A batch is stored as it arrived, with its base offset and leader epoch set. As in Kafka, it is rewritten only for a
//   wrong maximum timestamp, for LogAppendTime, and for the codec that compression.type demands.
// - An idempotent producer that repeats one of its last five batches gets the original offset. A gap in its sequence is
//   OUT_OF_ORDER_SEQUENCE_NUMBER, and an older epoch is INVALID_PRODUCER_EPOCH.
// - With acks=1, the response waits until the leader has fsynced the batch (flush.mode=sync) or written it (async).
//   With acks=all it waits for the high watermark, also for a duplicate, unless replication.mode is async. With acks=0
//   there is no response, and any error closes the connection. Other values are INVALID_REQUIRED_ACKS.
// - acks=all fails with NOT_ENOUGH_REPLICAS before the append, and with NOT_ENOUGH_REPLICAS_AFTER_APPEND or
//   REQUEST_TIMED_OUT after it. As in Kafka, min.insync.replicas is capped at the number of replicas.
// - A broker that is not the writable leader, or stops being it, returns NOT_LEADER_OR_FOLLOWER. An error waits for no
//   disk: a producer whose errors arrive one by one sends new batches in between, and its last retries are too old.
//   So the other partitions of an idempotent producer may get an early REQUEST_TIMED_OUT; see PendingProduce.
// - The requests of a connection are appended in order, and none waits for the fsync or the replicas of an earlier one.
//   While a log has no space, requests wait in arrival order.
// - A transactional batch without a transactional id fails the whole request. The first batch of a transaction in a
//   partition needs the coordinator's confirmation. Up to version 11 the producer must have added the partition, or it
//   gets INVALID_TXN_STATE (TRANSACTION_ABORTABLE in version 11). From version 12 on, the broker adds it.
// - Version 5 adds the log start offset, 7 allows zstd, 8 adds record errors, 10 adds the current leader, and 13
//   replaces topic names with ids.
#include "broker/api/handlers.h"

#include <cstddef>
#include <memory>
#include <utility>

#include "broker/api/data/produce_run.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/client_scheduler.h"

namespace braid::broker {
namespace {

/// Returns false if the log has no space, or if earlier requests wait for space in it. Lane only.
bool try_append(ProduceRun& run) {
  const StoreSet& stores = run.node().stores;
  const bool has_to_queue = stores.room_waiter_count() > 0 && stores.room_is_awaited(run.stores()) && run.needs_space();
  return !has_to_queue && run.append();
}

/// Lane only.
void append_or_wait(std::unique_ptr<ProduceRun> run) {
  StoreSet& stores = run->node().stores;
  if (!try_append(*run)) stores.await_room(std::move(run));
}

boost::asio::awaitable<void> verify_and_append(std::unique_ptr<ProduceRun> run, EffectNotice notice) {
  if (run->has_transactional_id()) co_await run->verify_transaction();
  append_or_wait(std::move(run));
  notice.give();
}

/// Any thread. The job is posted like those of the connection's earlier requests, so it cannot overtake them.
void post_verify_and_append(std::unique_ptr<ProduceRun> run, EffectNotice notice) {
  boost::asio::io_context& lane = run->node().lane.loop();
  post_for_client(lane, [&lane, validated = std::move(run), effect = std::move(notice)] mutable {
    spawn_for_client(lane, verify_and_append(std::move(validated), std::move(effect)));
  });
}

void validate_on_worker(const RequestContext& context, std::unique_ptr<ProduceRun> run) {
  context.node.workers.run([unvalidated = std::move(run), permissions = context.client.permissions,
                            notice = EffectNotice(context.address, context.slot)] mutable {
    thread_local LoopTools tools;
    if (unvalidated->validate(tools, permissions)) post_verify_and_append(std::move(unvalidated), std::move(notice));
  });
}

/// A request that waits for a worker or its transaction coordinator holds back the later requests of its connection
/// until it is appended, so that they cannot overtake it.
Later start_produce(const RequestContext& context, std::unique_ptr<ProduceRun> run) {
  if (run->needs_worker()) {
    const Later later{.holds_back = true, .state_bytes = run->memory_bytes()};
    run->take_frame(context);
    validate_on_worker(context, std::move(run));
    return later;
  }
  if (!run->validate(context.tools, context.client.permissions)) return Later{};
  const Later later{.holds_back = run->has_transactional_id(), .state_bytes = run->memory_bytes()};
  if (run->has_transactional_id()) {
    run->take_frame(context);
    post_verify_and_append(std::move(run), EffectNotice(context.address, context.slot));
  } else if (!context.node.lane.here()) {
    run->take_frame(context);
    post_for_client(context.node.lane.loop(), [moved = std::move(run)] mutable { append_or_wait(std::move(moved)); });
  } else if (!try_append(*run)) {  // On the lane's own loop, batches are appended straight from the receive buffer.
    run->take_frame(context);
    context.node.stores.await_room(std::move(run));
  }
  return later;
}

}  // namespace

protocol::Result<Answer> answer_produce(RequestContext& context) {
  if (!context.node.lane.here()) context.tools.copies->help();
  protocol::ProduceRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  if (!ProduceRun::fits_in_memory(request)) return make_error_code(protocol::Errc::too_large);
  return Answer(start_produce(context, std::make_unique<ProduceRun>(context, request)));
}

}  // namespace braid::broker
