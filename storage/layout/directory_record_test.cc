#include "storage/layout/directory_record.h"

#include <gtest/gtest.h>

#include "storage/commitlog/format/identity.h"
#include "storage/errors.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::directory_record_test {
namespace {

DirectoryRecord two_directories() {
  const DirectoryId first = protocol::uuid_from_halves(1, 1);
  const DirectoryId second = protocol::uuid_from_halves(2, 2);
  const TopicId topic = protocol::uuid_from_halves(7, 7);
  return {first,
          first,
          {{first, "/a"}, {second, "/b"}},
          {{{topic, 0}, first}, {{topic, 1}, second}},
          {{{topic, 0}, second}}};
}

TEST(DirectoryRecord, IsLoadedAsItWasSaved) {
  MemoryFileSystem files;
  EXPECT_FALSE(load_directory_record(files)->has_value());
  expect_ok(save_directory_record(files, two_directories()));
  EXPECT_EQ(*load_directory_record(files), two_directories());
}

TEST(DirectoryRecord, EveryChangedOrMissingByteIsDetected) {
  const protocol::Bytes intact = encode_directory_record(two_directories());
  for (std::size_t at = 0; at < intact.size(); ++at) {
    protocol::Bytes changed = intact;
    changed[at] ^= std::byte{1};
    EXPECT_EQ(decode_directory_record(changed).error(), make_error_code(StorageErrc::corrupt)) << at;
    EXPECT_EQ(decode_directory_record(ByteView(intact).first(at)).error(), make_error_code(StorageErrc::corrupt)) << at;
  }
}

TEST(DirectoryRecord, MustExistOnceTheFormatIsRaised) {
  for (const std::uint32_t layout : {kCommitLogLayoutId, kPartitionLayoutId}) {
    MemoryFileSystem files;
    expect_ok(store_identity(files, {.layout = layout, .store = {}, .cluster = {}}, 1));
    EXPECT_TRUE(load_directory_record(files).has_value());
    expect_ok(raise_to_multi_directory_format(files));
    EXPECT_EQ(load_directory_record(files).error(), make_error_code(StorageErrc::corrupt));
  }
}

TEST(DirectoryRecord, AnOpenStoreDoesNotLowerTheFormatAgain) {
  MemoryFileSystem files;
  expect_ok(store_identity(files, {}, 1));
  expect_ok(raise_to_multi_directory_format(files));
  expect_ok(update_identity(files, {}));
  EXPECT_EQ((*load_identity(files))->identity.version, kMultiDirectoryFormatVersion);
}

TEST(DirectoryRecord, TieringAndFurtherDirectoriesRaiseTheFormatInEitherOrder) {
  for (const bool is_tiered_first : {true, false}) {
    MemoryFileSystem files;
    expect_ok(store_identity(files, {}, 1));
    expect_ok(is_tiered_first ? raise_to_tiered_format(files) : raise_to_multi_directory_format(files));
    EXPECT_EQ(has_tiered_format(files), is_tiered_first);
    EXPECT_EQ(load_directory_record(files).has_value(), is_tiered_first);
    expect_ok(is_tiered_first ? raise_to_multi_directory_format(files) : raise_to_tiered_format(files));
    EXPECT_EQ((*load_identity(files))->identity.version, kTieredMultiDirectoryFormatVersion);
    EXPECT_EQ(load_directory_record(files).error(), make_error_code(StorageErrc::corrupt));
  }
}

}  // namespace
}  // namespace braid::storage::directory_record_test
