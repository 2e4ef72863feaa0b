#include "broker/mirror/records/source_batches.h"

#include <fmt/format.h>

#include <climits>

#include "broker/mirror/status/causes.h"
#include "protocol/records/body_stream.h"
#include "protocol/records/body_validation.h"
#include "protocol/records/control_batch.h"
#include "storage/consumequeue/consume_queue_format.h"

namespace braid::broker {

using protocol::BatchErrc;
using protocol::RecordBatch;

SourceBatches SourceValidator::validate(protocol::ByteView records) {
  SourceBatches found;
  std::int64_t end = 0;
  while (records.size() > protocol::batch_layout::kMagic) {
    protocol::Reader header(records);
    const std::int64_t base = header.i64();
    const std::int32_t length = header.i32();
    const std::int8_t magic = protocol::Reader(records.subspan(protocol::batch_layout::kMagic)).i8();
    const auto invalid = [&](std::string_view why) {
      found.error =
          mirror_error(MirrorCause::kInvalidBatch, fmt::format("the batch at offset {} is invalid: {}", base, why));
      return std::move(found);
    };
    if (magic == 0 || magic == 1) {
      found.error = mirror_error(MirrorCause::kOldFormat,
                                 fmt::format("offset {} has message format v{}, from before Kafka 0.11", base, magic));
      return found;
    }
    if (magic != protocol::kBatchMagic || length < protocol::kBatchLengthMin) return invalid("its header is corrupt");
    const std::size_t size = protocol::kBatchPrefixBytes + static_cast<std::size_t>(length);
    if (size > records.size()) break;
    const RecordBatch batch(records.first(size));
    if (base < end || batch.last_offset_delta() < 0 || batch.last_offset_delta() == INT32_MAX ||
        base >= storage::kQueueOffsetEnd - INT32_MAX)
      return invalid("its offsets are out of order or out of range");
    if (const auto valid = check_batch(batch); valid.has_error()) return invalid(valid.error().message());
    found.batches.push_back(batch);
    end = batch.next_offset();
    records = records.subspan(size);
  }
  return found;
}

protocol::Result<void> SourceValidator::check_batch(const RecordBatch& batch) {
  if (!batch.crc_matches()) return make_error_code(BatchErrc::crc_mismatch);
  if (batch.codec_bits() > protocol::kCodecLast) return make_error_code(BatchErrc::unknown_codec);
  const std::int32_t count = batch.record_count();
  if (count < 0 || count - 1 > batch.last_offset_delta()) return make_error_code(BatchErrc::bad_record_count);
  if (batch.control() && batch.last_offset_delta() > 0) return make_error_code(BatchErrc::bad_record_count);
  if (batch.transactional() && !batch.has_producer_id()) return make_error_code(BatchErrc::no_producer_id);
  if (batch.has_producer_id() && !batch.control() && batch.base_sequence() < 0 && count > 0)
    return make_error_code(BatchErrc::no_sequence);
  if (batch.control() && batch.transactional() && count > 0) {
    TRY_DO(protocol::read_end_txn_batch(batch));
  }
  if (is_sparse(batch) || batch.timestamp_type() == protocol::TimestampType::kLogAppendTime)
    return check_sparse_records(batch);
  protocol::BatchRules rules;
  rules.timestamp_after_ms_max = INT64_MAX;
  record_errors_.clear();
  TRY_DO(protocol::validate_body(batch, rules, decompressor_, record_errors_));
  return protocol::ok();
}

protocol::Result<void> SourceValidator::check_sparse_records(const RecordBatch& batch) {
  if (batch.record_count() == 0 && batch.body().empty()) {
    if (batch.codec_bits() != 0) return make_error_code(BatchErrc::undecodable_body);  // it would stop compaction
    return protocol::ok();
  }
  decompressor_.start(batch.codec(), batch.body(), protocol::BatchRules().decompressed_bytes_max);
  protocol::BodyStream body(decompressor_);
  std::int32_t previous = -1;
  for (std::int32_t left = batch.record_count(); left > 0; --left) {
    TRY(const protocol::RecordShape record, protocol::read_record(body));
    if (record.offset_delta <= previous || record.offset_delta > batch.last_offset_delta())
      return make_error_code(BatchErrc::offset_delta_out_of_order);
    previous = record.offset_delta;
  }
  if (body.fetch()) return make_error_code(BatchErrc::bytes_after_records);
  if (body.failure()) return protocol::early_end(body, BatchErrc::undecodable_body);
  return protocol::ok();
}

}  // namespace braid::broker
