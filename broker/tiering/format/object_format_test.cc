#include <gtest/gtest.h>

#include <algorithm>

#include "broker/testing/memory_object_store.h"
#include "broker/tiering/format/object_reader.h"
#include "broker/tiering/format/object_writer.h"
#include "protocol/base/hex.h"
#include "protocol/records/control_batch.h"
#include "protocol/testing/document_example.h"
#include "protocol/testing/test_batches.h"
#include "storage/errors.h"

namespace braid::broker::object_format_test {
namespace {

using storage::LeaderEpoch;
using storage::Offset;

const std::string kKey = "some/object";

class ObjectFormat : public testing::Test {
 protected:
  void add(protocol::Bytes batch) {
    protocol::stamp(batch, end_, 0);
    end_ = protocol::RecordBatch(batch).next_offset();
    log_.push_back(std::move(batch));
  }
  /// Two records.
  void add_records(std::int64_t timestamp, std::int64_t producer = -1) {
    protocol::BatchProperties properties;
    if (producer >= 0)
      properties = {.producer_id = producer, .producer_epoch = 3, .base_sequence = 0, .transactional = true};
    add(protocol::build_owned(properties, {{.timestamp = timestamp, .value = "a"}, {.timestamp = 0, .value = "b"}}));
  }
  void add_marker(std::int64_t producer) {
    add(protocol::build_end_txn_batch({protocol::ControlType::kCommit, producer, 3, 0}, {0}));
  }

  /// Two batches at a time, with padding between them as in a CommitLog.
  protocol::Result<storage::ReadBatches> read(const storage::ReadRequest& request) const {
    if (is_failing_) return make_error_code(storage::StorageErrc::offset_out_of_range);
    storage::ReadBatches found;
    found.memory.reserve(4096);
    for (const protocol::Bytes& bytes : log_) {
      const protocol::RecordBatch batch(bytes);
      if (batch.next_offset() <= request.from.value || batch.base_offset() >= request.end.value) continue;
      found.memory.resize(found.memory.size() + 8);
      found.memory.insert(found.memory.end(), bytes.begin(), bytes.end());
      found.batches.push_back(protocol::ByteView(found.memory).last(bytes.size()));
      if (found.batches.size() == 2) break;
    }
    return found;
  }
  std::unique_ptr<ObjectWriter> measure(const ObjectContent& content) {
    return *ObjectWriter::measure(content, [this](const storage::ReadRequest& request) { return read(request); });
  }
  std::unique_ptr<ObjectWriter> upload(const ObjectContent& content) {
    std::unique_ptr<ObjectWriter> writer = measure(content);
    EXPECT_TRUE(store_.put(kKey, *writer).has_value());
    return writer;
  }

  std::vector<protocol::Bytes> log_;
  std::int64_t end_ = 0;
  bool is_failing_ = false;
  MemoryObjectStore store_;
};

TEST_F(ObjectFormat, HoldsItsBatchesUnchangedAndFindsThemByOffsetAndTime) {
  for (const std::int64_t timestamp : {10, 50, 20, 30, 70}) add_records(timestamp);
  const auto writer = upload({.begin = Offset{1}, .end = Offset{10}, .block_bytes = log_[0].size() + 1});
  const auto index = load_object_index(store_, kKey, writer->summary());
  ASSERT_TRUE(index.has_value());
  EXPECT_TRUE(*index == writer->index());
  EXPECT_EQ(writer->summary().max_timestamp, 70);
  ASSERT_EQ(index->blocks.size(), 3U);
  EXPECT_EQ(index->find_block(Offset{3}), 0U);
  EXPECT_EQ(index->find_block(Offset{4}), 1U);
  EXPECT_EQ(index->find_block(Offset{4}, 31), 2U);
  EXPECT_EQ(index->find_block(Offset{1}, 71), 3U);

  const auto loaded = load_blocks(store_, kKey, *index, {1, 3});
  ASSERT_TRUE(loaded.has_value());
  ASSERT_EQ(loaded->starts.size(), 3U);
  for (std::size_t each = 0; each < 3; ++each) EXPECT_TRUE(std::ranges::equal(loaded->batch(each), log_[each + 2]));
  EXPECT_TRUE(verify_object(store_, kKey, writer->summary()).has_value());
}

TEST_F(ObjectFormat, RecordsTheEpochsAndTransactionsOfItsOwnRange) {
  add_records(1, 7);  // 0, aborted at 9
  add_records(1, 8);  // 2, committed at 6
  add_records(1, 9);  // 4, committed at 10
  add_marker(8);
  add_records(1);
  add_marker(7);
  add_marker(9);
  ObjectContent content{
      .begin = Offset{0},
      .end = Offset{11},
      .bytes_max = 3 * log_[0].size(),
      .epochs = {{LeaderEpoch{1}, Offset{0}}, {LeaderEpoch{4}, Offset{4}}, {LeaderEpoch{5}, Offset{6}}},
      .aborted = {{7, Offset{0}, Offset{9}}}};
  const SpanningTransaction aborted{7, 3, Offset{0}, false};
  const SpanningTransaction committed{9, 3, Offset{4}, true};
  const ObjectIndex first = measure(content)->index();
  EXPECT_EQ(first.end, Offset{6});
  EXPECT_TRUE(first.epochs == std::vector(content.epochs.begin(), content.epochs.end() - 1));
  EXPECT_TRUE(first.open == (std::vector{aborted, {8, 3, Offset{2}, true}, committed}));

  content = {first.end, Offset{9}, UINT64_MAX, content.epochs, content.aborted, first.open};
  const ObjectIndex second = measure(content)->index();
  EXPECT_TRUE(second.epochs == std::vector{content.epochs.back()});
  EXPECT_TRUE(second.aborted == content.aborted) << "it overlaps, although it has no batch here";
  EXPECT_TRUE(second.open == (std::vector{aborted, committed}));

  content = {Offset{10}, Offset{11}, UINT64_MAX, content.epochs, content.aborted, {committed}};
  const ObjectIndex last = measure(content)->index();
  EXPECT_TRUE(last.aborted.empty() && last.open.empty());
}

TEST_F(ObjectFormat, IsNeverCompletedWithOtherBatchesThanThoseMeasured) {
  for (int each = 0; each < 3; ++each) add_records(1);
  const auto writer = measure({Offset{0}, Offset{6}});
  protocol::stamp(log_[2], 4, 9);  // the batch's own CRC does not cover its epoch
  EXPECT_EQ(store_.put(kKey, *writer).error().cause, ObjectErrorCause::kSource);
  log_.pop_back();
  EXPECT_EQ(store_.put(kKey, *writer).error().cause, ObjectErrorCause::kSource);
  is_failing_ = true;
  EXPECT_EQ(store_.put(kKey, *writer).error().cause, ObjectErrorCause::kSource);
  EXPECT_TRUE(store_.bucket().keys().empty());
}

TEST_F(ObjectFormat, AnyDamagedByteOrWrongSizeIsAnErrorWithTheKey) {
  add_records(1, 7);
  add_records(2);
  const auto writer =
      upload({.begin = Offset{0}, .end = Offset{4}, .aborted = {{7, Offset{0}, Offset{9}}}, .block_bytes = 1});
  const protocol::Bytes intact = *store_.bucket().find(kKey);
  const auto is_refused = [&] {
    const ObjectResult<> verified = verify_object(store_, kKey, writer->summary());
    store_.bucket().set(kKey, intact);
    return verified.has_error() && verified.error().cause == ObjectErrorCause::kDamaged &&
           verified.error().message.find(kKey) != std::string::npos;
  };
  for (std::size_t at = 0; at < intact.size(); ++at) {
    store_.bucket().damage(kKey, at);
    EXPECT_TRUE(is_refused()) << "byte " << at;
    store_.bucket().set(kKey, {intact.begin(), intact.begin() + static_cast<std::ptrdiff_t>(at)});
    EXPECT_TRUE(is_refused()) << at << " bytes";
  }
  protocol::stamp(log_[1], 2, 9);
  upload({.begin = Offset{0}, .end = Offset{4}, .aborted = {{7, Offset{0}, Offset{9}}}, .block_bytes = 1});
  EXPECT_TRUE(is_refused()) << "another intact object of the same size";
}

TEST(ObjectIndexLayout, MatchesTheDocument) {
  const ObjectIndex index{Offset{40},
                          Offset{42},
                          {{Offset{42}, 0, 77, 0x11223344, 1000}},
                          {{LeaderEpoch{3}, Offset{40}}},
                          {{7, Offset{38}, Offset{45}}},
                          {{7, 1, Offset{38}, false}}};
  const protocol::Bytes encoded = encode_object_index(index);
  protocol::Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/remote_object.md", "hex index"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  EXPECT_EQ(protocol::to_hex(encoded), protocol::to_hex(documented));
  EXPECT_TRUE(*decode_object_index(encoded) == index);

  protocol::Bytes later = encoded;
  later[later.size() - 5] = std::byte{2};
  EXPECT_EQ(decode_object_index(later).error().message, "it has format version 2, which this release cannot read");
}

}  // namespace
}  // namespace braid::broker::object_format_test
