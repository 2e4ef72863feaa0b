// Mapped reads of a Segment on real files, and truncation while a socket holds its pages.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <map>
#include <set>

#include "protocol/records/record_batch.h"
#include "storage/env/descriptor.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/mapping_registry.h"
#include "storage/env/paced_file_system.h"
#include "storage/env/page_transfer.h"
#include "storage/env/posix_file_system.h"
#include "storage/segment/segment.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/temporary_directory.h"
#include "storage/testing/test_batch.h"

namespace braid::storage::segment_map_test {
namespace {

constexpr std::size_t kBatchBytes = 5000;
constexpr std::int64_t kCount = 10;

struct SteppedClock final : protocol::Clock {
  protocol::Instant now() const override { return time; }
  protocol::WallTime wall_now() const override { return {}; }
  protocol::Instant time = {};
};

class SegmentMapTest : public testing::Test {
 protected:
  void SetUp() override {
    expect_ok(files_->make_directory("p"));
    segment_ = *Segment::create(cache_, stem_, Offset{0});
    fill(0, 1);
    original_ = copy_all();
  }
  void fill(std::int64_t begin, std::uint64_t seed) {
    for (std::int64_t base = begin; base < kCount; ++base) {
      Bytes batch = make_batch({.body_bytes = kBatchBytes - protocol::kBatchHeaderBytes, .seed = seed});
      protocol::stamp(batch, base, 0);
      const ByteView view = batch;
      expect_ok(segment_->append({&view, 1}));
    }
  }
  static ReadRequest request() { return {Offset{0}, Offset{kCount}, 1 << 20}; }
  Bytes copy_all() {
    const ReadBatches read = *read_segments({&segment_, 1}, request());
    return {read.memory.begin(), read.memory.end()};
  }
  std::optional<ReadBatches> map_all() { return map_segments({&segment_, 1}, request(), mappings_); }
  static Bytes bytes_of(const ReadBatches& read) {
    Bytes bytes;
    for (const ByteView batch : read.batches) bytes.insert(bytes.end(), batch.begin(), batch.end());
    return bytes;
  }
  void truncate_and_refill() {
    expect_ok(segment_->truncate(*segment_->prefix(Offset{3})));
    fill(3, 2);
  }
  /// The response has waited for so long that its pages are unmapped, and the kernel would evict them.
  ReadBatches stalled_response() {
    ReadBatches response = *map_all();
    expect_ok(segment_->sync());
    clock_.time += kMappingLifetime;
    mappings_.sweep();
    return response;
  }
  bool evict() {
    clock_.time += kMappingIdleTime;
    mappings_.sweep();
    const auto file = *files_->open(segment_->log_path(), {.mode = OpenMode::kWrite});
    expect_ok(file->sync());
    return evict_pages(*file, 0) && !find_uncached(*file, std::array{FileRange{0, 1}}).empty();
  }
  void corrupt() {
    const auto file = *files_->open(segment_->log_path(), {.mode = OpenMode::kWrite});
    expect_ok(file->write(2 * kBatchBytes + 100, protocol::as_bytes("corrupt")));
  }

  TemporaryDirectory directory_;
  SteppedClock clock_;
  const std::shared_ptr<IoScheduler> scheduler_ = std::make_shared<IoScheduler>(clock_);
  std::unique_ptr<FileSystem> files_ = pace_file_system(*open_posix_file_system(directory_.path()), scheduler_);
  MappingCache mappings_{clock_, 2};
  FileCache cache_{*files_, 2};
  const std::string stem_ = segment_stem("p", Offset{0});
  std::shared_ptr<Segment> segment_;
  Bytes original_;
};

TEST_F(SegmentMapTest, VerifiesABatchAgainOnlyAfterTheMappingHasExpired) {
  EXPECT_EQ(bytes_of(*map_all()), original_);
  corrupt();
  EXPECT_TRUE(map_all().has_value());
  clock_.time += kMappingLifetime;
  EXPECT_FALSE(map_all().has_value());
  EXPECT_EQ(copy_all().size(), 2 * kBatchBytes);
}

TEST_F(SegmentMapTest, VerifiesABatchAgainAfterItsPagesWereEvicted) {
  ASSERT_TRUE(map_all().has_value());
  corrupt();
  if (!evict()) GTEST_SKIP() << "this file system keeps its pages";
  EXPECT_FALSE(map_all().has_value());
  EXPECT_FALSE(map_all().has_value()) << "the corrupt page is resident now";
}

TEST_F(SegmentMapTest, APacedReadVerifiesAgainWhatItHasLoadedWithTheFirstHeader) {
  scheduler_->note_durable_write(clock_.now());
  ASSERT_TRUE(map_all().has_value());
  corrupt();
  if (!evict()) GTEST_SKIP() << "this file system keeps its pages";
  EXPECT_FALSE(map_all().has_value());
}

TEST_F(SegmentMapTest, APacedReadLoadsASmallSegmentTogetherWithItsFirstHeader) {
  if (!evict()) GTEST_SKIP() << "this file system keeps its pages";
  scheduler_->note_durable_write(clock_.now());
  ReadBatches read;
  // It ends at the first header, so only the load of that header can have brought in the rest.
  EXPECT_EQ(segment_->read_mapped({Offset{0}, Offset{0}, 1 << 20}, mappings_, read), SegmentRead::kStopped);
  const auto file = *files_->open(segment_->log_path(), {});
  EXPECT_TRUE(find_uncached(*file, std::array{FileRange{0, kCount * kBatchBytes}}).empty());
}

TEST_F(SegmentMapTest, TruncationLeavesAnUnsentResponseAsItWas) {
  const ReadBatches response = *map_all();
  truncate_and_refill();
  EXPECT_EQ(bytes_of(response), original_);
  EXPECT_NE(copy_all(), original_);
  EXPECT_EQ(copy_all().size(), original_.size());
  EXPECT_EQ(bytes_of(*map_all()), copy_all());
  EXPECT_TRUE(segment_->verify().empty());
}

TEST_F(SegmentMapTest, TruncationByALaterStoreLeavesAStalledResponseAsItWas) {
  const ReadBatches response = stalled_response();
  segment_ = std::make_shared<Segment>(cache_, stem_, segment_->info());
  ASSERT_TRUE(segment_->recover().has_value());
  truncate_and_refill();
  EXPECT_TRUE(bytes_of(response) == original_);
}

TEST_F(SegmentMapTest, RecoveryThatDropsBatchesLeavesAStalledResponseAsItWas) {
  const ReadBatches response = stalled_response();
  segment_ = std::make_shared<Segment>(cache_, stem_, *segment_->prefix(Offset{3}));
  ASSERT_TRUE(segment_->recover().has_value());
  fill(3, 2);
  EXPECT_TRUE(bytes_of(response) == original_);
}

TEST_F(SegmentMapTest, ANewSegmentOfTheSameNameLeavesAStalledResponseAsItWas) {
  const ReadBatches response = stalled_response();
  segment_ = *Segment::create(cache_, stem_, Offset{0});
  fill(0, 2);
  EXPECT_TRUE(bytes_of(response) == original_);
  EXPECT_NE(copy_all(), original_);
}

TEST_F(SegmentMapTest, TruncationAfterARestartLeavesTheBytesInASocketAsTheyWere) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
  const Descriptor sender(ends[0]);
  const Descriptor receiver(ends[1]);
  {
    const ReadBatches response = *map_all();
    const ByteView whole(response.batches.front().data(), original_.size());
    if (!response.files.find(whole)->may_splice()) GTEST_SKIP() << "no socket gets the pages of this file system";
    ASSERT_EQ(*send_file_range(sender.number(), *response.files.find(whole), whole), whole.size());
  }
  expect_ok(segment_->sync());
  clock_.time += kMappingLifetime;
  mappings_.sweep();
  ASSERT_EQ(mappings_.size(), 0U);
  segment_ = std::make_shared<Segment>(cache_, stem_, segment_->info());
  ASSERT_TRUE(segment_->recover().has_value());

  truncate_and_refill();
  Bytes received(original_.size());
  ASSERT_EQ(::read(receiver.number(), received.data(), received.size()), std::ssize(received));
  EXPECT_EQ(received, original_);
}

TEST_F(SegmentMapTest, TruncationCopiesNothingIfTheDroppedBytesWereNeverMapped) {
  const std::filesystem::path path = std::filesystem::path(directory_.path()) / segment_->log_path();
  std::filesystem::create_hard_link(path, path.string() + ".link");
  truncate_and_refill();
  EXPECT_TRUE(std::filesystem::equivalent(path, path.string() + ".link"));
}

TEST_F(SegmentMapTest, AFileThatIsTooShortIsLeftToTheCopyingRead) {
  expect_ok((*files_->open(segment_->log_path(), {.mode = OpenMode::kWrite}))->truncate(16384));
  EXPECT_FALSE(map_all().has_value());
  EXPECT_EQ(copy_all().size(), 3 * kBatchBytes);
}

TEST_F(SegmentMapTest, TheMappingOfADeletedFileEndsWithItsLastResponse) {
  std::optional<ReadBatches> response = map_all();
  expect_ok(segment_->remove());
  mappings_.sweep();
  EXPECT_EQ(mappings_.size(), 1U);
  EXPECT_EQ(bytes_of(*response), original_);
  response.reset();
  mappings_.sweep();
  EXPECT_EQ(mappings_.size(), 0U);
}

TEST_F(SegmentMapTest, ADeletedFileIsAbandonedBeyondTheLimits) {
  const ReadBatches response = stalled_response();
  const MappedFile& file = *response.files.find(response.batches.front());
  const DeletedFileLimits no_space{.bytes = 0};
  EXPECT_EQ(mappings_.sweep(no_space).bytes, 0U);
  expect_ok(segment_->remove());
  EXPECT_GE(mappings_.sweep(no_space).bytes, original_.size());
  EXPECT_FALSE(file.is_abandoned());
  clock_.time += kDeletedFileGrace;
  EXPECT_TRUE(mappings_.sweep({.bytes = 1 << 20, .time = 2 * kDeletedFileGrace}).abandoned.empty());
  EXPECT_EQ(mappings_.sweep(no_space).abandoned.size(), 1U);
  EXPECT_EQ(file.valid_bytes(), 0U);
}

TEST(DeletedFiles, TheOldestAndThenTheLargestAreAbandoned) {
  using std::chrono::seconds;
  const std::map<FileId, DeletedFile> files{{{0, 1}, {1, seconds(30)}},
                                            {{0, 2}, {70, seconds(10)}},
                                            {{0, 3}, {60, seconds(10)}},
                                            {{0, 4}, {40, seconds(29)}},
                                            {{0, 5}, {900, seconds(1)}}};
  EXPECT_EQ(select_abandoned(files, {100, seconds(30)}), (std::set<FileId>{{0, 1}, {0, 2}}));
  EXPECT_TRUE(select_abandoned(files, {}).empty());
}

TEST_F(SegmentMapTest, AMappingIsLittleLargerThanItsSegment) {
  const std::uint64_t before = MappingRegistry::shared().mapped_bytes();
  ASSERT_TRUE(map_all().has_value());
  EXPECT_EQ(MappingRegistry::shared().mapped_bytes() - before, original_.size() + original_.size() / 8);
}

TEST_F(SegmentMapTest, AReadCopiesWhileTheProcessHasNoRoomForItsMapping) {
  const AddressSpace space = AddressSpace::of_this_process();
  const std::size_t rest = space.mapped_bytes_max() - MappingRegistry::shared().mapped_bytes();
  if (!MappingRegistry::shared().reserve(rest, SIZE_MAX, space)) GTEST_SKIP() << "the address space is nearly full";
  const ReadBatches read = *read_segments({&segment_, 1}, request(), &mappings_);
  MappingRegistry::shared().release(rest);
  EXPECT_TRUE(read.files.empty());
  EXPECT_TRUE(bytes_of(read) == original_);
  EXPECT_TRUE(map_all().has_value());
}

TEST(MappedAddressSpace, IsAnEighthOfTheLimitAndLeavesAQuarterFree) {
  EXPECT_TRUE((AddressSpace{800, 100}.admits(40, 60)));
  EXPECT_FALSE((AddressSpace{800, 100}.admits(41, 60)));
  EXPECT_TRUE((AddressSpace{800, 590}.admits(10, 0)));
  EXPECT_FALSE((AddressSpace{800, 590}.admits(11, 0)));
  EXPECT_TRUE(AddressSpace{}.admits(kMappedBytesMax, 0));
  EXPECT_FALSE(AddressSpace{}.admits(kMappedBytesMax, 1));
}

}  // namespace
}  // namespace braid::storage::segment_map_test
