#include "broker/client/address.h"

#include <gtest/gtest.h>
#include <poll.h>

#include <boost/asio/io_context.hpp>

#include "broker/runtime/spawn.h"
#include "broker/transport/address_race.h"

namespace braid::client::address_test {

TEST(Address, ParsesNamesAndBothIpVersions) {
  for (const char* text : {"localhost:1", "127.0.0.1:9092", "[::1]:65535"}) {
    const Outcome<Address> address = parse_address(text);
    ASSERT_TRUE(address.has_value()) << text;
    EXPECT_EQ(address->text(), text);
  }
}

TEST(Address, AcceptsWhatKafkasClientsAccept) {
  const auto addresses = parse_addresses(
      " PLAINTEXT://a:1 ,\tSASL_SSL://[::1]:2,,my-listener.1://10.0.0.1:3, ://d:4,fe80::1%lo:5,ssl://::1:6,");
  ASSERT_TRUE(addresses.has_value()) << addresses.error().message;
  std::string texts;
  for (const Address& address : *addresses) texts += address.text() + " ";
  EXPECT_EQ(texts, "a:1 [::1]:2 10.0.0.1:3 d:4 [fe80::1%lo]:5 [::1]:6 ");
}

TEST(Address, RejectsMalformedText) {
  for (const char* text :
       {"", ",", "host", "host:", ":1", "[]:1", "::1", "host:0", "host:65536", "host:-1", "host:1x", "SSL://:1",
        "SSL://host", "SSL:/host:1", "a://b://host:1", "SSL://host:1/", "a:1 b:2", "a:1:2"})
    EXPECT_TRUE(parse_addresses(text).has_error()) << text;
}

boost::asio::awaitable<void> report_race(std::vector<boost::asio::ip::tcp::endpoint> endpoints,
                                         std::chrono::milliseconds timeout, std::string* outcome) {
  const auto won = co_await broker::race_addresses(std::move(endpoints), timeout);
  *outcome = won.has_error() ? won.error().message() : std::to_string(won->remote_endpoint().port());
}

/// Loopback ports that work, refuse connections, or ignore them because the backlog is full.
struct SeveralAddresses : testing::Test {
  using Tcp = boost::asio::ip::tcp;

  SeveralAddresses() {
    refusing.bind(any_port);
    silent.bind(any_port);
    silent.listen(0);
    filler.connect(silent.local_endpoint());
    EXPECT_TRUE(wait_for_events(silent.native_handle(), POLLIN, 60));
  }

  /// Races the ports with the blocking and the asynchronous dialer, and returns the port or the error of each.
  std::pair<std::string, std::string> race(const std::vector<Tcp::acceptor*>& ports,
                                           std::chrono::milliseconds timeout) {
    std::vector<Tcp::endpoint> endpoints;
    std::vector<SocketAddress> targets;
    for (const Tcp::acceptor* const port : ports) {
      endpoints.push_back(port->local_endpoint());
      targets.push_back(resolve({.port = endpoints.back().port()})->front());
    }
    std::pair<std::string, std::string> outcomes;
    Outcome<Descriptor> socket =
        connect_to_any(targets, "name", Deadline(std::chrono::duration<double>(timeout).count()));
    outcomes.first = socket.has_error()
                         ? socket.error().message
                         : std::to_string(Tcp::socket(loop, Tcp::v4(), socket->release()).remote_endpoint().port());
    broker::spawn(loop, report_race(endpoints, timeout, &outcomes.second));
    loop.restart();
    loop.run();
    return outcomes;
  }

  boost::asio::io_context loop;
  const Tcp::endpoint any_port{boost::asio::ip::address_v4::loopback(), 0};
  Tcp::acceptor working{loop, any_port};
  Tcp::acceptor refusing{loop, Tcp::v4()};
  Tcp::acceptor silent{loop, Tcp::v4()};
  Tcp::socket filler{loop};
};

TEST_F(SeveralAddresses, TheWorkingOneIsFoundInAnyPlace) {
  const std::string port = std::to_string(working.local_endpoint().port());
  const std::vector<Tcp::acceptor*> orders[] = {
      {&working, &silent}, {&refusing, &working}, {&silent, &refusing, &working, &silent}};
  for (const auto& order : orders) EXPECT_EQ(race(order, std::chrono::seconds(30)), std::pair(port, port));
}

TEST_F(SeveralAddresses, WithoutAWorkingOneTheCauseIsNamed) {
  const auto refused = race({&refusing, &refusing}, std::chrono::seconds(30));
  EXPECT_EQ(refused.first, "cannot connect to name: Connection refused");
  EXPECT_EQ(refused.second, "Connection refused");
  const auto ignored = race({&silent, &refusing, &silent}, std::chrono::milliseconds(50));
  EXPECT_EQ(ignored.first, "timed out after 0.05 s waiting for a connection to name");
  EXPECT_EQ(ignored.second, "Connection timed out");
}

TEST(NextAddressDelay, LeavesEveryAddressItsShareOfAShortDeadline) {
  EXPECT_EQ(broker::next_address_delay(std::chrono::seconds(10), 1).count(), 0.25);
  EXPECT_EQ(broker::next_address_delay(std::chrono::seconds(1), 7).count(), 0.125);
}

}  // namespace braid::client::address_test
