// Two streams over loopback. One thread turns the lane and the sockets' loop by hand.
#include "broker/replication/service/message_stream.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <memory>
#include <vector>

#include "broker/replication/service/limits.h"
#include "protocol/base/errc.h"
#include "storage/testing/test_batch.h"

namespace braid::broker::message_stream_test {
namespace {

namespace asio = boost::asio;

struct Arrival {
  std::int64_t base = 0;
  bool crc_verified = false;
  bool operator==(const Arrival&) const = default;
};

asio::awaitable<void> collect(std::shared_ptr<MessageStream> stream, std::vector<Arrival>* arrivals,
                              boost::system::error_code* error) {
  while (!*error) {
    const protocol::Result<void> read = co_await stream->read(Stream::kNoTimeout);
    *error = read.error();
    while (const StreamMessage* const message = stream->next())
      if (const auto* const append = std::get_if<StreamAppend>(message))
        arrivals->push_back({append->batch.base.value, append->batch.crc_verified});
  }
}

class MessageStreams : public testing::Test {
 protected:
  MessageStreams() {
    asio::ip::tcp::acceptor acceptor(lane_, {asio::ip::address_v4::loopback(), 0});
    asio::ip::tcp::socket dialed(lane_);
    dialed.open(asio::ip::tcp::v4());
    dialed.set_option(asio::socket_base::send_buffer_size(1 << 17));
    acceptor.set_option(asio::socket_base::receive_buffer_size(1 << 17));
    dialed.connect(acceptor.local_endpoint());
    sender_ = MessageStream::start(Stream(std::move(dialed)), {lane_, sockets_}, Stream::kNoTimeout).value();
    receiver_ = MessageStream::start(Stream(acceptor.accept()), {lane_, sockets_}, Stream::kNoTimeout).value();
  }

  void send(std::int64_t base, const std::shared_ptr<protocol::Bytes>& batch) {
    const storage::BatchLoan loan{batch, std::make_shared<storage::CopyQueue>()};
    sender_->send(StreamAppend{{}, {storage::Offset{base}, storage::Offset{base + 1}, {}, *batch, &loan}});
    sender_->flush();
  }
  void receive() { asio::co_spawn(lane_, collect(receiver_, &arrivals_, &error_), asio::detached); }

  template <class Condition>
  bool run_until(Condition done) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (!done() && std::chrono::steady_clock::now() < deadline) {
      sockets_.run_one_for(std::chrono::milliseconds(1));
      lane_.poll();
    }
    return done();
  }

  std::vector<Arrival> arrivals_;
  boost::system::error_code error_;
  asio::io_context sockets_;
  asio::io_context lane_;
  asio::executor_work_guard<asio::io_context::executor_type> sockets_work_{sockets_.get_executor()};
  asio::executor_work_guard<asio::io_context::executor_type> lane_work_{lane_.get_executor()};
  std::shared_ptr<MessageStream> sender_;
  std::shared_ptr<MessageStream> receiver_;
};

std::shared_ptr<protocol::Bytes> batch_of(std::size_t bytes) {
  return std::make_shared<protocol::Bytes>(storage::make_batch({.count = 1, .body_bytes = bytes}));
}

TEST_F(MessageStreams, TheLaneNeitherCopiesNorWritesNorChecksALentBatch) {
  sender_->send(StreamHeartbeat{});
  const auto intact = batch_of(20'000);
  const auto damaged = batch_of(20'000);
  send(0, intact);
  send(1, damaged);
  send(2, batch_of(10));
  send(3, batch_of(3 << 20));
  receive();
  lane_.poll();
  EXPECT_GT(sender_->unsent_bytes(), std::size_t{3} << 20);
  damaged->back() ^= std::byte{1};  // a copy would not have this
  ASSERT_TRUE(run_until([this] { return arrivals_.size() == 4 && sender_->unsent_bytes() == 0; }));
  EXPECT_EQ(arrivals_, (std::vector<Arrival>{{0, true}, {1, false}, {2, true}, {3, true}}));
}

TEST_F(MessageStreams, ASlowPeerHoldsNoRequestMemoryAndLosesNothing) {
  constexpr std::int64_t kCount = 100;
  constexpr std::size_t kBatchBytes = 50'000;
  sender_->send(StreamHeartbeat{});
  const auto batch = batch_of(kBatchBytes);
  for (std::int64_t base = 0; base < kCount; ++base) send(base, batch);
  ASSERT_TRUE(run_until([&] { return batch.use_count() == 1; }));
  while (sockets_.run_one_for(std::chrono::milliseconds(50)) > 0) lane_.poll();
  EXPECT_GT(sender_->unsent_bytes(), kCount * kBatchBytes - 3 * kStreamReadAheadBytes) << "the receiver stops reading";

  std::ranges::fill(*batch, std::byte{0});
  receive();
  ASSERT_TRUE(run_until([this] { return std::ssize(arrivals_) == kCount; }));
  for (std::int64_t base = 0; base < kCount; ++base)
    EXPECT_EQ(arrivals_[static_cast<std::size_t>(base)], (Arrival{base, true}));
}

TEST_F(MessageStreams, FullBuffersLeaveInOrderWithoutAFlush) {
  sender_->send(StreamHeartbeat{});
  std::vector<Arrival> expected;
  for (std::int64_t base = 0; base < 60; ++base) {
    const auto batch = batch_of(base == 40 ? kStreamFrameReservedBytesMax + 1 : 20'000);
    const storage::BatchLoan loan{batch, std::make_shared<storage::CopyQueue>()};
    const ReplicaBatch sent{
        storage::Offset{base}, storage::Offset{base + 1}, {}, *batch, base % 3 == 0 ? &loan : nullptr};
    sender_->send(StreamAppend{{}, sent});
    expected.push_back({base, true});
  }
  receive();
  ASSERT_TRUE(run_until([this] { return arrivals_.size() > 40; }));
  sender_->flush();
  ASSERT_TRUE(run_until([&] { return arrivals_.size() == expected.size(); }));
  EXPECT_EQ(arrivals_, expected);
}

TEST_F(MessageStreams, TheFirstFrameMustBeAsSmallAsAHello) {
  send(0, batch_of(20'000));
  receive();
  ASSERT_TRUE(run_until([this] { return error_.failed(); }));
  EXPECT_EQ(error_, make_error_code(protocol::Errc::too_large));
}

TEST_F(MessageStreams, WhatWasFlushedArrivesBeforeTheEnd) {
  send(0, batch_of(10));
  sender_->close();
  receive();
  ASSERT_TRUE(run_until([this] { return error_.failed(); }));
  EXPECT_EQ(error_, asio::error::eof);
  EXPECT_EQ(arrivals_.size(), 1U);
}

}  // namespace
}  // namespace braid::broker::message_stream_test
