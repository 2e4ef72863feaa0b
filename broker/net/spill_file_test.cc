#include "broker/net/spill_file.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include "broker/net/limits.h"
#include "storage/env/passing_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker::spill_file_test {
namespace {

using Blocks = std::vector<SpilledBlock>;

class SpillFileTest : public testing::Test {
 protected:
  protocol::Result<Blocks> write(const std::string& text) {
    const UnsentPiece piece{protocol::as_bytes(text)};
    return file_.write({&piece, 1});
  }
  std::string read(const Blocks& blocks) {
    std::string text;
    const std::vector<LoadedBlock> loaded = file_.read(blocks).value();
    for (const LoadedBlock& block : loaded)
      for (const protocol::ByteView piece : block.pieces) text += protocol::as_text(piece);
    return text;
  }
  std::uint64_t used_bytes() { return disk_.space()->total_bytes - disk_.space()->available_bytes; }

  storage::MemoryFileSystem disk_;
  int opened_count_ = 0;
  SpillFile file_{[this] -> protocol::Result<std::unique_ptr<storage::FileSystem>> {
    ++opened_count_;
    return std::make_unique<storage::PassingFileSystem>(disk_);
  }};
};

TEST_F(SpillFileTest, CopiesPiecesAcrossBlocksAndOnlyPointsToMappedOnes) {
  const std::string large(kSpillBlockBytes, 'x');
  const std::string mapped(10 * kSpillBlockBytes, 'm');
  const std::vector<UnsentPiece> pieces{{protocol::as_bytes("ab")},
                                        {protocol::as_bytes(large)},
                                        {protocol::as_bytes(mapped), true},
                                        {protocol::as_bytes("cd")}};
  const Blocks blocks = file_.write(pieces).value();
  ASSERT_EQ(blocks.size(), 2U);
  EXPECT_EQ(blocks[0].piece_count, 1U);
  EXPECT_EQ(blocks[0].output_bytes + blocks[1].output_bytes, 4 + large.size() + mapped.size());
  EXPECT_TRUE(read(blocks) == "ab" + large + mapped + "cd");
  EXPECT_EQ(file_.read(blocks).value()[1].pieces[1].data(), pieces[2].bytes.data());
  EXPECT_TRUE(disk_.list("").value().empty()) << "the file has no name";
}

TEST_F(SpillFileTest, ReusesPlacesAndClosesTheFileWithTheLastBlock) {
  const Blocks first = write("first").value();
  const Blocks second = write("second").value();
  const std::uint64_t bytes = used_bytes();
  ASSERT_TRUE(file_.release(first).has_value());
  const Blocks third = write("third").value();
  EXPECT_EQ(used_bytes(), bytes);
  EXPECT_EQ(file_.read(first).error(), storage::file_error(EIO));
  EXPECT_EQ(read(second) + read(third), "secondthird");
  ASSERT_TRUE(file_.release(second).has_value());
  ASSERT_TRUE(file_.release(third).has_value());
  EXPECT_EQ(read(write("fourth").value()), "fourth");
  EXPECT_EQ(opened_count_, 2);
}

TEST_F(SpillFileTest, RejectsABlockThatHasOtherBytes) {
  Blocks blocks = write("first").value();
  blocks[0].id = write("other").value()[0].id;
  EXPECT_EQ(file_.read(blocks).error(), storage::file_error(EIO));
}

TEST_F(SpillFileTest, ShrinksAroundTheBlocksInUseWhicheverCallFailsFirst) {
  for (const auto operation : {storage::Operation::kRead, storage::Operation::kWrite, storage::Operation::kTruncate}) {
    const Blocks early = write(std::string(20 * kSpillBlockBytes, 'e')).value();
    const std::string text = std::string(kSpillBlockBytes, 'a') + "bc";
    const Blocks late = write(text).value();
    disk_.plan({.operation = operation});
    EXPECT_TRUE(file_.release(std::span(early).subspan(1)).has_error());
    EXPECT_TRUE(read(late) == text);
    EXPECT_TRUE(file_.release(std::span(early).first(1)).has_value());
    EXPECT_LE(used_bytes(), kSpillSizeFactorMax * late.size() * kSpillBlockBytes);
    EXPECT_TRUE(read(late) == text);
    ASSERT_TRUE(file_.release(late).has_value());
  }
}

TEST_F(SpillFileTest, LeavesSpaceForTheLogAndItsReserve) {
  disk_.set_capacity(kSpillLeftBytesMin + 5 * kSpillBlockBytes / 2);
  const std::string block(kSpillBlockBytes - 100, 'x');
  const Blocks kept = write(block).value();
  EXPECT_TRUE(storage::is_disk_full(write(block + block)));
  EXPECT_TRUE(write(block).has_value());
  EXPECT_TRUE(storage::is_disk_full(write("x")));
  EXPECT_TRUE(read(kept) == block);
}

TEST_F(SpillFileTest, GivesUpItsFreePlacesFirstWhenTheDiskFillsUp) {
  const std::string block(kSpillBlockBytes - 100, 'x');
  const Blocks early = write(block).value();
  const Blocks late = write(block).value();
  ASSERT_TRUE(file_.release(early).has_value());
  EXPECT_EQ(file_.size_bytes(), 2 * kSpillBlockBytes);
  disk_.set_capacity(kSpillLeftBytesMin + 3 * kSpillBlockBytes / 2);
  EXPECT_GT(file_.fit_free_space().value(), 0);
  EXPECT_EQ(file_.size_bytes(), kSpillBlockBytes);
  disk_.set_capacity(kSpillLeftBytesMin);
  EXPECT_LT(file_.fit_free_space().value(), 0);
  EXPECT_TRUE(read(late) == block);
}

TEST_F(SpillFileTest, KeepsNoBlockWhicheverChangeOfTheDiskFails) {
  const std::string text(kSpillBlockBytes, 'x');
  for (std::uint64_t changes = 0; changes < 4; ++changes) {  // create, remove, and two writes
    disk_.cut_power_after(changes);
    EXPECT_TRUE(write(text).has_error()) << changes;
    disk_.restart({});
  }
  EXPECT_TRUE(read(write(text).value()) == text);
  EXPECT_EQ(opened_count_, 5);
}

}  // namespace
}  // namespace braid::broker::spill_file_test
