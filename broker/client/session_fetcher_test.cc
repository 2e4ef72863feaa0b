#include "broker/client/session_fetcher.h"

#include <gtest/gtest.h>

namespace braid::client {
namespace {

constexpr std::int16_t kSessionVersion = 7;

/// A response without partitions.
protocol::Bytes session_response(std::int32_t session_id, protocol::ErrorCode error = protocol::ErrorCode::kNone) {
  protocol::Bytes frame(18);
  protocol::Writer out(frame);
  out.i32(0);  // correlation id
  out.i32(0);  // throttle time
  out.i16(static_cast<std::int16_t>(error));
  out.i32(session_id);
  out.i32(0);  // topics
  return frame;
}

TEST(SessionFetcher, NamesOnlyChangedPartitionsWhileItHasASession) {
  SessionFetcher fetcher;
  for (std::int32_t index = 0; index < 10'000; ++index) fetcher.add({"orders", index}, {});
  const auto is_full = [&] { return fetcher.prepare({}, kSessionVersion, "").size_bytes() > 1000; };
  const auto respond = [&](const protocol::Bytes& frame) { return fetcher.accept(frame, kSessionVersion).has_value(); };

  EXPECT_TRUE(is_full());
  ASSERT_TRUE(respond(session_response(0)));
  EXPECT_TRUE(is_full()) << "no session was granted";
  ASSERT_TRUE(respond(session_response(5)));
  fetcher.advance({"orders", 1}, 10, 0);
  fetcher.remove({"orders", 2});
  EXPECT_FALSE(is_full());
  ASSERT_TRUE(respond(session_response(5)));
  fetcher.add({"orders", 3}, {});
  EXPECT_TRUE(is_full()) << "the broker would not list a partition that it already has";
  ASSERT_TRUE(respond(session_response(6)));
  EXPECT_FALSE(is_full());
  EXPECT_FALSE(respond(session_response(0, protocol::ErrorCode::kFetchSessionIdNotFound)));
  EXPECT_TRUE(is_full());
}

}  // namespace
}  // namespace braid::client
