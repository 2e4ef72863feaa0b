#include "storage/commitlog/write/tail.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace braid::storage::tail_test {
namespace {

constexpr std::int64_t kSlabBytes = 2 * kBlockBytes;
constexpr LogGeometry kGeometry{8 * kBlockBytes};

void append(Tail& tail, std::int64_t bytes) { tail.append(protocol::Bytes(static_cast<std::size_t>(bytes))); }

// A tail at its limit takes each slab that it reserves from the readers, which makes the reservation visible.
TEST(TailRoom, ReservesOneSlabInTheMiddleOfAFile) {
  Tail tail(LogGeometry{100 * kSlabBytes}, {.slab_bytes = kSlabBytes, .bytes_max = 3 * kSlabBytes});
  ASSERT_TRUE(tail.start(LogPosition{kSuperblockBytes}, {}).has_value());
  for (std::size_t count = 1; count < 10; ++count) {
    ASSERT_TRUE(tail.make_room(kSlabBytes, tail.end()).has_value());
    append(tail, kSlabBytes);
    EXPECT_EQ(tail.slab_count(), std::min<std::size_t>(count, 3));
  }
}

// As LogAppender does it. An append fails a check if it finds no slab.
TEST(TailRoom, ReservesEnoughForAFillerAndTheEntryWhereverAFileEnds) {
  for (std::int64_t block = kSuperblockBytes; block <= kGeometry.file_bytes; block += kBlockBytes) {
    for (const std::int64_t before :
         {std::int64_t{0}, kEntryAlignmentBytes, kEntryHeaderBytes, 2 * kEntryHeaderBytes}) {
      const LogPosition end{block - before};
      if (end.value < kSuperblockBytes || (kGeometry.place_in_file(end) > 0 && !kGeometry.fits(end, 0))) continue;
      for (const std::int64_t size : {kEntryHeaderBytes, kSlabBytes - kEntryHeaderBytes, kSlabBytes,
                                      2 * kSlabBytes - kEntryHeaderBytes, kGeometry.entry_bytes_max()}) {
        Tail tail(kGeometry, {.slab_bytes = kSlabBytes, .bytes_max = kSlabBytes});
        ASSERT_TRUE(tail.start(end, protocol::Bytes(static_cast<std::size_t>(end.value % kBlockBytes))).has_value());
        ASSERT_TRUE(tail.make_room(size + kEntryHeaderBytes, end).has_value());
        if (!kGeometry.fits(kGeometry.entry_after(end), size)) {
          append(tail, kEntryHeaderBytes);
          tail.end_file();
        }
        const LogPosition begin = kGeometry.entry_after(tail.end());
        append(tail, size);
        EXPECT_EQ(tail.end().value, begin.value + size) << size << " bytes at " << end.value;
      }
    }
  }
}

}  // namespace
}  // namespace braid::storage::tail_test
