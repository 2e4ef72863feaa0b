#include "broker/replication/protocol/stream_codec.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "protocol/testing/document_example.h"
#include "protocol/wire/frame.h"

namespace braid::broker::stream_codec_test {

using protocol::Bytes;
using storage::LeaderEpoch;
using storage::Offset;

const ReplicaSession kSession{{protocol::uuid_from_halves(1, 2), 3}, 5, 9};

storage::EpochStart epoch(std::int32_t number, std::int64_t start) { return {LeaderEpoch{number}, Offset{start}}; }
StreamOpen open_with(std::vector<storage::EpochStart> epochs) {
  return {kSession, Offset{16}, Offset{300}, std::move(epochs)};
}

Bytes frame_of(const StreamMessage& message) {
  Bytes frame(stream_frame_bytes(message));
  encode_stream_frame(message, frame);
  return frame;
}

Bytes body_of(const StreamMessage& message) {
  const Bytes frame = frame_of(message);
  return {frame.begin() + protocol::kFramePrefixBytes, frame.end()};
}

TEST(StreamCodec, MatchesTheDocumentedExample) {
  Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/replication_stream.md", "stream-open"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  EXPECT_EQ(frame_of(open_with({epoch(2, 16), epoch(5, 256)})), documented);
}

TEST(StreamCodec, DecodesEachTypeOnlyAtItsExactLength) {
  const protocol::ByteView bytes = protocol::as_bytes("bytes");
  const std::vector<std::pair<StreamMessage, std::size_t>> by_type{
      {StreamHello{0, bytes, 1, 77, 2}, 28},
      {StreamHeartbeat{}, 1},
      {open_with({epoch(5, 16)}), 61},
      {StreamOpened{kSession, kNoReplicaOffset}, 37},
      {StreamReopen{kSession}, 29},
      {StreamAppend{kSession, {Offset{4}, Offset{6}, LeaderEpoch{5}, bytes}}, 58},
      {StreamAdvance{kSession, epoch(4, 8)}, 41},
      {StreamReset{kSession, epoch(4, 8)}, 41},
      {StreamProducers{kSession, bytes}, 38},
      {StreamCommit{kSession, Offset{1}, Offset{3}, Offset{2}}, 53},
      {StreamAck{kSession, Offset{1}, Offset{2}}, 45},
      {StreamChunkEnd{CatchUpClass::kThrottled, 100}, 6},
      {StreamChunkAck{CatchUpClass::kLagging}, 2},
      {StreamTrim{kSession, Offset{7}}, 37},
      {StreamStatus{12, true, {-1, 2000, -1, 30}, 1, true, true, {2, 7}}, 44},
      {StreamNewEpoch{kSession, 12, 3}, 41},
      {StreamSlow{kSession, 2000}, 33},
      {StreamHandOver{kSession, 3, true, false}, 35},
      {StreamConfirm{kSession, 4}, 37},
      {StreamConfirmed{kSession, 4}, 37},
      {StreamClock{900'000, 800'000, true, {{-700'000, 800'000, 100'000, true}}}, 47}};
  ASSERT_EQ(by_type.size(), std::variant_size_v<StreamMessage>);
  for (std::size_t type = 0; type < by_type.size(); ++type) {
    SCOPED_TRACE(type);
    Bytes body = body_of(by_type[type].first);
    EXPECT_EQ(std::to_integer<std::size_t>(body[0]), type);
    EXPECT_EQ(body.size(), by_type[type].second);
    const auto decoded = decode_stream_message(body);
    ASSERT_TRUE(decoded.has_value());
    EXPECT_EQ(body_of(*decoded), body);
    for (std::size_t size = 0; size < body.size(); ++size)
      EXPECT_TRUE(decode_stream_message({body.data(), size}).has_error()) << size;
    body.emplace_back();
    EXPECT_TRUE(decode_stream_message(body).has_error());
  }
}

TEST(StreamCodec, RejectsImpossibleValues) {
  Bytes huge_count = body_of(open_with({}));
  huge_count[huge_count.size() - 4] = std::byte{0xff};
  Bytes huge_broker_count = body_of(StreamStatus{});
  huge_broker_count[huge_broker_count.size() - 4] = std::byte{0xff};
  const std::vector<std::pair<const char*, Bytes>> cases{
      {"unknown type", {static_cast<std::byte>(std::variant_size_v<StreamMessage>)}},
      {"more brokers than bytes", huge_broker_count},
      {"negative leader", body_of(StreamNewEpoch{kSession, 12, -2})},
      {"unknown class", {std::byte{12}, std::byte{3}}},
      {"more epochs than bytes", huge_count},
      {"no epoch", body_of(open_with({}))},
      {"another last epoch", body_of(open_with({epoch(4, 16)}))},
      {"falling epochs", body_of(open_with({epoch(6, 16), epoch(5, 20)}))},
      {"falling offsets", body_of(open_with({epoch(4, 20), epoch(5, 16)}))},
      {"epoch beyond the end", body_of(open_with({epoch(5, 301)}))},
      {"batch without offsets", body_of(StreamAppend{kSession, {Offset{4}, Offset{4}}})},
      {"negative offset", body_of(StreamReset{kSession, epoch(1, -1)})},
      {"negative epoch", body_of(StreamReset{kSession, epoch(-1, 1)})},
      {"huge offset", body_of(StreamAdvance{kSession, epoch(1, INT64_MAX)})},
      {"negative partition", body_of(StreamReopen{{{{}, -1}}})}};
  for (const auto& [name, body] : cases) EXPECT_TRUE(decode_stream_message(body).has_error()) << name;
}

}  // namespace braid::broker::stream_codec_test
