#include "broker/tiering/format/object_writer.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <string>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

Failure upload_read_failure(storage::Offset offset, const std::string& reason) {
  return {"cannot read offset " + std::to_string(offset.value) + " for an upload: " + reason, true};
}

/// Builds an index from the batches of an object, in their order.
class ObjectIndexBuilder {
 public:
  explicit ObjectIndexBuilder(const ObjectContent& content) : content_(content), index_{content.begin, content.begin} {
    for (const SpanningTransaction& each : content.open) open_.emplace(each.producer_id, each);
  }

  storage::Offset end() const { return index_.end; }
  bool is_complete() const {
    return index_.end >= content_.end || (batch_bytes_ > 0 && batch_bytes_ >= content_.bytes_max);
  }
  /// Compaction has removed the rest of the range.
  void skip_rest() { index_.end = content_.end; }

  void add(const protocol::RecordBatch& batch) {
    if (index_.blocks.empty() || index_.blocks.back().size_bytes >= content_.block_bytes)
      index_.blocks.push_back({.end = {}, .position = batch_bytes_});
    ObjectBlock& block = index_.blocks.back();
    index_.end = block.end = storage::Offset{batch.next_offset()};
    block.size_bytes += static_cast<std::uint32_t>(batch.bytes().size());
    block.crc = protocol::crc32c(batch.bytes(), block.crc);
    block.max_timestamp = std::max(block.max_timestamp, batch.max_timestamp());
    batch_bytes_ += batch.bytes().size();
    if (!batch.transactional()) return;
    if (batch.control()) {
      open_.erase(batch.producer_id());
    } else {
      const SpanningTransaction begun{batch.producer_id(), 0, storage::Offset{batch.base_offset()}, true};
      open_.emplace(batch.producer_id(), begun).first->second.producer_epoch = batch.producer_epoch();
    }
  }

  ObjectIndex finish() {
    add_epochs();
    add_transactions();
    return std::move(index_);
  }

 private:
  void add_epochs() {
    index_.epochs = {{content_.epochs.empty() ? storage::LeaderEpoch{0} : content_.epochs.front().epoch, index_.begin}};
    for (const storage::EpochStart& each : content_.epochs) {
      if (each.start >= index_.end) break;
      if (each.start <= index_.epochs.back().start) {
        index_.epochs.back().epoch = each.epoch;
      } else if (each.epoch > index_.epochs.back().epoch) {
        index_.epochs.push_back(each);
      }
    }
  }

  // The object ends at or below the last stable offset, so a transaction that was not aborted has been committed.
  void add_transactions() {
    for (const storage::AbortedTransaction& each : content_.aborted) {
      if (each.first >= index_.end || each.marker < index_.begin) continue;
      index_.aborted.push_back(each);
      const auto open = open_.find(each.producer_id);
      if (open != open_.end() && each.marker >= index_.end) open->second.is_committed = false;
    }
    std::ranges::stable_sort(index_.aborted, {}, &storage::AbortedTransaction::first);
    for (const auto& entry : open_) index_.open.push_back(entry.second);
  }

  const ObjectContent& content_;
  ObjectIndex index_;
  std::uint64_t batch_bytes_ = 0;
  std::map<std::int64_t, SpanningTransaction> open_;  // by producer id
};

}  // namespace

Outcome<std::unique_ptr<ObjectWriter>> ObjectWriter::measure(const ObjectContent& content, BatchSource source) {
  protocol::check(content.begin < content.end, "an object covers at least one offset");
  ObjectIndexBuilder builder(content);
  while (!builder.is_complete()) {
    const auto read = source({builder.end(), content.end, kObjectWriteStepBytes});
    if (read.has_error()) return upload_read_failure(builder.end(), read.error().message());
    if (read->batches.empty()) builder.skip_rest();
    for (const protocol::ByteView bytes : read->batches) {
      if (builder.is_complete()) break;
      const protocol::RecordBatch batch(bytes);
      if (batch.base_offset() >= content.end.value) {
        builder.skip_rest();
      } else if (batch.next_offset() <= builder.end().value || batch.next_offset() > content.end.value) {
        return upload_read_failure(builder.end(), "the next batch does not end within the range");
      } else {
        builder.add(batch);
      }
    }
  }
  return std::make_unique<ObjectWriter>(builder.finish(), std::move(source));
}

ObjectWriter::ObjectWriter(ObjectIndex index, BatchSource source)
    : index_(std::move(index)),
      encoded_index_(encode_object_index(index_)),
      summary_(summarize_object(index_, encoded_index_)),
      source_(std::move(source)),
      pass_{index_.begin} {
  protocol::check(decode_object_index(encoded_index_).has_value(), "an object's index can be read back");
}

Outcome<protocol::ByteView> ObjectWriter::next() {
  if (pass_.block == index_.blocks.size()) {
    pass_.piece = protocol::RecycledBytes();
    return std::exchange(pass_.has_ended, true) ? protocol::ByteView() : protocol::ByteView(encoded_index_);
  }
  const storage::Offset from = pass_.next;
  auto read = source_({from, index_.blocks.back().end, kObjectWriteStepBytes});
  if (read.has_error()) return upload_read_failure(from, read.error().message());
  if (read->batches.empty() || !std::ranges::all_of(read->batches, [&](auto batch) { return add_to_pass(batch); }))
    return upload_read_failure(from, "the batches have changed since the upload began");

  // The store may leave gaps between the batches.
  pass_.piece = std::move(read->memory);
  std::size_t size = 0;
  for (const protocol::ByteView batch : read->batches) {
    if (batch.data() != pass_.piece.data() + size) std::memmove(pass_.piece.data() + size, batch.data(), batch.size());
    size += batch.size();
  }
  return protocol::ByteView(pass_.piece.data(), size);
}

bool ObjectWriter::add_to_pass(protocol::ByteView batch) {
  if (pass_.block == index_.blocks.size()) return false;
  const ObjectBlock& block = index_.blocks[pass_.block];
  pass_.next = storage::Offset{protocol::RecordBatch(batch).next_offset()};
  pass_.block_bytes += batch.size();
  pass_.block_crc = protocol::crc32c(batch, pass_.block_crc);
  if (pass_.block_bytes < block.size_bytes) return true;
  if (pass_.block_bytes > block.size_bytes || pass_.block_crc != block.crc) return false;
  ++pass_.block;
  pass_.block_bytes = pass_.block_crc = 0;
  return true;
}

}  // namespace braid::broker
