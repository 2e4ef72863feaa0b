#include "broker/cluster/testing/clients/transactional_copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/cluster/testing/clients/partition_reads.h"
#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/messages/24_add_partitions_to_txn.h"
#include "protocol/messages/25_add_offsets_to_txn.h"
#include "protocol/messages/26_end_txn.h"
#include "protocol/messages/28_txn_offset_commit.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

/// Fewer than the source receives meanwhile, so that a copier always has work.
constexpr std::int64_t kCopiesPerTransactionMax = 3;
constexpr std::int32_t kCopierFetchBytes = 800;
constexpr std::uint64_t kCopierPauseMsMax = 1600;

}  // namespace

TransactionalCopier::TransactionalCopier(SimulatedProcess& process, const ClientContext& context,
                                         ConsumerHistory& history, CopyTask task)
    : context_(context),
      history_(history),
      task_(std::move(task)),
      consumer_client_(process, context),
      producer_client_(process, context) {}

void TransactionalCopier::run() {
  if (const ErrorCode error = init(); error != ErrorCode::kNone) return judge(error);
  std::int64_t position = history_.fetch_checked_offset(consumer_group_, task_.source);
  while (true) {
    const std::int64_t end = read_from(position);
    const bool commits = context_.random.chance(5, 6);
    if (const ErrorCode error = copy_in_transaction(position, end, commits); error != ErrorCode::kNone)
      return judge(error);
    context_.progress.succeeded(name_);
    tally_event(commits ? "committed transactions" : "aborted transactions");
    if (commits) {
      position = end;
      history_.committed(name_, task_.source, position);
    }
    producer_client_.sleep(std::chrono::milliseconds(context_.random.below(kCopierPauseMsMax)));
  }
}

/// Returns the offset after the records to copy, of which there is at least one.
std::int64_t TransactionalCopier::read_from(std::int64_t offset) {
  while (true) {
    ServedPartition batches;
    const auto next = fetch_batches(consumer_client_, task_.source, offset, kCopierFetchBytes, batches);
    history_.received(task_.source, batches);
    if (next > offset) return std::min(*next, offset + kCopiesPerTransactionMax);
  }
}

ErrorCode TransactionalCopier::init() {
  const protocol::InitProducerIdRequest request{name_, static_cast<std::int32_t>(kCopierTransactionTimeout.count())};
  const auto response = transactions_.call<protocol::InitProducerIdResponse>(request, 4);
  begin_epoch(response->message.producer_id, response->message.producer_epoch);
  return response->message.error_code;
}

void TransactionalCopier::begin_epoch(protocol::ProducerId id, std::int16_t epoch) {
  session_ = {id, epoch, name_, task_.uses_transactions_v2 ? std::int16_t{12} : std::int16_t{11}};
  producer_.emplace(producer_client_, task_.target_topic, session_);
}

ErrorCode TransactionalCopier::copy_in_transaction(std::int64_t begin, std::int64_t end, bool commits) {
  // Until EndTxn is sent, the transaction can only be aborted.
  transaction_ = std::make_shared<SeenTransaction>(SeenTransaction{virtual_now(), false, task_.uses_transactions_v2});
  std::set<std::int32_t> added;
  for (std::int64_t offset = begin; offset < end; ++offset) {
    const auto index =
        static_cast<std::int32_t>(context_.random.below(static_cast<std::uint64_t>(context_.broker_count)));
    if (!task_.uses_transactions_v2 && added.insert(index).second)
      if (const ErrorCode error = add_partition(index); error != ErrorCode::kNone) return error;
    history_.copied(producer_->append(index, transaction_), task_.source, offset);
  }
  ErrorCode error = producer_->flush();
  if (error == ErrorCode::kNone) error = send_offset(end);
  return error == ErrorCode::kNone ? end_transaction(commits) : error;
}

ErrorCode TransactionalCopier::add_partition(std::int32_t index) {
  using protocol::AddPartitionsToTxnResponse;
  const protocol::AddPartitionsToTxnRequest::AddPartitionsToTxnTopic topic{task_.target_topic, {&index, 1}};
  const protocol::AddPartitionsToTxnRequest request{{}, name_, session_.id, session_.epoch, {&topic, 1}};
  const auto error_of = [](const AddPartitionsToTxnResponse& response) {
    return response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code;
  };
  return error_of(transactions_.call<AddPartitionsToTxnResponse>(request, 3, error_of)->message);
}

ErrorCode TransactionalCopier::send_offset(std::int64_t offset) {
  using protocol::TxnOffsetCommitRequest;
  using protocol::TxnOffsetCommitResponse;
  if (!task_.uses_transactions_v2) {
    const protocol::AddOffsetsToTxnRequest request{name_, session_.id, session_.epoch, name_};
    const ErrorCode error = transactions_.call<protocol::AddOffsetsToTxnResponse>(request, 3)->message.error_code;
    if (error != ErrorCode::kNone) return error;
  }
  const TxnOffsetCommitRequest::Partition place{task_.source.index, offset};
  const TxnOffsetCommitRequest::Topic topic{.name = task_.source.topic, .partitions = {&place, 1}};
  const TxnOffsetCommitRequest request{.transactional_id = name_,
                                       .group_id = name_,
                                       .producer_id = session_.id,
                                       .producer_epoch = session_.epoch,
                                       .topics = {&topic, 1}};
  const auto error_of = [](const TxnOffsetCommitResponse& response) {
    return response.topics[0].partitions[0].error_code;
  };
  const std::int16_t version = task_.uses_transactions_v2 ? 5 : 3;
  return error_of(producer_group_.call<TxnOffsetCommitResponse>(request, version, error_of)->message);
}

ErrorCode TransactionalCopier::end_transaction(bool commits) {
  if (commits) transaction_->committed.reset();
  const protocol::EndTxnRequest request{name_, session_.id, session_.epoch, commits};
  const auto response = transactions_.call<protocol::EndTxnResponse>(request, task_.uses_transactions_v2 ? 5 : 3);
  if (response->message.error_code != ErrorCode::kNone) return response->message.error_code;
  transaction_->committed = commits;
  if (task_.uses_transactions_v2) begin_epoch(response->message.producer_id, response->message.producer_epoch);
  return ErrorCode::kNone;
}

/// The coordinator may abort a transaction that has timed out, and so fence its producer.
void TransactionalCopier::judge(ErrorCode error) const {
  const std::string detail = fmt::format("{}: {}", name_, protocol::name(error));
  if (transaction_ != nullptr && virtual_now() - transaction_->begun_at > kCopierTransactionTimeout) {
    count_event("transactions that timed out", detail);
  } else {
    report_violation("a correct producer gets no fatal error", detail);
  }
}

}  // namespace braid::broker
