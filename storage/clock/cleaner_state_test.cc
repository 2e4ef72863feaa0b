#include "storage/clock/cleaner_state.h"

#include <gtest/gtest.h>

#include <set>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::cleaner_state_test {
namespace {

constexpr std::int64_t kNow = 1'700'000'000'000;
constexpr std::int64_t kDay = 86'400'000;
constexpr std::size_t kFixedBytes = 22;

TopicId some_topic() { return protocol::uuid_from_halves(1, 2); }

CleanerState full_state() {
  return {{kNow, {{-3 * kDay, kNow - 5, 5, true}}, {{kDay, kNow + 7, kNow + 9}}},
          CleanerState::Hold{11, {some_topic()}}};
}

/// The file as release 0.5.0 writes it.
protocol::Bytes released_file(std::uint8_t reason, std::int64_t elapsed_ms, const std::set<TopicId>& topics) {
  protocol::Bytes bytes(kFixedBytes + 16 * topics.size());
  protocol::Writer out(MutableBytes(bytes).subspan(4));
  out.u8(1);
  out.u8(reason);
  out.i64(kNow);
  out.i64(elapsed_ms);
  for (const TopicId& topic : topics) out.uuid(topic);
  protocol::Writer(bytes).u32(protocol::crc32c(ByteView(bytes).subspan(4)));
  return bytes;
}

TEST(CleanerState, WithoutJumpsItIsTheFileOfEarlierReleases) {
  CleanerState state{.clock = {kNow}};
  EXPECT_EQ(state.encode(), released_file(0, 0, {}));
  state.hold = {11, {some_topic()}};
  EXPECT_EQ(state.encode(), released_file(1, 11, {some_topic()}));
  EXPECT_EQ(CleanerState::decode(state.encode()).value(), state);
}

TEST(CleanerState, AGracePeriodOfAnEarlierReleaseContinuesAsAWait) {
  const CleanerState state = CleanerState::decode(released_file(2, 1000, {some_topic()})).value();
  EXPECT_FALSE(state.hold);
  EXPECT_EQ(CleanerState::decode(state.encode()).value(), state);
  AgeClock clock(state.clock, {kNow}, {});
  clock.set_grace(kDay);
  EXPECT_EQ(clock.due_ms(0, 7 * kDay), kNow + kDay - 1000);
  EXPECT_EQ(clock.due_ms(0, 5000), kNow + 4000);
}

TEST(CleanerState, AnEarlierReleaseSeesTheGapAndWhatItWritesBackOpens) {
  const protocol::Bytes bytes = full_state().encode();
  protocol::Reader in(ByteView(bytes).subspan(6));
  EXPECT_EQ(in.i64(), kNow - 3 * kDay);
  EXPECT_EQ(in.i64(), 11);
  std::set<TopicId> ids;
  while (in.ok() && in.remaining() > 0) ids.insert(in.uuid());
  ASSERT_TRUE(in.ok());
  const CleanerState state = CleanerState::decode(released_file(1, 12, ids)).value();
  EXPECT_EQ(state.clock, AgeClock::State{kNow});
  EXPECT_TRUE(state.hold && state.hold->topics.contains(some_topic()));
}

TEST(CleanerState, EveryDamageIsNoticed) {
  protocol::Bytes bytes = full_state().encode();
  for (std::size_t index = 0; index < bytes.size(); ++index) {
    EXPECT_TRUE(CleanerState::decode(ByteView(bytes).first(index)).has_error()) << index;
    bytes[index] ^= std::byte{1};
    EXPECT_TRUE(CleanerState::decode(bytes).has_error()) << index;
    bytes[index] ^= std::byte{1};
  }
  EXPECT_TRUE(CleanerState::decode(released_file(3, 0, {})).has_error());
  EXPECT_TRUE(CleanerState::decode(released_file(1, INT64_MAX, {})).has_error());
}

TEST(CleanerState, IsSavedOnAFullDisk) {
  MemoryFileSystem disk;
  ASSERT_TRUE(CleanerState{.clock = {kNow}}.save(disk).has_value());
  const DiskSpace space = disk.space().value();
  disk.set_capacity(space.total_bytes - space.available_bytes);
  ASSERT_TRUE(full_state().save(disk).has_value());
  EXPECT_EQ(CleanerState::load(disk).value(), full_state());
}

}  // namespace
}  // namespace braid::storage::cleaner_state_test
