// Peers, dial() and Stream on loopback, against a server that returns each request's body.
#include "broker/peer/peers.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <functional>
#include <memory>
#include <utility>

#include "broker/cluster/model/cluster_image.h"
#include "broker/cluster/model/partition_image.h"
#include "broker/metadata/metadata_change.h"
#include "broker/peer/limits.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/authentication.h"
#include "broker/transport/request_frame.h"
#include "broker/transport/transport_errc.h"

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

struct SkippingClock final : protocol::Clock {
  protocol::Instant now() const override { return system.now() + skipped; }
  protocol::WallTime wall_now() const override { return system.wall_now(); }

  SystemClock system;
  std::chrono::milliseconds skipped = {};
};

MetadataImage::TopicPointer topic_led_by(BrokerId leader) {
  auto partition = std::make_shared<PartitionImage>();
  partition->state.leader = leader;
  auto topic = std::make_shared<TopicImage>();
  topic->partitions.set(0, partition);
  return topic;
}

constexpr BrokerId kSelf = 1;
constexpr BrokerId kCallee = 2;
constexpr BrokerId kOther = 3;

struct PeersTest : testing::Test {
  /// The next calls are old enough to be abandoned when this leader is replaced.
  void replace_during_calls(BrokerId leader) {
    during_calls = [this, leader] {
      auto cluster = std::make_shared<ClusterImage>();
      cluster->brokers[kCallee].endpoints.push_back({peers.listener_name(), address.host, address.port});
      MetadataImage before;
      MetadataImage after;
      after.node_id = kSelf;
      after.cluster = cluster;
      const TopicChange change{topic_led_by(leader), topic_led_by(kNoBroker)};
      clock.skipped += kReplacedLeaderGrace;
      peers.metadata_changed({before, after, {&change, 1}}, "cluster");
    };
  }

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
      asio::co_spawn(loop, peers.exchange(address, kKey, 0, body, timeout, role),
                     [&, body](const std::exception_ptr&, const Result<Bytes>& response) {
                       ++finished;
                       if (response.has_error()) last = response.error();
                       EXPECT_TRUE(response.has_error() || *response == body);
                     });
    }
    loop.restart();
    if (during_calls) {
      loop.poll();
      std::exchange(during_calls, nullptr)();
    }
    while (finished < count) loop.run_one();
    return last;
  }

  SkippingClock clock;
  Authentication authentication{clock};
  asio::io_context loop;
  asio::ip::tcp::acceptor acceptor{loop, {asio::ip::address_v4::loopback(), 0}};
  HostPort address{"localhost", acceptor.local_endpoint().port()};
  Peers peers{loop, authentication, clock};
  std::size_t accepted = 0;
  PeerRole role = PeerRole::kLeader;
  std::function<void()> during_calls;
};

TEST_F(PeersTest, AConnectionIsKeptUntilItHasBeenIdleForLong) {
  serve();
  for (int round = 0; round < 4; ++round) {
    clock.skipped += kPeerConnectionIdleMax / 2;
    EXPECT_FALSE(call(1, 1));
  }
  EXPECT_EQ(accepted, 1U);
  clock.skipped += kPeerConnectionIdleMax;
  EXPECT_FALSE(call(1, 1));
  EXPECT_EQ(accepted, 2U);
}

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

TEST_F(PeersTest, CallsEndWhenTheCalleeOrTheCallerIsReplacedAsALeader) {
  address.host = "127.0.0.1";
  for (const BrokerId replaced : {kCallee, kSelf}) {
    replace_during_calls(replaced);
    EXPECT_EQ(call(kPeerRequestsMax + 2, 1), make_error_code(TransportErrc::leader_replaced)) << replaced;
  }
  clock.skipped += kReplacedLeaderDoubt;
  serve();
  EXPECT_FALSE(call(2 * kPeerRequestsMax, 1));
}

TEST_F(PeersTest, ACallToAReplacedLeaderEndsWhileItIsStillConnecting) {
  address.host = "127.0.0.1";
  acceptor.listen(0);  // once one connection is queued, the kernel ignores further ones
  asio::ip::tcp::socket queued(loop);
  queued.connect(acceptor.local_endpoint());
  replace_during_calls(kCallee);
  EXPECT_EQ(call(1, 1), make_error_code(TransportErrc::leader_replaced));
}

TEST_F(PeersTest, ACallThatEndsWithoutAResponseResetsItsConnection) {
  address.host = "127.0.0.1";
  for (const bool is_replaced : {false, true}) {
    asio::ip::tcp::socket callee(loop);
    acceptor.async_accept(callee, [](const boost::system::error_code& error) { EXPECT_FALSE(error); });
    if (is_replaced) replace_during_calls(kCallee);
    during_calls = [&, replace = during_calls] {
      while (!callee.is_open()) loop.run_one();
      while (loop.poll() > 0) continue;
      if (replace) replace();
    };
    EXPECT_TRUE(call(1, 1, is_replaced ? 60s : 200ms));
    boost::system::error_code end;
    for (std::array<char, 64> bytes{}; !end;) callee.read_some(asio::buffer(bytes), end);
    EXPECT_EQ(end, asio::error::connection_reset) << is_replaced;
  }
}

TEST_F(PeersTest, OtherCallsOutlastAFailover) {
  address.host = "127.0.0.1";
  replace_during_calls(kOther);
  EXPECT_EQ(call(1, 1, 50ms), asio::error::timed_out);
  role = PeerRole::kBroker;
  replace_during_calls(kCallee);
  EXPECT_EQ(call(1, 1, 50ms), asio::error::timed_out);
}

}  // namespace
}  // namespace braid::broker::peers_test
