#include "broker/net/spill_file.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include "broker/net/limits.h"
#include "storage/env/passing_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker::spill_file_test {
namespace {

using Extents = std::vector<SpilledExtent>;

class SpillFileTest : public testing::Test {
 protected:
  protocol::Result<Extents> write(const std::string& text) {
    const UnsentPiece piece{0, protocol::as_bytes(text)};
    return file_.write({&piece, 1});
  }
  std::string read(const Extents& extents) {
    std::string text;
    for (const SpilledExtent& extent : extents) text += protocol::as_text(file_.read(extent).value());
    return text;
  }

  storage::MemoryFileSystem disk_;
  int opened_count_ = 0;
  SpillFile file_{[this]() -> protocol::Result<std::unique_ptr<storage::FileSystem>> {
    ++opened_count_;
    return std::make_unique<storage::PassingFileSystem>(disk_);
  }};
};

TEST_F(SpillFileTest, JoinsAdjacentPiecesAndSplitsThemAtBlocks) {
  const std::string large(kSpillBlockBytes, 'x');
  const std::vector<UnsentPiece> pieces{
      {100, protocol::as_bytes("ab")}, {102, protocol::as_bytes(large)}, {900'000, protocol::as_bytes("cd")}};
  const Extents extents = file_.write(pieces).value();
  ASSERT_EQ(extents.size(), 3U);
  EXPECT_EQ(extents[0].position, 100U);
  EXPECT_EQ(extents[1].position, 100 + kSpillBlockBytes);
  EXPECT_EQ(extents[2].position, 900'000U);
  EXPECT_EQ(extents[1].block, extents[2].block);
  EXPECT_EQ(read(extents), "ab" + large + "cd");
  EXPECT_TRUE(disk_.list("").value().empty()) << "the file has no name";
}

TEST_F(SpillFileTest, ReusesBlocksAndClosesTheFileWithTheLastOne) {
  const Extents first = write("first").value();
  const Extents second = write("second").value();
  file_.release(first[0].block);
  const Extents third = write("third").value();
  EXPECT_EQ(third[0].block, first[0].block);
  EXPECT_EQ(file_.read(first[0]).error(), storage::file_error(EIO)) << "the block has other bytes";
  EXPECT_EQ(read(second) + read(third), "secondthird");
  file_.release(second[0].block);
  file_.release(third[0].block);
  EXPECT_EQ(read(write("fourth").value()), "fourth");
  EXPECT_EQ(opened_count_, 2);
}

TEST_F(SpillFileTest, LeavesMostOfTheFreeSpaceToTheLog) {
  disk_.set_capacity(5 * kSpillBlockBytes * kSpillFreeSpaceDivisor / 2);
  const std::string block(kSpillBlockBytes, 'x');
  const Extents kept = write(block).value();
  EXPECT_TRUE(storage::is_disk_full(write(block + block)));
  EXPECT_TRUE(write(block).has_value());
  EXPECT_TRUE(storage::is_disk_full(write("x")));
  EXPECT_EQ(read(kept), block);
}

TEST_F(SpillFileTest, KeepsNoBlockWhicheverChangeOfTheDiskFails) {
  const std::string text(2 * kSpillBlockBytes, 'x');
  for (std::uint64_t changes = 0; changes < 4; ++changes) {  // create, remove, and two writes
    disk_.cut_power_after(changes);
    EXPECT_TRUE(write(text).has_error()) << changes;
    disk_.restart({});
  }
  const Extents extents = write(text).value();
  EXPECT_EQ(extents[0].block, 0U);
  EXPECT_EQ(read(extents), text);
}

}  // namespace
}  // namespace braid::broker::spill_file_test
