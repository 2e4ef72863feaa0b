#include "broker/coordinator/transactions/transaction_metadata.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/coordinator/transactions/limits.h"
#include "protocol/base/check.h"
#include "protocol/base/errc.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"
#include "protocol/messages/txn_00_transaction_log.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

using protocol::TransactionLogValue;

constexpr std::int16_t kTransactionRecordType = 0;
constexpr std::int16_t kTransactionValueVersion = 1;
constexpr std::int16_t kStoredVersion2 = 2;
/// The source's producer id and epoch follow Kafka's value, where Kafka's readers ignore them.
constexpr std::size_t kSourceIdentityBytes = 10;

/// Valid until the next call on this thread.
protocol::Arena& scratch_arena() {
  thread_local protocol::Arena arena;
  arena.reset();
  return arena;
}

}  // namespace

bool TransactionMetadata::contains(const TransactionTarget& target) const {
  const auto key = [](const TransactionPartition& each) { return std::pair(std::string_view(each.topic), each.index); };
  return std::ranges::binary_search(partitions, std::pair(target.topic, target.index), {}, key);
}

CoordinatorRecord transaction_record(std::string_view transactional_id, const TransactionMetadata* metadata) {
  CoordinatorRecord record{encode_prefixed(kTransactionRecordType, protocol::TransactionLogKey{transactional_id}, 0),
                           std::nullopt};
  if (metadata == nullptr) return record;
  protocol::Arena& arena = scratch_arena();
  TransactionLogValue value;
  value.producer_id = metadata->producer.id.value;
  value.previous_producer_id = metadata->previous_producer_id.value;
  value.next_producer_id = metadata->next_producer_id.value;
  value.producer_epoch = metadata->producer.epoch;
  value.transaction_timeout_ms = metadata->timeout_ms;
  value.transaction_status = static_cast<std::int8_t>(metadata->state);
  value.transaction_partitions = group_by_topic<TransactionLogValue::PartitionsSchema>(arena, metadata->partitions);
  protocol::check(!arena.exhausted(), "the partitions of a transaction fit an arena");
  if (metadata->state == TransactionState::kEmpty) value.transaction_partitions = std::nullopt;
  value.transaction_last_update_timestamp_ms = metadata->updated_at_ms;
  value.transaction_start_timestamp_ms = metadata->started_at_ms;
  if (metadata->version == TransactionVersion::kV2) value.client_transaction_version = kStoredVersion2;
  record.value = encode_prefixed(kTransactionValueVersion, value, kTransactionValueVersion);
  if (metadata->source.id.value < 0) return record;
  record.value->resize(record.value->size() + kSourceIdentityBytes);
  protocol::Writer out(protocol::MutableBytes(*record.value).last(kSourceIdentityBytes));
  out.i64(metadata->source.id.value);
  out.i16(metadata->source.epoch);
  return record;
}

protocol::Result<std::string_view> decode_transaction_key(protocol::ByteView key) {
  protocol::Reader in(key);
  if (in.i16() != kTransactionRecordType) return make_error_code(protocol::Errc::unsupported_version);
  protocol::TransactionLogKey decoded;
  TRY_DO(protocol::decode(in, 0, scratch_arena(), decoded));
  return decoded.transactional_id;
}

protocol::Result<TransactionMetadata> decode_transaction_value(protocol::ByteView value) {
  protocol::Reader in(value);
  const std::int16_t version = in.i16();
  if (version < 0 || version > kTransactionValueVersion) return make_error_code(protocol::Errc::unsupported_version);
  TransactionLogValue stored;
  TRY_DO(protocol::decode(in, version, scratch_arena(), stored));
  const auto status = static_cast<std::uint8_t>(stored.transaction_status);
  if (status >= kTransactionStateNames.size() || stored.producer_id < 0 || stored.producer_epoch < 0)
    return make_error_code(protocol::Errc::malformed);
  TransactionMetadata metadata{.producer = {protocol::ProducerId{stored.producer_id}, stored.producer_epoch},
                               .previous_producer_id = protocol::ProducerId{stored.previous_producer_id},
                               .next_producer_id = protocol::ProducerId{stored.next_producer_id},
                               .state = static_cast<TransactionState>(status),
                               .version = stored.client_transaction_version >= kStoredVersion2
                                              ? TransactionVersion::kV2
                                              : TransactionVersion::kV1,
                               .timeout_ms = stored.transaction_timeout_ms,
                               .started_at_ms = stored.transaction_start_timestamp_ms,
                               .updated_at_ms = stored.transaction_last_update_timestamp_ms};
  if (in.remaining() >= kSourceIdentityBytes) {
    metadata.source.id = protocol::ProducerId{in.i64()};
    metadata.source.epoch = in.i16();
  }
  if (!stored.transaction_partitions) return metadata;
  for (const auto& topic : *stored.transaction_partitions)
    for (const std::int32_t index : topic.partition_ids)
      metadata.partitions.push_back({std::string(topic.topic), index});
  if (metadata.partitions.size() > kTransactionPartitionsMax) return make_error_code(protocol::Errc::too_large);
  if (!std::ranges::is_sorted(metadata.partitions)) std::ranges::sort(metadata.partitions);
  return metadata;
}

}  // namespace braid::broker
