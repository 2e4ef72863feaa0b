// Punches holes into a real segment file while a real socket holds the pages of its deleted batches.
#include "storage/segment/segment.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "protocol/records/record_batch.h"
#include "storage/env/descriptor.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/page_transfer.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/temporary_directory.h"
#include "storage/testing/test_batch.h"

namespace braid::storage::dead_batches_test {
namespace {

constexpr std::size_t kBatchBytes = 50'000;
constexpr std::int64_t kCount = 120;
constexpr Offset kStart{110};

struct SteppedClock final : protocol::Clock {
  protocol::Instant now() const override { return time; }
  protocol::WallTime wall_now() const override { return {}; }
  protocol::Instant time = {};
};

struct Volume final : PassingFileSystem {
  using PassingFileSystem::PassingFileSystem;
  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    options.direct = options.direct && has_direct_io;
    return PassingFileSystem::open(path, options);
  }
  bool has_direct_io = true;
};

class StalledSocket : public testing::Test {
 protected:
  void SetUp() override {
    expect_ok(volume_.make_directory("p"));
    segment_ = *Segment::create(cache_, segment_stem("p", Offset{0}), Offset{0});
    for (std::int64_t base = 0; base < kCount; ++base) {
      Bytes batch = make_batch({.body_bytes = kBatchBytes - protocol::kBatchHeaderBytes, .seed = 1});
      protocol::stamp(batch, base, 0);
      const ByteView view = batch;
      expect_ok(segment_->append({&view, 1}));
    }
    const auto file = opened(volume_, segment_->log_path(), {.mode = OpenMode::kWrite, .direct = true});
    if (!file->direct() || !can_punch_holes(*file)) GTEST_SKIP() << "this file system lacks direct I/O or holes";
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
    const Descriptor sender(ends[0]);
    receiver_ = Descriptor(ends[1]);
    if (!send_first_batch(sender)) GTEST_SKIP() << "no socket gets the pages of this file system";
    clock_.time += kMappingLifetime;
    mappings_.sweep();
    ASSERT_EQ(mappings_.size(), 0U) << "only the socket refers to the batch";
  }
  bool send_first_batch(const Descriptor& sender) {
    const ReadBatches response = map_segments({&segment_, 1}, {Offset{0}, Offset{1}, 1 << 20}, mappings_).value();
    const ByteView batch = response.batches.front();
    const MappedFile& file = *response.files.find(batch);
    if (!file.may_splice()) return false;
    sent_.assign(batch.begin(), batch.end());
    EXPECT_EQ(send_file_range(sender.number(), file, batch).value(), batch.size());
    return true;
  }
  bool receives_what_was_sent() {
    Bytes received(sent_.size());
    return ::read(receiver_.number(), received.data(), received.size()) == std::ssize(sent_) && received == sent_;
  }
  PunchOutcome punch() { return segment_->punch_below(kStart, LentBytes::kRevoke).value(); }
  std::uint64_t allocated_bytes() { return opened(volume_, segment_->log_path(), {})->allocated_bytes().value(); }
  void expect_the_rest_to_be_freed() {
    EXPECT_EQ(punch(), PunchOutcome::kDone);
    EXPECT_LT(allocated_bytes(), (kCount - kStart.value + 2) * kBatchBytes);
    EXPECT_TRUE(segment_->verify().empty());
  }

  TemporaryDirectory directory_;
  std::unique_ptr<FileSystem> files_ = *open_posix_file_system(directory_.path());
  Volume volume_{*files_};
  SteppedClock clock_;
  MappingCache mappings_{clock_, 2};
  FileCache cache_{volume_, 2};
  std::shared_ptr<Segment> segment_;
  Descriptor receiver_;
  Bytes sent_;
};

TEST_F(StalledSocket, KeepsItsBatchWhileMostOfTheSpaceIsFreed) {
  EXPECT_EQ(punch(), PunchOutcome::kPartial);
  EXPECT_LT(allocated_bytes(), kCount * kBatchBytes - kFolioBytesMax / 2);
  EXPECT_TRUE(receives_what_was_sent());
  expect_the_rest_to_be_freed();
}

TEST_F(StalledSocket, DelaysTheHolesWithoutDirectIo) {
  volume_.has_direct_io = false;
  EXPECT_EQ(punch(), PunchOutcome::kPartial);
  EXPECT_GE(allocated_bytes(), kCount * kBatchBytes);
  EXPECT_TRUE(receives_what_was_sent());
  expect_the_rest_to_be_freed();
}

}  // namespace
}  // namespace braid::storage::dead_batches_test
