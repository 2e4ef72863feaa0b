#include "broker/net/request_reader.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <variant>

#include "broker/net/limits.h"
#include "protocol/wire/writer.h"

namespace braid::broker::request_reader_test {
namespace {

using protocol::Bytes;
using protocol::Instant;

class RequestReaderTest : public testing::Test {
 protected:
  /// The reader keeps the first bytes of a frame.
  void receive(std::size_t frame_bytes, RequestReader::Rest rest, Instant now = {}) {
    Bytes input(protocol::kFramePrefixBytes + 4);
    protocol::Writer(input).i32(static_cast<std::int32_t>(frame_bytes));
    reader_.begin_round(input);
    reader_.end_round(rest, now);
  }

  ByteBudget budget_{1 << 20};
  ByteShare others_{budget_, 0};
  RequestReader reader_{budget_, 100 << 20};
};

TEST_F(RequestReaderTest, ReadsOnlyTheHeadOfAFrameWithoutMemory) {
  Bytes scratch(4 * kUnreservedHeadBytes);
  others_.become(budget_.limit_bytes());
  ASSERT_FALSE(reader_.reserve());
  ASSERT_TRUE(reader_.reserve_beyond_limit());
  EXPECT_EQ(reader_.shared_room(scratch).size(), kUnreservedHeadBytes);
  others_.become(0);
  ASSERT_TRUE(reader_.reserve());
  EXPECT_EQ(reader_.shared_room(scratch).size(), scratch.size());
}

TEST_F(RequestReaderTest, ExceedsTheLimitByNoMoreThanTheReserveForBrokers) {
  others_.become(budget_.limit_bytes());
  receive(kPeerRequestReserveBytes, RequestReader::Rest::kIncomplete);
  EXPECT_FALSE(reader_.reserve_beyond_limit());
  others_.become(budget_.limit_bytes() / 2);
  EXPECT_TRUE(reader_.reserve_beyond_limit());
  EXPECT_EQ(reader_.lacking_bytes(), 0U);
}

TEST_F(RequestReaderTest, RemembersWhenARequestFirstHadToWait) {
  const Instant first = Instant{} + std::chrono::seconds(1);
  receive(4, RequestReader::Rest::kBlocked, first);
  reader_.begin_round({});
  reader_.end_round(RequestReader::Rest::kBlocked, first + std::chrono::seconds(1));
  reader_.begin_round({});
  EXPECT_EQ(reader_.pop(std::get<protocol::Frame>(reader_.peek()), first + std::chrono::seconds(2)).arrived_at, first);
}

}  // namespace
}  // namespace braid::broker::request_reader_test
