#pragma once

#include <cstddef>
#include <optional>

#include "protocol/records/decompression.h"
#include "protocol/records/record_iterator.h"

namespace braid::protocol {

/// Iterates over the records of stored batches of any codec. It holds the content of one batch, which the Decompressor
/// bounds. One thread at a time.
class RecordScanner {
 public:
  /// Calls `visit(record, encoded record)` until it returns false. The views stay valid until the next call.
  template <class Visit>
  Result<void> for_each(const RecordBatch& batch, const Visit& visit) {
    if (batch.record_count() == 0) return ok();
    if (content_.capacity() > kKeptBytesMax) content_ = Bytes();
    TRY(const ByteView body, record_body(batch, INT32_MAX, decompressor_, content_));
    RecordIterator records(batch, body);
    while (true) {
      const ByteView rest = records.rest();
      TRY(const std::optional<Record> record, records.next());
      if (!record || !visit(*record, rest.first(rest.size() - records.rest().size()))) return ok();
    }
  }

 private:
  static constexpr std::size_t kKeptBytesMax = std::size_t{4} << 20;

  Decompressor decompressor_;
  Bytes content_;
};

}  // namespace braid::protocol
