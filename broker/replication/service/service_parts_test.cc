// The parts of the service that need no cluster. compat-tests/cluster/data_path_test.py covers the whole.
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "broker/replication/service/high_watermark_file.h"
#include "storage/env/file_text.h"
#include "storage/env/memory_file_system.h"
#include "storage/errors.h"

namespace braid::broker::service_parts_test {
namespace {

using storage::LeaderEpoch;
using storage::Offset;

TEST(HighWatermarkFile, SurvivesAPowerLossAndDetectsDamageToAnyByte) {
  storage::MemoryFileSystem files;
  EXPECT_TRUE(load_high_watermarks(files).value().empty());
  const std::vector<SavedHighWatermark> saved{{{protocol::uuid_from_halves(1, 2), 3}, Offset{4}, LeaderEpoch{5}}};
  storage::expect_ok(save_high_watermarks(files, saved));
  files.restart({storage::CutVariant::kDropUnsynced});
  EXPECT_EQ(load_high_watermarks(files).value(), saved);
  const std::string bytes = storage::text_of(files, kHighWatermarkPath);
  ASSERT_EQ(bytes.size(), 37U);
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    std::string damaged = bytes;
    damaged[at] ^= 1;
    storage::put_text(files, kHighWatermarkPath, 0, damaged);
    EXPECT_EQ(load_high_watermarks(files).error(), make_error_code(storage::StorageErrc::corrupt)) << at;
  }
}

TEST(HighWatermarkFile, AnEntryDoesNotCoverRecordsThatReplacedTheCommittedOnes) {
  const std::array<storage::EpochStart, 2> epochs{{{LeaderEpoch{1}, Offset{5}}, {LeaderEpoch{3}, Offset{10}}}};
  storage::PartitionView log;
  log.start = Offset{5};
  log.end = Offset{20};
  log.epochs = epochs;
  const auto within = [&](std::int64_t offset, std::int32_t epoch) {
    return SavedHighWatermark{{}, Offset{offset}, LeaderEpoch{epoch}}.within(log).value;
  };
  EXPECT_EQ(within(15, 3), 15);
  EXPECT_EQ(within(25, 3), 20);
  EXPECT_EQ(within(15, 1), 10);
  EXPECT_EQ(within(15, 2), 5);
}

}  // namespace
}  // namespace braid::broker::service_parts_test
