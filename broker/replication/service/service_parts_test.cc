// The parts of the service that need no cluster. compat-tests/cluster/data_path_test.py covers the whole.
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "broker/replication/protocol/stream_codec.h"
#include "broker/replication/service/high_watermark_file.h"
#include "broker/replication/service/limits.h"
#include "broker/replication/service/side_files.h"
#include "storage/errors.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker::service_parts_test {
namespace {

using storage::LeaderEpoch;
using storage::Offset;

TEST(SideFiles, ACompleteCopySurvivesAPowerLossAndIsReadInWholeFrames) {
  storage::MemoryFileSystem files;
  const std::string path = copy_path({protocol::uuid_from_halves(1, 2), 3});
  std::vector<std::size_t> sizes;
  std::uint64_t end = 0;
  for (const std::size_t bytes : {std::size_t{10}, 2 * kSideFileChunkBytes, std::size_t{20}}) {
    const protocol::Bytes snapshot(bytes);
    const StreamMessage message = StreamProducers{{}, snapshot};
    protocol::Bytes frame(sizes.emplace_back(stream_frame_bytes(message)));
    encode_stream_frame(message, frame);
    storage::expect_ok(extend_side_file(files, path + ".part", end, frame));
    end += frame.size();
  }
  storage::expect_ok(complete_side_file(files, path + ".part", path));
  files.restart({storage::CutVariant::kDropUnsynced, 0});
  EXPECT_EQ(list_copies(files).value(), std::set{path});
  EXPECT_EQ(tree_bytes(files, std::string(kCopyDirectory)).value(), end);

  std::uint64_t position = 0;
  for (const std::size_t size : sizes) {
    EXPECT_EQ(read_frames(files, path, position).value().size(), size);
    position += size;
  }
  EXPECT_TRUE(read_frames(files, path, end).value().empty());
  storage::expect_ok(storage::opened(files, path, {.mode = storage::OpenMode::kWrite})->truncate(end - 1));
  EXPECT_EQ(read_frames(files, path, end - sizes.back()).error(), make_error_code(storage::StorageErrc::corrupt));

  storage::expect_ok(remove_side_file(files, path));
  files.restart({storage::CutVariant::kDropUnsynced, 0});
  EXPECT_TRUE(list_copies(files).value().empty());
}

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
