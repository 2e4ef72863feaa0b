// A full disk whose deleted records a real socket still holds.
#include "storage/cleaner/erasure/segment_punching.h"

#include <gtest/gtest.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>

#include "storage/env/descriptor.h"
#include "storage/env/mapping_registry.h"
#include "storage/env/posix_file_system.h"
#include "storage/segment/segment.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/temporary_directory.h"

namespace braid::storage::segment_punching_test {
namespace {

TEST(PunchingJob, SaysThatItIsLateAndFreesTheRestOnceTheSocketIsClosed) {
  const TemporaryDirectory directory;
  const std::unique_ptr<FileSystem> files = open_posix_file_system(directory.path()).value();
  CleanedStore world(*files, Layout::kPartition);
  world.segment_bytes = 1 << 29;
  ASSERT_TRUE(world.open().has_value());
  world.create(0, CleaningPolicy{});
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(world.append(0, {{"k", std::string(100'000, 'v')}}));
  ASSERT_TRUE(world.store->trim(world.id(0), Offset{8}).has_value());
  world.clean(1000, 2);
  const std::string path = world.store->layout().first_segment(world.id(0))->log_path();
  const std::unique_ptr<File> file = files->open(path, {.mode = OpenMode::kWrite}).value();

  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
  const Descriptor sender(ends[0]);
  Descriptor receiver(ends[1]);
  const bool is_evictable = may_overwrite(*file, 0);
  ASSERT_EQ(::sendfile(sender.number(), file->descriptor(), nullptr, 4096), 4096);
  if (!is_evictable || may_overwrite(*file, 0) || !can_punch_holes(*file))
    GTEST_SKIP() << "this file system has no holes, or does not show what a socket holds";

  StoreAccess access(*world.store, world, world);
  const Survey survey = access.survey({}, {}).value();
  SegmentPunchingJob job(access);
  for (int round = 0; round < 3; ++round) ASSERT_TRUE(job.run(survey, true).has_value());
  EXPECT_GT(file->allocated_bytes().value(), 1'000'000U);
  EXPECT_TRUE(world.messages.starts_with("freeing the deleted records in " + path + " is late")) << world.messages;
  EXPECT_EQ(world.messages.find('\n') + 1, world.messages.size()) << "it is logged once";

  receiver = Descriptor();
  ASSERT_TRUE(job.run(survey, true).has_value());
  EXPECT_LT(file->allocated_bytes().value(), 300'000U);
  EXPECT_TRUE(world.consume(0) == world.appended_from(0, 8));
}

}  // namespace
}  // namespace braid::storage::segment_punching_test
