#include "broker/net/listener.h"

#include <gtest/gtest.h>

namespace braid::broker::listener_test {
namespace {

using boost::asio::ip::make_address;

TEST(ListenOn, BindsEveryAddressOfAHostToOnePort) {
  boost::asio::io_context loop;
  const auto bound = listen_on(loop, {make_address("127.0.0.1"), make_address("127.0.0.2")}, 0, 1);
  ASSERT_TRUE(bound.has_value());
  ASSERT_EQ(bound->size(), 2U);
  EXPECT_EQ(bound->back().local_endpoint().address(), make_address("127.0.0.2"));
  EXPECT_EQ(bound->back().local_endpoint().port(), bound->front().local_endpoint().port());
}

TEST(ListenOn, FailsIfThePortIsTakenOnOneAddress) {
  boost::asio::io_context loop;
  const auto other = listen_on(loop, {make_address("127.0.0.2")}, 0, 1);
  ASSERT_TRUE(other.has_value());
  const auto bound = listen_on(loop, {make_address("127.0.0.1"), make_address("127.0.0.2")},
                               other->front().local_endpoint().port(), 1);
  ASSERT_TRUE(bound.has_error());
  EXPECT_EQ(bound.error(), boost::asio::error::address_in_use);
}

}  // namespace
}  // namespace braid::broker::listener_test
