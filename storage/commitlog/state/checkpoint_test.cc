// Checkpoints: the example of docs/internals/formats/checkpoint.md, all of a state there and back, and damage.
#include "storage/commitlog/state/checkpoint.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/hex.h"
#include "protocol/testing/document_example.h"
#include "storage/commitlog/state/checkpoint_encoder.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::checkpoint_test {
namespace {

using protocol::Bytes;

constexpr LogGeometry kGeometry{65536};
const protocol::Uuid kStore = protocol::uuid_from_halves(1, 2);

ShardState some_state() {
  ShardState state(kGeometry);
  EntryHeader created;
  created.type = EntryType::kCreated;
  created.position = LogPosition{4096};
  created.size_bytes = 104;
  created.topic = protocol::uuid_from_halves(5, 5);
  created.base = Offset{10};
  state.apply(created, encode_created(3, "orders"), {}, {});
  EntryHeader batch = created;
  batch.type = EntryType::kBatch;
  batch.position = LogPosition{4200};
  batch.size_bytes = 200;
  batch.count = 3;
  batch.epoch = LeaderEpoch{2};
  batch.timestamp_max = 77;
  const std::vector<std::int64_t> tags{0, 2112, 2112};
  state.apply(batch, {}, tags, {});
  EntryHeader removed = created;
  removed.type = EntryType::kRemoved;
  removed.queue = QueueId{1};
  EntryHeader second = created;
  second.queue = QueueId{1};
  state.apply(second, encode_created(3, "orders"), {}, {});
  state.apply(removed, {}, {}, {});
  return state;
}

/// The bytes of an example in docs/internals/formats/checkpoint.md.
Bytes documented(std::string_view fence) {
  Bytes slot;
  for (const protocol::HexExample& line : protocol::hex_examples("docs/internals/formats/checkpoint.md", fence))
    slot.insert(slot.end(), line.bytes.begin(), line.bytes.end());
  return slot;
}

TEST(Checkpoint, OfAnEmptyStoreMatchesTheDocument) {
  const Bytes slot = encode_checkpoint({1, LogPosition{4184}, 0, 1}, kStore, ShardState(kGeometry));
  EXPECT_EQ(protocol::to_hex(slot), protocol::to_hex(documented("hex empty")));
}

TEST(Checkpoint, OfASmallStoreMatchesTheDocument) {
  ShardState state(kGeometry);
  EntryHeader header;
  header.type = EntryType::kCreated;
  header.position = LogPosition{4184};
  header.size_bytes = 104;
  header.topic.bytes.fill(0x11);
  header.queue = QueueId{5};
  state.apply(header, encode_created(1, "orders"), {}, {});
  header.type = EntryType::kBatch;
  header.position = LogPosition{4288};
  header.size_bytes = 256;
  header.count = 3;
  header.timestamp_max = 1000;
  state.apply(header, {}, {}, {});
  ConsumeQueue& queue = state.partitions().begin()->second.queue;
  QueueWrite units;
  ASSERT_TRUE(queue.take(header.end(), units));
  queue.written();
  header.position = header.end();
  header.size_bytes = 200;
  header.base = Offset{3};
  header.count = 2;
  header.epoch = LeaderEpoch{1};
  header.timestamp_max = 2000;
  const std::vector<std::int64_t> tags{2598919, 0};
  state.apply(header, {}, tags, {});
  const Bytes slot = encode_checkpoint({2, header.end(), 1'700'000'000'000, 1}, kStore, state);
  EXPECT_EQ(protocol::to_hex(slot), protocol::to_hex(documented("hex small")));
}

TEST(Checkpoint, HoldsAllOfAState) {
  const ShardState state = some_state();
  const Bytes slot = encode_checkpoint({9, LogPosition{4400}, 5, 6}, kStore, state);
  EXPECT_EQ(read_checkpoint_header(slot, kStore), (CheckpointHeader{9, LogPosition{4400}, 5, 6}));
  const auto again = decode_checkpoint(slot, kGeometry);
  ASSERT_TRUE(again);
  EXPECT_EQ(encode_checkpoint({9, LogPosition{4400}, 5, 6}, kStore, *again), slot);
  const auto id = again->find(protocol::uuid_from_halves(5, 5), QueueId{0});
  ASSERT_TRUE(id);
  EXPECT_EQ(again->partition(*id)->queue.find(Offset{11})->run.tag_hash, 2112);
  EXPECT_EQ(again->partition(*id)->slices.living(Offset{10}).size(), 1U);
  ASSERT_EQ(again->removals().size(), 1U);
}

TEST(Checkpoint, InPiecesDescribesTheStateAtItsBeginning) {
  ShardState state(kGeometry);
  EntryHeader header;
  header.position = LogPosition{4096};
  header.size_bytes = 104;
  header.topic = protocol::uuid_from_halves(5, 5);
  const auto apply = [&](EntryType type, std::int32_t queue, std::int64_t base) {
    header.position = header.end();
    header.type = type;
    header.queue = QueueId{queue};
    header.base = Offset{base};
    header.count = type == EntryType::kBatch ? 3 : 0;
    state.apply(header, type == EntryType::kCreated ? encode_created(0, "orders") : Bytes{}, {}, {});
  };
  for (std::int32_t queue = 0; queue < 6; ++queue) {
    apply(EntryType::kCreated, queue, 0);
    apply(EntryType::kBatch, queue, 0);
  }
  const Bytes expected = encode_checkpoint({}, kStore, state);

  CheckpointEncoder encoder(state);
  state.before_change = [&](const ShardPartition& partition) { encoder.preserve(partition); };
  Bytes payload = encoder.next_piece(1);
  apply(EntryType::kBatch, 0, 3);
  apply(EntryType::kBatch, 2, 3);
  apply(EntryType::kTruncated, 3, 0);
  apply(EntryType::kStartMoved, 4, 3);
  apply(EntryType::kRemoved, 5, 0);
  apply(EntryType::kCreated, 6, 0);
  int pieces = 1;
  for (; !encoder.is_done(); ++pieces) std::ranges::copy(encoder.next_piece(1), std::back_inserter(payload));
  EXPECT_EQ(pieces, 6);
  EXPECT_EQ(protocol::to_hex(assemble_checkpoint({}, kStore, payload)), protocol::to_hex(expected));
}

TEST(Checkpoint, ThatIsWrittenInPiecesIsMissingUntilItIsComplete) {
  MemoryFileSystem files;
  ASSERT_TRUE(files.make_directory("checkpoint").has_value());
  const CheckpointHeader header{9, LogPosition{4400}, 5, 6};
  const Bytes slot = encode_checkpoint(header, kStore, some_state());
  ASSERT_TRUE(store_checkpoint(files, 0, Bytes(2 * slot.size())).has_value());
  PartialCheckpoint partial(files, 0);
  ASSERT_TRUE(partial.append(ByteView(slot).subspan(64, 10)).has_value());
  EXPECT_FALSE(look_at_checkpoint_slot(files, 0, kStore));
  ASSERT_TRUE(partial.append(ByteView(slot).subspan(74)).has_value());
  ASSERT_TRUE(partial.complete(header, kStore).has_value());
  EXPECT_EQ(load_checkpoint_slot(files, 0), slot);
}

TEST(Checkpoint, IsNotTakenWhenAnyBitOfItIsFlippedOrItsEndIsMissing) {
  const Bytes slot = encode_checkpoint({9, LogPosition{4400}, 5, 6}, kStore, some_state());
  for (std::size_t bit = 0; bit < slot.size() * 8; ++bit) {
    Bytes damaged = slot;
    damaged[bit / 8] ^= std::byte{1} << (bit % 8);
    EXPECT_FALSE(read_checkpoint_header(damaged, kStore)) << bit;
  }
  for (std::size_t size = 0; size < slot.size(); ++size)
    EXPECT_FALSE(read_checkpoint_header(ByteView(slot).first(size), kStore));
  EXPECT_FALSE(read_checkpoint_header(slot, protocol::uuid_from_halves(3, 3)));
}

TEST(Checkpoint, ThatIsCutShortLeavesTheOtherSlot) {
  MemoryFileSystem files;
  ASSERT_TRUE(files.make_directory("checkpoint").has_value());
  const Bytes slot = encode_checkpoint({9, LogPosition{4400}, 5, 6}, kStore, some_state());
  ASSERT_TRUE(store_checkpoint(files, 0, slot).has_value());
  files.plan({.operation = Operation::kWrite});
  EXPECT_FALSE(store_checkpoint(files, 1, slot).has_value());
  EXPECT_EQ(load_checkpoint_slot(files, 0), slot);
  EXPECT_TRUE(load_checkpoint_slot(files, 1) != slot);
}

TEST(Checkpoint, ThatMeetsAFullDiskAtAnyStepIsNotLoaded) {
  const Bytes slot = encode_checkpoint({9, LogPosition{4400}, 5, 6}, kStore, some_state());
  for (const Operation step : {Operation::kWrite, Operation::kTruncate, Operation::kSync, Operation::kSyncDirectory}) {
    MemoryFileSystem files;
    ASSERT_TRUE(files.make_directory("checkpoint").has_value());
    files.plan({.operation = step, .error = ENOSPC});
    EXPECT_TRUE(is_disk_full(store_checkpoint(files, 0, slot)));
    EXPECT_TRUE(load_checkpoint_slot(files, 0) != slot) << static_cast<int>(step);
  }
}

}  // namespace
}  // namespace braid::storage::checkpoint_test
