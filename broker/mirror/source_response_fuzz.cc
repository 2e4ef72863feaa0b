// The source's Fetch responses, as a fetcher takes them: the frame, the session, the batches and their offsets. The
// first byte chooses the version, or says that the rest is only a records field. CRCs are renewed, so that mutated
// batches get past that check. Other responses only pass through generated decoders, which response_fuzz covers.
#include <cstddef>
#include <cstdint>

#include "broker/client/session_fetcher.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/records/source_position.h"
#include "broker/mirror/status/mirror_report.h"
#include "protocol/base/check.h"
#include "protocol/records/record_batch_iterator.h"
#include "protocol/records/record_scanner.h"

namespace braid::broker {
namespace {

using protocol::check;

void renew_crcs(protocol::MutableBytes records) {
  protocol::RecordBatchIterator batches(records);
  for (auto next = batches.next(); next.has_value() && *next; next = batches.next()) {
    const protocol::ByteView bytes = (*next)->bytes();
    protocol::renew_crc(records.subspan(static_cast<std::size_t>(bytes.data() - records.data()), bytes.size()));
  }
}

void take_records(protocol::ByteView given, std::int64_t log_end) {
  static SourceValidator validator;
  static protocol::RecordScanner scanner;
  protocol::Bytes records(given.begin(), given.end());
  renew_crcs(records);
  const LogExtension extension = extend_log(log_end, validator.validate(records));
  check(extension.empty() || (extension.error.empty() && !extension.epochs.empty()), "an extension has its epochs");
  std::int64_t end = log_end;
  for (const protocol::RecordBatch& batch : extension.batches) {
    check(batch.base_offset() >= end && batch.base_offset() - end <= kMirrorGapOffsetsMax + INT32_MAX,
          "batches follow the log's end");
    end = batch.next_offset();
    check(!batch.control() || batch.last_offset_delta() == 0, "a control batch has one offset");
    const auto read = scanner.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
      check(batch.base_offset() <= record.offset && record.offset < end, "a record lies within its batch");
      return true;
    });
    check(read.has_value() || read.error() == make_error_code(protocol::Errc::too_large), "a valid batch can be read");
  }
  check(end <= extension.end, "the extension covers its batches");
  const std::vector<SourceEpoch> history = extended_history({}, extension);
  check(history.size() <= kMirrorEpochsKept, "the history is bounded");
  check(extension.empty() || source_epoch_before(history, extension.end) == extension.epochs.back().epoch,
        "the history gives the epoch of the last batch");
}

void take_response(protocol::ByteView frame, std::int16_t version) {
  client::SessionFetcher session;
  for (const std::int32_t index : {0, 1}) session.add({"t", index}, {protocol::uuid_from_halves(0, 1)});
  static_cast<void>(session.prepare({}, version, "fuzz"));
  const auto result = session.accept(frame, version);
  if (result.has_error()) return;
  check(result->partitions.size() <= 2, "a response lists each partition once");
  for (const client::FetchedPartition& partition : result->partitions) {
    take_records(partition.records, 0);
    session.advance({std::string(partition.topic), partition.index}, 1, 0);
  }
  static_cast<void>(session.prepare({}, version, "fuzz"));
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::broker;  // NOLINT(google-build-using-namespace)
  if (size == 0) return 0;
  const braid::protocol::ByteView rest = std::as_bytes(std::span(data, size)).subspan(1);
  const auto choice = static_cast<std::int16_t>(data[0] % 16);
  if (choice < 4) take_records(rest, choice);
  if (choice >= 4 && choice <= 13) take_response(rest, choice);
  if (choice == 14) static_cast<void>(decode_mirror_request(rest));
  if (choice == 15) static_cast<void>(decode_mirror_response(rest));
  return 0;
}
