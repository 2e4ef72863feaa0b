#include "tools/bench/sample/replayable_batch.h"

#include <fmt/core.h>

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "protocol/wire/writer.h"
#include "tools/bench/client/limits.h"

namespace braid::bench {
namespace {

protocol::Writer field_at(protocol::Bytes& batch, std::size_t position) {
  return protocol::Writer(protocol::MutableBytes(batch).subspan(position));
}

struct RecordScan {
  std::int64_t timestamp_max = std::numeric_limits<std::int64_t>::min();
  bool has_null_key = false;
};

protocol::Result<RecordScan> scan_records(const protocol::RecordBatch& batch, ByteView body) {
  RecordScan scan;
  protocol::RecordIterator records(batch, body);
  while (true) {
    TRY(const std::optional<protocol::Record> record, records.next());
    if (!record) return scan;
    scan.timestamp_max = std::max(scan.timestamp_max, record->timestamp);
    if (!record->key) scan.has_null_key = true;
  }
}

}  // namespace

Outcome<ReplayableBatch> BatchRewriter::rewrite(const protocol::RecordBatch& fetched) {
  const auto invalid = [&](std::string_view why) {
    return Failure{fmt::format("the batch at offset {} is invalid: {}", fetched.base_offset(), why)};
  };
  if (!fetched.crc_matches()) return invalid("its checksum does not match");
  auto rewritten = rewrite_checked(fetched);
  if (rewritten.has_error()) return invalid(rewritten.error().message());
  return *std::move(rewritten);
}

protocol::Result<ReplayableBatch> BatchRewriter::rewrite_checked(const protocol::RecordBatch& fetched) {
  namespace layout = protocol::batch_layout;
  TRY(const ByteView body, protocol::record_body(fetched, client::kBatchContentBytesMax, decompressor_, buffer_));
  protocol::Bytes bytes(fetched.bytes().begin(), fetched.bytes().end());
  field_at(bytes, layout::kAttributes).i16(fetched.codec_bits());
  protocol::stamp(bytes, 0, protocol::kNoLeaderEpoch);
  field_at(bytes, layout::kProducerId).i64(protocol::kNoProducerId);
  field_at(bytes, layout::kProducerEpoch).i16(protocol::kNoProducerEpoch);
  field_at(bytes, layout::kBaseSequence).i32(protocol::kNoSequence);

  // Timestamps are deltas from the header's, so all of them move with it.
  field_at(bytes, layout::kBaseTimestamp).i64(0);
  TRY(const RecordScan scan, scan_records(protocol::RecordBatch(bytes), body));
  const std::uint64_t base_timestamp =
      static_cast<std::uint64_t>(now_ms_) - static_cast<std::uint64_t>(scan.timestamp_max);
  field_at(bytes, layout::kBaseTimestamp).u64(base_timestamp);
  protocol::set_create_time(bytes, now_ms_);

  if (fetched.record_count() - 1 != fetched.last_offset_delta()) {
    TRY(bytes, renumber(protocol::RecordBatch(bytes), body));
  }
  const Fingerprint fingerprint = fingerprint_of(protocol::RecordBatch(bytes));
  return ReplayableBatch{std::move(bytes), fingerprint, protocol::kBatchHeaderBytes + body.size(), scan.has_null_key};
}

protocol::Result<protocol::Bytes> BatchRewriter::renumber(const protocol::RecordBatch& sparse, ByteView body) {
  protocol::RecordBatchBuilder builder;
  builder.start({.codec = sparse.codec()});
  protocol::RecordIterator records(sparse, body);
  std::vector<protocol::RecordHeader> headers;
  while (true) {
    TRY(std::optional<protocol::Record> record, records.next());
    if (!record) break;
    headers.clear();
    while (const std::optional<protocol::RecordHeader> header = record->headers.next()) headers.push_back(*header);
    builder.add({record->timestamp, record->key, record->value, headers});
  }
  protocol::Bytes bytes;
  TRY_DO(builder.finish(compressor_, bytes, kResponseBytesMax));
  return bytes;
}

}  // namespace braid::bench
