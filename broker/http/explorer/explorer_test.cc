#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/http/explorer/host_check.h"
#include "broker/http/explorer/query.h"
#include "broker/http/explorer/serialization.h"

namespace braid::broker::explorer_test {

TEST(ExplorerHost, OnlyAddressesLocalhostAndListedNamesAreAllowed) {
  const std::vector<std::string> names{"broker.test"};
  for (const char* host : {"localhost", "LOCALHOST:9404", "127.0.0.1:80", "[::1]", "[::1]:9404", "Broker.test:1"})
    EXPECT_TRUE(is_allowed_host(host, names)) << host;
  for (const char* host :
       {"", ":80", "[]", "other.test", "127.0.0.1.test", "localhost.test:80", "a.broker.test", "localhost:x"})
    EXPECT_FALSE(is_allowed_host(host, names)) << host;
}

TEST(ExplorerQuery, DecodesFormEncodingToAnyBytes) {
  UrlQuery query("key=a+%2b%00%FF=&&empty&n=7");
  EXPECT_EQ(query.text("key"), std::string("a +\0\xFF=", 6));
  EXPECT_EQ(query.text("empty"), "");
  EXPECT_EQ(query.text("absent"), std::nullopt);
  EXPECT_EQ(query.integer("n"), 7);
  EXPECT_EQ(query.problem(), std::nullopt);
}

TEST(ExplorerQuery, NamesTheFirstProblem) {
  const std::vector<std::pair<const char*, const char*>> cases{
      {"", "n is required"},         {"n=1&m=1", "unknown parameter m"},
      {"n=1&n=1", "more than once"}, {"n=%", "percent"},
      {"n=%3", "percent"},           {"n=%3g", "percent"},
      {"n=", "from 1 to 9"},         {"n=0", "from 1 to 9"},
      {"n=10", "from 1 to 9"},       {"n=1x", "from 1 to 9"}};
  for (const auto& [encoded, expected] : cases) {
    UrlQuery query(encoded);
    query.require("n");
    query.integer("n", 1, 9);
    EXPECT_NE(query.problem().value_or("").find(expected), std::string::npos) << encoded;
  }
}

TEST(ExplorerJson, TruncationKeepsWholeCharacters) {
  const json::value shown = bytes_json(protocol::as_bytes("a\u20AC"), 3);
  EXPECT_EQ(shown, json::value({{"encoding", "utf8"}, {"data", "a"}, {"size_bytes", 4}, {"truncated", true}}));
  EXPECT_EQ(bytes_json(protocol::as_bytes("a\u20AC"), 4).at("truncated"), false);
}

TEST(ExplorerJson, InvalidUtf8InANameIsReplaced) {
  EXPECT_EQ(error_response(HttpStatus::kNotFound, "a\xE2").body, "{\"error\":\"a\uFFFD\"}\n");
}

}  // namespace braid::broker::explorer_test
