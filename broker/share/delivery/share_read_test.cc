// Ordinary memory stands in for a file mapping here.
#include "broker/share/delivery/share_read.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "broker/testing/test_requests.h"
#include "protocol/records/record_batch.h"
#include "protocol/wire/writer.h"

namespace braid::broker::share_read_test {
namespace {

using storage::Offset;

/// Three batches of two offsets each. The last one has lost its second record.
protocol::Bytes three_batches() {
  protocol::Bytes file;
  for (const std::int64_t base : {0, 2, 4}) {
    protocol::Bytes batch =
        base < 4 ? batch_of_values({"a", "b"}, {.base_offset = base}) : batch_of_values({"a"}, {.base_offset = base});
    protocol::Writer(protocol::MutableBytes(batch).subspan(protocol::batch_layout::kLastOffsetDelta)).i32(1);
    file.insert(file.end(), batch.begin(), batch.end());
  }
  return file;
}

ShareRead scanned(const protocol::Bytes& file) {
  VisibleReader::Outcome outcome;
  outcome.batches.mapped.emplace_back(file);
  outcome.batches.mapped_bytes = file.size();
  outcome.batches.end = Offset{6};
  ShareRead read({Offset{0}, Offset{6}, file.size()}, std::move(outcome));
  read.scan();
  return read;
}

TEST(ShareRead, LeavesAcquiredBatchesInTheirMapping) {
  const protocol::Bytes file = three_batches();
  ShareRead read = scanned(file);
  EXPECT_TRUE(read.needs_worker());
  EXPECT_EQ(read.offsets().end, 6);
  ASSERT_EQ(read.offsets().runs.size(), 3U);
  EXPECT_EQ(read.offsets().runs.back().end, 5);

  const AcquiredRange acquired{3, 4, 1};
  const FetchedBatches taken = read.take_batches({&acquired, 1});
  const protocol::ByteView expected = protocol::ByteView(file).subspan(batch_of_values({"a", "b"}).size());
  ASSERT_EQ(taken.mapped.size(), 1U);
  EXPECT_EQ(taken.mapped.front().data(), expected.data());
  EXPECT_EQ(taken.bytes(), expected.size());
}

TEST(ShareRead, IsStaleIfATruncationHasZeroedMappedBatches) {
  protocol::Bytes file = three_batches();
  std::ranges::fill(protocol::MutableBytes(file).subspan(batch_of_values({"a", "b"}).size()), std::byte{0});
  const ShareRead read = scanned(file);
  EXPECT_TRUE(read.outcome().stale);
  EXPECT_EQ(read.offsets().end, read.offsets().begin);
}

}  // namespace
}  // namespace braid::broker::share_read_test
