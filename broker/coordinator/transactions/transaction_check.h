#pragma once

#include <cstdint>
#include <vector>

#include "broker/coordinator/transactions/transaction_metadata.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// The private, unadvertised API by which a partition's leader asks coordinators about its open transactions. Its
/// requests have a version 1 header, and the bodies in the folder schema. It needs FeatureLevel::kMigration.
inline constexpr std::int16_t kCheckTransactionsApiKey = 10'002;

/// A transaction that has records and no marker in a partition, which does not know its transactional id.
struct OpenTransaction {
  TransactionPartition partition;
  ProducerIdentity producer;
};

/// Whether a coordinator in this state has yet to write the transaction's marker.
bool awaits_marker(const TransactionMetadata& state, const OpenTransaction& open);

struct TransactionCheck {
  std::vector<std::int32_t> state_partitions = {};  // of __transaction_state; the broker must lead them all
  std::vector<OpenTransaction> transactions = {};
  /// Without this, a deposed coordinator may respond, and miss the latest transactions.
  bool confirms_leadership = false;
};

struct TransactionCheckResult {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::vector<std::int32_t> known = {};  // the indexes of the transactions that await a marker
};

protocol::Bytes encode_transaction_check(const TransactionCheck& check);
protocol::Result<TransactionCheck> decode_transaction_check(protocol::ByteView body);
protocol::Bytes encode_transaction_check_result(const TransactionCheckResult& result);
protocol::Result<TransactionCheckResult> decode_transaction_check_result(protocol::ByteView body);

}  // namespace braid::broker
