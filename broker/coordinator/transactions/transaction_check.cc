#include "broker/coordinator/transactions/transaction_check.h"

#include <string>

#include "protocol/messages/check_transactions_request.h"
#include "protocol/messages/check_transactions_response.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {

bool awaits_marker(const TransactionMetadata& state, const OpenTransaction& open) {
  if (!state.is_active() || state.producer.id != open.producer.id) return false;
  // An epoch ends with its transaction, and preparing that may have raised it already.
  const int epochs_ahead = state.producer.epoch - open.producer.epoch;
  return (epochs_ahead == 0 || (epochs_ahead == 1 && state.is_prepared())) &&
         state.contains({open.partition.topic, open.partition.index});
}

protocol::Bytes encode_transaction_check(const TransactionCheck& check) {
  std::vector<protocol::CheckTransactionsRequestData::Transaction> transactions;
  transactions.reserve(check.transactions.size());
  for (const auto& [partition, producer] : check.transactions)
    transactions.push_back({partition.topic, partition.index, producer.id.value, producer.epoch});
  return protocol::encode_to_bytes(
      protocol::CheckTransactionsRequestData{check.confirms_leadership, check.state_partitions, transactions}, 0);
}

protocol::Result<TransactionCheck> decode_transaction_check(protocol::ByteView body) {
  protocol::Reader in(body);
  protocol::Arena arena;
  protocol::CheckTransactionsRequestData data;
  TRY_DO(protocol::decode(in, 0, arena, data));
  TransactionCheck check{.confirms_leadership = data.confirms_leadership};
  check.state_partitions.assign(data.state_partitions.begin(), data.state_partitions.end());
  for (const auto& each : data.transactions)
    check.transactions.push_back(
        {{std::string(each.topic), each.partition}, {protocol::ProducerId{each.producer_id}, each.producer_epoch}});
  return check;
}

protocol::Bytes encode_transaction_check_result(const TransactionCheckResult& result) {
  return protocol::encode_to_bytes(protocol::CheckTransactionsResponseData{result.error, result.known}, 0);
}

protocol::Result<TransactionCheckResult> decode_transaction_check_result(protocol::ByteView body) {
  protocol::Reader in(body);
  protocol::Arena arena;
  protocol::CheckTransactionsResponseData data;
  TRY_DO(protocol::decode(in, 0, arena, data));
  return TransactionCheckResult{data.error_code, {data.known.begin(), data.known.end()}};
}

}  // namespace braid::broker
