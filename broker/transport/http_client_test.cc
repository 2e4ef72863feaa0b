#include "broker/transport/http_client.h"

#include <gtest/gtest.h>

namespace braid::broker::http_client_test {

std::string resolved(std::string_view reference) {
  const auto url = resolve_http_url(*parse_http_url("https://idp.test:8443/realm/keys?a=/b#c"), reference);
  if (!url) return "invalid";
  return (url->secure ? "tls " : "tcp ") + url->address.host + " " + std::to_string(url->address.port) + " " +
         url->target;
}

TEST(HttpUrl, ALocationIsResolvedAgainstTheRequest) {
  EXPECT_EQ(resolved("HTTP://other.test"), "tcp other.test 80 /");
  EXPECT_EQ(resolved("https://[::1]?q#fragment"), "tls ::1 443 /?q");
  EXPECT_EQ(resolved("//other.test/x"), "tls other.test 443 /x");
  EXPECT_EQ(resolved("/x?next=http://y"), "tls idp.test 8443 /x?next=http://y");
  EXPECT_EQ(resolved("certs"), "tls idp.test 8443 /realm/certs");
  EXPECT_EQ(resolved("?v=2"), "tls idp.test 8443 /realm/keys?v=2");
}

TEST(HttpUrl, OtherSchemesAndTextThatWouldBreakTheRequestLineAreInvalid) {
  for (const std::string_view reference :
       {"", "file:/keys", "ftp://a/", "https://", "https://u:p@a/", "/a b", "/a\r\nX:y"})
    EXPECT_EQ(resolved(reference), "invalid") << reference;
}

}  // namespace braid::broker::http_client_test
