// How many requests a session starts while earlier ones are unanswered. The handler leaves its responses to the test.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>

#include "broker/limits.h"
#include "broker/net/session.h"
#include "broker/testing/test_node.h"

namespace braid::broker::session_pipeline_test {
namespace {

using protocol::ApiKey;
using protocol::Bytes;

constexpr std::size_t kStateBytes = 500;
constexpr std::size_t kFloodCount = 20'000;  // more than a connection may have in flight

ServedApi deferred(ApiKey key) {
  ServedApi api = *find_served(served_apis(), static_cast<std::int16_t>(key));
  api.audit = kNotAdministrative;
  api.handler = [](RequestContext& /*context*/) -> protocol::Result<Answer> {
    return Answer(Later{.state_bytes = kStateBytes});
  };
  return api;
}

class SessionPipelineTest : public testing::Test {
 protected:
  Session& connect() { return sessions_.emplace_back(settings_, dispatcher_, protocol::Instant{}); }

  /// Returns what each of the requests counts for while it is unanswered.
  static std::size_t send(Session& session, ApiKey key, std::size_t count, std::size_t body_bytes = 100) {
    const Bytes request = frame_of(static_cast<std::int16_t>(key), 3, Bytes(body_bytes));
    Bytes all(count * (protocol::kFramePrefixBytes + request.size()));
    protocol::Writer out(all);
    for (std::size_t i = 0; i < count; ++i) {
      out.i32(static_cast<std::int32_t>(request.size()));
      out.bytes(request);
    }
    session.received_elsewhere(all, {});
    return request.size() + kStateBytes + kRequestOverheadBytes;
  }

  /// Completes the first `count` requests of a session, without responses.
  static void complete(Session& session, std::uint64_t count) {
    for (std::uint64_t slot = 0; slot < count; ++slot) {
      session.complete(ReplySlot{slot}, NoReply{}, {});
      session.resume({});
    }
  }

  std::size_t shared_bytes() const { return dispatcher_.pipeline_bytes()->used_bytes(); }

  const ConnectionSettings settings_{2 << 20, std::nullopt, std::nullopt, std::nullopt, std::nullopt};
  TestNode node_;
  const std::array<ServedApi, 3> apis_{deferred(ApiKey::kProduce), deferred(ApiKey::kOffsetCommit),
                                       deferred(ApiKey::kOffsetFetch)};
  Dispatcher dispatcher_{apis_, node_.facts(), node_.node()};
  std::list<Session> sessions_;
};

TEST_F(SessionPipelineTest, StartsThousandsOfSmallRequests) {
  for (const ApiKey key : {ApiKey::kProduce, ApiKey::kOffsetCommit}) {
    Session& session = connect();
    send(session, key, 4000);
    EXPECT_EQ(session.replies().unfulfilled(), 4000U);
    EXPECT_TRUE(session.wants_input());
  }
}

TEST_F(SessionPipelineTest, StartsNoRequestBeforeTheThrottleTimeOfAResponseHasPassed) {
  Session& session = connect();
  send(session, ApiKey::kOffsetFetch, 2);
  Reply throttled = new_reply(10);
  throttled.throttle_ms = 50;
  session.complete(ReplySlot{0}, std::move(throttled), {});
  session.resume(protocol::Instant(std::chrono::milliseconds(49)));
  EXPECT_TRUE(session.is_muted());
  EXPECT_EQ(session.replies().in_flight(), 1U);
  session.resume(protocol::Instant(std::chrono::milliseconds(50)));
  EXPECT_EQ(session.replies().in_flight(), 2U);
}

TEST_F(SessionPipelineTest, AnInvalidRequestEndsTheSessionAfterTheEarlierOnesHaveCompleted) {
  const Bytes negative_size(4, std::byte{0xff});
  const Bytes unsupported = frame_of(static_cast<std::int16_t>(ApiKey::kProduce), 999, Bytes(10));
  Bytes unsupported_version(protocol::kFramePrefixBytes + unsupported.size());
  protocol::Writer out(unsupported_version);
  out.i32(static_cast<std::int32_t>(unsupported.size()));
  out.bytes(unsupported);
  for (Bytes invalid : {negative_size, unsupported_version}) {
    Session& session = connect();
    send(session, ApiKey::kProduce, 3);
    session.received_elsewhere(invalid, {});
    EXPECT_FALSE(session.wants_input());
    complete(session, 2);
    EXPECT_FALSE(session.ending());
    session.complete(ReplySlot{2}, NoReply{}, {});
    session.resume({});
    ASSERT_TRUE(session.ending());
    EXPECT_TRUE(session.ending()->misbehaved);
  }
}

TEST_F(SessionPipelineTest, TheEndOfTheInputWaitsUntilAllResponsesAreSent) {
  for (const std::size_t partial_bytes : {std::size_t{0}, std::size_t{2}}) {
    Session& session = connect();
    send(session, ApiKey::kProduce, 3);
    Bytes partial(partial_bytes);
    session.received_elsewhere(partial, {});
    session.end_input();
    EXPECT_FALSE(session.wants_input());
    EXPECT_EQ(session.reader().held_bytes(), 0U);
    for (std::uint64_t slot = 0; slot < 3; ++slot) session.complete(ReplySlot{slot}, new_reply(10), {});
    session.sent(29, {});
    EXPECT_FALSE(session.ending() || session.drained());
    session.sent(1, {});
    EXPECT_TRUE(session.drained());
    session.close();
    EXPECT_EQ(session.ending()->misbehaved, partial_bytes > 0);
  }
}

TEST_F(SessionPipelineTest, BoundsAConnectionByMemoryWhateverTheSizeOfItsRequests) {
  for (const std::size_t body_bytes : {std::size_t{10}, std::size_t{16} << 10, std::size_t{1} << 20}) {
    Session& session = connect();
    const std::size_t count = kPipelineBytesPerConnection / (body_bytes + kRequestOverheadBytes) + 2;
    const std::size_t each = send(session, ApiKey::kProduce, count, body_bytes);
    EXPECT_EQ(session.replies().in_flight(), (kPipelineBytesPerConnection + each - 1) / each) << body_bytes;
    EXPECT_FALSE(session.wants_input());
    complete(session, count);
    EXPECT_TRUE(session.wants_input());
    EXPECT_EQ(session.replies().memory_bytes(), 0U);
    EXPECT_LE(session.replies().slot_capacity(), kShallowPipelineRequestsMax);
    EXPECT_EQ(shared_bytes(), 0U);
  }
}

TEST_F(SessionPipelineTest, DeepPipelinesShareALoopsMemoryAndLeaveShallowOnesAlone) {
  std::size_t each = 0;
  for (int i = 0; i < 12; ++i) each = send(connect(), ApiKey::kProduce, kFloodCount);
  EXPECT_LE(shared_bytes(), kPipelineBytesPerLoop);
  EXPECT_GT(shared_bytes(), kPipelineBytesPerLoop - 2 * (kShallowPipelineRequestsMax + 1) * each);
  EXPECT_NEAR(static_cast<double>(std::next(sessions_.begin())->replies().memory_bytes()), kPipelineBytesPerLoop / 4.0,
              static_cast<double>(each))
      << "half of what the first has left";
  EXPECT_TRUE(sessions_.front().pipeline().holds_scarce_memory());
  EXPECT_EQ(sessions_.back().replies().in_flight(), kShallowPipelineRequestsMax);
  EXPECT_FALSE(sessions_.back().pipeline().holds_scarce_memory());
  sessions_.clear();
  EXPECT_EQ(shared_bytes(), 0U);
}

TEST_F(SessionPipelineTest, DeepPipelinesLeaveHalfOfTheRequestMemoryToOthers) {
  ByteShare used(dispatcher_.request_bytes(), 0);
  used.become(dispatcher_.request_bytes().limit_bytes() / 2);
  Session& session = connect();
  send(session, ApiKey::kProduce, 100);
  EXPECT_EQ(session.replies().in_flight(), kShallowPipelineRequestsMax);
}

TEST_F(SessionPipelineTest, AnEndedSessionAwaitsAllRequestsButTheRefusedOnes) {
  Session& session = connect();
  send(session, ApiKey::kProduce, 100);
  session.complete(ReplySlot{0}, Refusal{"invalid"}, {});
  for (std::uint64_t slot = 1; slot < 100; ++slot) {
    EXPECT_TRUE(session.pipeline().is_deep() && session.pipeline().has_running());
    session.complete(ReplySlot{slot}, NoReply{}, {});
  }
  EXPECT_FALSE(session.pipeline().has_running());
}

TEST_F(SessionPipelineTest, ARequestWaitsForTheResponsesOfAnyOtherApi) {
  struct Case {
    ApiKey first;
    ApiKey second;
  };
  for (const Case each : {Case{ApiKey::kProduce, ApiKey::kOffsetCommit}, Case{ApiKey::kOffsetCommit, ApiKey::kProduce},
                          Case{ApiKey::kOffsetCommit, ApiKey::kOffsetFetch}}) {
    Session& session = connect();
    send(session, each.first, 3);
    send(session, each.second, 1);
    send(session, each.first, 1);
    EXPECT_EQ(session.replies().in_flight(), 3U);
    complete(session, 3);
    EXPECT_EQ(session.replies().in_flight(), 1U);
    EXPECT_FALSE(session.wants_input());
  }
  Session& session = connect();
  send(session, ApiKey::kOffsetFetch, 2);
  EXPECT_EQ(session.replies().in_flight(), 1U) << "this API is not pipelined";
}

}  // namespace
}  // namespace braid::broker::session_pipeline_test
