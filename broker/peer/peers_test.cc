// Peers, dial() and Stream on loopback, against a server that returns each request's body.
#include "broker/peer/peers.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "broker/peer/limits.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/authentication.h"
#include "broker/transport/request_frame.h"

namespace braid::broker::peers_test {
namespace {

namespace asio = boost::asio;
using protocol::Bytes;
using protocol::Result;
using namespace std::chrono_literals;

constexpr auto kKey = protocol::ApiKey::kMetadata;

asio::awaitable<void> echo(Stream stream) {
  Bytes header = frame_request(static_cast<std::int16_t>(kKey), 0, {});
  while (true) {
    Result<void> done = co_await stream.read_exactly(header, Stream::kNoTimeout);
    if (done.has_error()) co_return;
    Bytes body(protocol::Reader(header).u32() + 4 - header.size());
    done = co_await stream.read_exactly(body, Stream::kNoTimeout);
    protocol::Writer(header).u32(static_cast<std::uint32_t>(body.size() + 4));
    const std::array<protocol::ByteView, 3> pieces{std::span(header).first(4), std::span(header).subspan(8, 4), body};
    done = co_await stream.write_all(pieces, Stream::kNoTimeout);
    if (body.empty()) co_return;
  }
}

struct PeersTest : testing::Test {
  void serve() {
    acceptor.async_accept([this](const boost::system::error_code& error, asio::ip::tcp::socket socket) {
      if (error) return;
      ++accepted;
      asio::co_spawn(loop, echo(Stream(std::move(socket))), asio::detached);
      serve();
    });
  }

  /// Sends `count` requests at once, and returns the last error.
  boost::system::error_code call(std::size_t count, std::size_t size, std::chrono::milliseconds timeout = 60s) {
    boost::system::error_code last;
    std::size_t finished = 0;
    for (std::size_t i = 0; i < count; ++i) {
      const Bytes body(size, static_cast<std::byte>(i));
      asio::co_spawn(loop, peers.exchange(address, kKey, 0, body, timeout),
                     [&, body](const std::exception_ptr&, const Result<Bytes>& response) {
                       ++finished;
                       if (response.has_error()) last = response.error();
                       EXPECT_TRUE(response.has_error() || *response == body);
                     });
    }
    loop.restart();
    while (finished < count) loop.run_one();
    return last;
  }

  SystemClock clock;
  Authentication authentication{clock};
  asio::io_context loop;
  asio::ip::tcp::acceptor acceptor{loop, {asio::ip::address_v4::loopback(), 0}};
  HostPort address{"localhost", acceptor.local_endpoint().port()};
  Peers peers{loop, authentication, clock};
  std::size_t accepted = 0;
};

TEST_F(PeersTest, ConcurrentRequestsShareABoundedPool) {
  serve();
  EXPECT_FALSE(call(3 * kPeerRequestsMax, 10));
  EXPECT_FALSE(call(1, 8 << 20));
  EXPECT_EQ(accepted, kPeerRequestsMax);
}

TEST_F(PeersTest, AConnectionThatThePeerClosedIsReplaced) {
  serve();
  EXPECT_FALSE(call(1, 0));
  EXPECT_FALSE(call(1, 1));
  EXPECT_EQ(accepted, 2U);
}

TEST_F(PeersTest, TimeoutsReleaseTheirSlots) {
  address.host = "127.0.0.1";
  EXPECT_EQ(call(kPeerRequestsMax + 2, 1, 50ms), asio::error::timed_out);
  acceptor.close();
  EXPECT_EQ(call(1, 1), asio::error::connection_refused);
}

}  // namespace
}  // namespace braid::broker::peers_test
