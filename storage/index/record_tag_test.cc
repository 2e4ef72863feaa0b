#include <gtest/gtest.h>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/records/batch_validation.h"
#include "protocol/records/record_scanner.h"
#include "protocol/testing/test_batches.h"
#include "storage/consumequeue/consume_queue.h"
#include "storage/index/record_tag.h"
#include "storage/index/tag_checksums.h"

namespace braid::storage {
namespace {
namespace record_tag_test {

using Hashes = std::vector<std::int64_t>;

TEST(RecordTag, ValidationHashesTheLastHeaderInEveryCodec) {
  const std::vector<protocol::OwnedRecord> records{
      {1, "k", "no headers", {}},
      {1, "k", "v", {{"tag", "Aa"}, {"tag", "paid"}, {"tags", "x"}, {"ta", "x"}}},
      {1, "k", std::string(300'000, 'v'), {{"gat", "x"}, {"tag", "TagA"}}},  // spans pieces of the decompressor
      {1, "k", "v", {{"tag", "paid"}, {"tag", std::nullopt}}},
      {1, "k", "v", {{"tag", std::string(kTagBytesMax + 1, 't')}}},
      {1, "k", "v", {{"tag", "polygenelubricants"}}},
      {1, "k", "no headers", {}}};
  protocol::Decompressor decompressor;
  protocol::RecordErrors errors;
  for (const protocol::Codec codec : protocol::kAllCodecs) {
    const Bytes batch = protocol::build_owned({.codec = codec}, records);
    TagHashCollector collector("tag");
    protocol::BatchRules rules;
    rules.header_observer = &collector;
    ASSERT_TRUE(validate_batch(batch, rules, decompressor, errors));
    EXPECT_EQ(collector.finish(7), (Hashes{0, 3433164, 2598919, 0, 0, INT32_MIN, 0})) << codec_name(codec);
    std::string tags;
    const auto take = [&](const protocol::Record& record, ByteView) {
      tags.append(tag_of(record, "tag")).push_back(',');
      return true;
    };
    ASSERT_TRUE(protocol::RecordScanner().for_each(protocol::RecordBatch(batch), take));
    EXPECT_EQ(tags, ",paid,TagA,,,polygenelubricants,,");
  }
}

TEST(RecordTag, MalformedTagHeadersAreStillRefused) {
  protocol::Decompressor decompressor;
  protocol::RecordErrors errors;
  for (const int value_bytes : {-2, 1, INT32_MAX}) {
    protocol::LooseRecord record;
    record.headers = protocol::varint_text(1) + protocol::varint_text(3) + "tag" + protocol::varint_text(value_bytes);
    TagHashCollector collector("tag");
    protocol::BatchRules rules;
    rules.header_observer = &collector;
    const Bytes batch = protocol::batch_around(protocol::Codec::kNone, record.framed(), 1);
    EXPECT_EQ(validate_batch(batch, rules, decompressor, errors).error(),
              make_error_code(protocol::BatchErrc::malformed_record));
  }
}

TEST(TagChecksums, APageWithAWrongHashIsReadInFull) {
  const OffsetSpan span{Offset{100}, Offset{20'000}};
  Hashes hashes(span.size());
  hashes[5] = hashes[9000] = 7;
  hashes[19'000] = kControlTagHash;
  TagChecksums checksums{{span.begin, span.begin}};
  checksums.append(span.begin, std::span(hashes).first(1000));
  checksums.append(span.begin, hashes);
  EXPECT_FALSE(scan_tag_hashes(checksums, hashes, Hashes{7}, span).mismatch);
  hashes[9000] = 0;
  const HashScan scan = scan_tag_hashes(checksums, hashes, Hashes{7}, span);
  EXPECT_EQ(scan.mismatch, Offset{8192});
  const std::vector<OffsetSpan> expected{
      {Offset{105}, Offset{106}}, {Offset{8192}, Offset{16'384}}, {Offset{19'100}, Offset{19'101}}};
  EXPECT_EQ(scan.candidates.ranges, expected);
  checksums.expire(Offset{8193});
  EXPECT_TRUE(checksums.matches(checksums.covered, std::span(hashes).last(20'000 - 16'384)));
}

TEST(ConsumeQueueRetag, ReplacesOnlyTheGivenOffsets) {
  ConsumeQueue queue;
  queue.append_run({LogPosition{4096}, 100}, 9, 4);
  queue.append_lost(1);
  queue.append_run({LogPosition{8192}, 100}, 9, 4);
  queue.retag(Offset{2}, Hashes{1, 2, 2, 2, 2});
  EXPECT_EQ(queue.copy_tags(Offset{0}, Offset{9}), (Hashes{9, 9, 1, 2, 0, 2, 2, 9, 9}));
  EXPECT_EQ(queue.run_count(), 6U);
  EXPECT_EQ(queue.find(Offset{5})->run.position, LogPosition{8192});
}

}  // namespace record_tag_test
}  // namespace

}  // namespace braid::storage
