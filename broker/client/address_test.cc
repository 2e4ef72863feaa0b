#include "broker/client/address.h"

#include <gtest/gtest.h>

namespace braid::client::address_test {

TEST(Address, ParsesNamesAndBothIpVersions) {
  for (const char* text : {"localhost:1", "127.0.0.1:9092", "[::1]:65535"}) {
    const Outcome<Address> address = parse_address(text);
    ASSERT_TRUE(address.has_value()) << text;
    EXPECT_EQ(address->text(), text);
  }
}

TEST(Address, RejectsMalformedText) {
  for (const char* text :
       {"", "host", "host:", ":1", "[]:1", "::1", "host:0", "host:65536", "host:-1", "host:1x", "SSL://host:1"})
    EXPECT_TRUE(parse_address(text).has_error()) << text;
}

}  // namespace braid::client::address_test
