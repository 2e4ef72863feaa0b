#include "broker/tiering/store/s3/s3_store.h"

#include <gtest/gtest.h>

#include <boost/asio/error.hpp>

#include "broker/testing/scripted_s3.h"
#include "broker/transport/transport_errc.h"

namespace braid::broker::s3_store_test {

class S3Store : public testing::Test, public ScriptedS3 {
 protected:
  void TearDown() override { EXPECT_TRUE(http->replies.empty()); }

  void accept_put() { http->reply(200, "", {{"ETag", "\"1\""}}); }
  std::string put(std::string_view content = "hello") {
    return object_outcome(put_object(store(), "a b", protocol::as_bytes(content)));
  }
  std::string get(ObjectRange range) {
    const ObjectResult<ObjectPart> part = store().get("k", range);
    if (part.has_error()) return object_outcome(part);
    return std::string(protocol::as_text(part->bytes)) + " of " + std::to_string(part->object_bytes);
  }
  std::string remove(const std::vector<std::string>& names) { return object_outcome(store().remove(names)); }
};

TEST_F(S3Store, APutCarriesItsChecksumAndTheEncryption) {
  keys["s3.encryption"] = "aws:kms";
  keys["s3.encryption.kms.key.id"] = "alias/braid";
  accept_put();
  ASSERT_EQ(put(), "ok");
  const SeenHttpCall& sent = http->seen.at(0);
  EXPECT_EQ(sent.line, "PUT 127.0.0.1:1/bucket/pre/a%20b");
  EXPECT_EQ(sent.body, "hello");
  EXPECT_EQ(sent.headers.at("content-md5"), "XUFAKrxLKna5cZ2REBfFkg==");
  EXPECT_EQ(sent.headers.at("x-amz-server-side-encryption"), "aws:kms");
  EXPECT_EQ(sent.headers.at("x-amz-server-side-encryption-aws-kms-key-id"), "alias/braid");
  EXPECT_NE(sent.headers.at("authorization").find("SignedHeaders=content-md5;"), std::string::npos);
}

TEST_F(S3Store, TheBucketCanBeInTheHostName) {
  keys["s3.endpoint"] = "http://localhost:1";
  keys["s3.path.style"] = "false";
  accept_put();
  http->reply(200, "<ListBucketResult/>");
  ASSERT_EQ(put(), "ok");
  ASSERT_TRUE(store().list({}).has_value());
  EXPECT_EQ(http->seen.at(0).line, "PUT bucket.localhost:1/pre/a%20b");
  EXPECT_EQ(http->seen.at(1).line, "GET bucket.localhost:1/?list-type=2&prefix=pre%2F");
}

TEST_F(S3Store, TransientErrorsAreRetriedWithTheWholeBodyAfterGrowingPauses) {
  http->refuse(503, "SlowDown");
  http->replies.emplace_back(boost::system::error_code(boost::asio::error::connection_reset));
  http->refuse(200, "InternalError");
  http->reply(502, "<html>Bad Gateway");
  accept_put();
  ASSERT_EQ(put(), "ok");
  EXPECT_EQ(http->seen.at(4).body, "hello");
  ASSERT_EQ(http->pauses.size(), 4U);
  for (std::size_t i = 0; i < 4; ++i) {
    EXPECT_GE(http->pauses[i].count(), 50 << i);
    EXPECT_LE(http->pauses[i].count(), 100 << i);
  }
}

TEST_F(S3Store, ALostRaceIsRetried) {
  http->refuse(409, "ExistingObjectIsDirectory");
  accept_put();
  EXPECT_EQ(put(), "ok");
}

TEST_F(S3Store, RetriesAreBounded) {
  for (int i = 0; i < 5; ++i) http->refuse(503, "SlowDown", "<Message>Reduce your rate.</Message>");
  EXPECT_EQ(put(), "unavailable: cannot write object 'a b': the request failed (HTTP 503 SlowDown: Reduce your rate.)");
}

TEST_F(S3Store, AWrongSettingIsNamedAndNotRetried) {
  const auto expect_named = [&](const std::string& cause, const std::string& advice) {
    const std::string outcome = get({0, 1});
    EXPECT_TRUE(outcome.starts_with(cause + ": cannot read object 'k': " + advice)) << outcome;
  };
  http->refuse(404, "NoSuchBucket");
  expect_named("bucket", "the bucket in remote.storage.url does not exist");
  http->refuse(403, "SignatureDoesNotMatch");
  expect_named("credentials", "the credentials are wrong");
  http->refuse(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>");
  expect_named("region", "set remote.storage.s3.region to 'eu-west-1'");
  http->reply(301, "", {{"X-Amz-Bucket-Region", "eu-north-1"}});
  expect_named("region", "set remote.storage.s3.region to 'eu-north-1'");
  http->refuse(403, "RequestTimeTooSkewed");
  expect_named("clock", "this host's clock differs too much");
  http->reply(400, "<Error><Code>InvalidRequest</Code></Error>", {{"Date", "Thu, 01 Jan 2026 01:00:00 GMT"}});
  expect_named("clock", "this host's clock is 3600 s behind the store's");
  http->reply(404, "404 page not found");
  expect_named("rejected", "the response is not one of S3; check remote.storage.s3.endpoint");
  http->replies.emplace_back(certificate_error(20));
  expect_named("rejected", "127.0.0.1:1: the peer's certificate was rejected");
  EXPECT_TRUE(http->pauses.empty());
}

TEST_F(S3Store, AServerThatAcceptsEverythingIsNotTakenForS3) {
  http->reply(200, "<html>Welcome</html>");
  EXPECT_EQ(put(), "rejected: cannot write object 'a b': the response has no ETag; check remote.storage.s3.endpoint");
}

TEST_F(S3Store, SecretsThatAServerRepeatsAreHidden) {
  variables["AWS_SESSION_TOKEN"] = "the-token";
  http->refuse(403, "InvalidToken", "<Message>the-key-id\nthe-token the-secret</Message><Token>the-token</Token>");
  EXPECT_TRUE(put().ends_with("(HTTP 403 InvalidToken: [hidden]\\x0a[hidden] [hidden])"));
}

TEST_F(S3Store, AKeyThatIsAnOrdinaryWordIsNotRevealedByAGapInTheAdvice) {
  variables["AWS_SECRET_ACCESS_KEY"] = "wrong";
  http->refuse(404, "XAdminUserNotFound");
  EXPECT_TRUE(put().starts_with("credentials: cannot write object 'a b': the credentials are wrong or lack"));
}

TEST_F(S3Store, ASourceThatChangesIsNeverSentWhole) {
  TextObjectSource source("0123456789");
  source.before_pass = [&](int pass) { source.content[0] = static_cast<char>('0' + pass); };
  EXPECT_EQ(object_outcome(store().put("k", source)),
            "source: cannot write object 'k': the content changed while it was read");
  ASSERT_EQ(http->seen.size(), 1U);
  EXPECT_LT(http->seen[0].body.size(), 10U);
}

TEST_F(S3Store, AnotherRangeThanTheRequestedOneIsNeverReturned) {
  http->reply(206, "012", {{"Content-Range", "bytes 0-2/10"}});
  http->reply(206, "23", {{"Content-Range", "bytes 2-3/10"}});
  http->reply(206, "23", {{"Content-Range", "bytes 2-4/10"}});
  http->reply(206, "234");
  http->reply(206, "234", {{"Content-Range", "bytes 2-4/10"}});
  EXPECT_EQ(get({2, 3}), "234 of 10");
  EXPECT_EQ(http->seen.at(0).headers.at("range"), "bytes=2-4");
  http->reply(200, "0123456789");
  EXPECT_EQ(get({2, 3}), "234 of 10");
}

TEST_F(S3Store, ARangeMayComeWithStatus200) {
  http->reply(200, "012", {{"Content-Range", "bytes 0-2/10"}});
  http->reply(200, "234", {{"Content-Range", "bytes 2-4/*"}});
  http->reply(200, "234", {{"Content-Range", "bytes 2-4/10"}});
  EXPECT_EQ(get({2, 3}), "234 of 10");
  http->reply(200, "0123456789", {{"Content-Range", "bytes 0-9/10"}});
  EXPECT_TRUE(store().get("k", {2, 3})->range_ignored);
  http->reply(416, "<html>Range Not Satisfiable");
  http->reply(200, "0", {{"Content-Range", "bytes 0-0/10"}});
  EXPECT_EQ(get({10, 3}), " of 10");
}

TEST_F(S3Store, ALimitOfSizeOrSpaceIsRejectedWithItsRemedy) {
  const auto expect_remedy = [&](const std::string& remedy) {
    while (!http->replies.empty()) {
      const std::string outcome = put();
      EXPECT_TRUE(outcome.starts_with("rejected") && outcome.find(remedy) != std::string::npos) << outcome;
    }
  };
  http->reply(413, "<html>Request Entity Too Large");
  http->refuse(400, "EntityTooLarge");
  expect_remedy("lower the topic's remote.upload.bytes");
  http->reply(507);
  http->refuse(403, "QuotaExceeded");
  http->refuse(400, "XMinioAdminBucketQuotaExceeded");
  http->refuse(403, "AccessDenied", "<Message>Bucket size quota is reached</Message>");
  http->refuse(500, "InternalError", "<Message>no space left on device</Message>");
  expect_remedy("the store is full");
  EXPECT_TRUE(http->pauses.empty());
  http->refuse(429, "TooManyRequests", "<Message>Request quota exceeded</Message>");
  accept_put();
  EXPECT_EQ(put(), "ok");
  for (const unsigned status : {507U, 204U, 204U}) http->reply(status);
  EXPECT_EQ(remove({"a", "b"}), "ok");
}

TEST_F(S3Store, ARedirectIsSignedAgainAndAppliesToOneRequest) {
  http->reply(307, "", {{"Location", "http://localhost:5/pre/a%20b?rk=e%2f"}, {"x-amz-bucket-region", "eu-west-1"}});
  http->refuse(307, "TemporaryRedirect", "<Endpoint>localhost:6</Endpoint>");
  accept_put();
  ASSERT_EQ(put(), "ok");
  EXPECT_EQ(http->seen.at(2).line, "PUT localhost:6/pre/a%20b?rk=e%2F");
  EXPECT_EQ(http->seen.at(2).body, "hello");
  EXPECT_NE(http->seen.at(2).headers.at("authorization").find("/eu-west-1/s3/"), std::string::npos);
  http->reply(307, "", {{"Location", "/blob?z=1&X-Amz-Signature=a"}});
  http->reply(206, "234", {{"Content-Range", "bytes 2-4/10"}});
  EXPECT_EQ(get({2, 3}), "234 of 10");
  EXPECT_EQ(http->seen.at(4).line, "GET 127.0.0.1:1/blob?z=1&X-Amz-Signature=a");
  EXPECT_EQ(http->seen.at(4).headers, (S3Fields{{"range", "bytes=2-4"}}));
}

TEST_F(S3Store, AnUnsafeOrEndlessRedirectIsRejected) {
  keys["s3.endpoint"] = "https://127.0.0.1:1";
  const S3Fields reasons{{"http://127.0.0.1:1/bucket/pre/k", "a redirect from HTTPS to HTTP"},
                         {"/bucket", "the redirect names another object"},
                         {"", "the redirect has no valid location"}};
  for (const auto& [location, reason] : reasons) {
    http->reply(307, "", {{"Location", location}});
    EXPECT_TRUE(remove({"k"}).starts_with("rejected: cannot remove object 'k': " + reason)) << location;
  }
  for (int i = 0; i < 6; ++i) http->reply(307, "", {{"Location", "/bucket/pre/k"}});
  EXPECT_NE(remove({"k"}).find("too many redirects"), std::string::npos);
  http->reply(301, "", {{"x-amz-bucket-region", "us-east-1"}});
  EXPECT_NE(remove({"k"}).find("the region is right"), std::string::npos);
}

TEST_F(S3Store, AnErrorInsideA200IsNotTakenForTheObject) {
  const std::string error = "<Error><Code>InternalError</Code></Error>";
  http->reply(200, error);
  http->reply(206, "234", {{"Content-Range", "bytes 2-4/10"}});
  EXPECT_EQ(get({2, 3}), "234 of 10");
  http->reply(200, error, {{"ETag", "\"1\""}});
  EXPECT_EQ(get({0, 100}), error + " of 41");
}

TEST_F(S3Store, AKeyThatABulkRemovalLeavesIsRetriedOrNamed) {
  const auto leave = [&](const std::string& code) {
    http->reply(200, "<DeleteResult><Error><Key>pre/b&amp;</Key><Code>" + code + "</Code></Error></DeleteResult>");
  };
  leave("InternalError");
  http->refuse(200, "SlowDown");
  http->reply(200, "<DeleteResult><Err");
  leave("NoSuchKey");
  EXPECT_EQ(remove({"a", "b&"}), "ok");
  EXPECT_EQ(http->seen.at(0).line, "POST 127.0.0.1:1/bucket?delete=");
  EXPECT_TRUE(http->seen.at(0).body.ends_with("<Object><Key>pre/b&amp;</Key></Object></Delete>"));
  leave("AccessDenied");
  EXPECT_TRUE(remove({"a", "b&"}).starts_with("credentials: cannot remove object 'b&'"));
}

TEST_F(S3Store, WithoutBulkRemovalKeysAreRemovedOneByOne) {
  http->refuse(501, "NotImplemented");
  http->reply(204);
  http->refuse(404, "NoSuchKey");
  EXPECT_EQ(remove({"a", "b"}), "ok");
  EXPECT_EQ(http->seen.at(2).line, "DELETE 127.0.0.1:1/bucket/pre/b");
}

TEST_F(S3Store, AListingFollowsItsTokenAndOmitsForeignKeys) {
  const auto entry = [](const std::string& key) { return "<Contents><Key>" + key + "</Key><Size>3</Size></Contents>"; };
  const std::string more = "<IsTruncated>true</IsTruncated><NextContinuationToken>a/+=</NextContinuationToken>";
  http->reply(
      200, "<ListBucketResult>" + entry("pre/t/z") + entry("pre/t/") + entry("other") + more + "</ListBucketResult>");
  http->reply(200, "<ListBucketResult>" + more + "</ListBucketResult>");
  http->reply(200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>");
  http->reply(200, "<ListBucketResult>" + entry("pre/t/a") + entry("pre/t/../x") + "</ListBucketResult>");
  EXPECT_EQ(list_objects(store(), {"t/"}, 10)->objects, (std::vector<ListedObject>{{"t/a", 3}, {"t/z", 3}}));
  EXPECT_EQ(http->seen.at(3).line,
            "GET 127.0.0.1:1/bucket?continuation-token=a%2F%2B%3D&list-type=2&prefix=pre%2Ft%2F");
}

// The expected signatures come from botocore 1.29. compat-tests/tiering checks every request against it too.
TEST(S3Signature, EqualsThatOfBotocore) {
  const auto signature = [](const S3Request& request, const std::string& token) {
    const std::string header = sign_s3_request(request, "bucket.localhost:9000", "eu-west-1", {"id", "se/cr+et", token},
                                               SteppedClock().wall_now())
                                   .at("authorization");
    return header.substr(header.rfind('=') + 1);
  };
  EXPECT_EQ(signature({.method = "GET", .path = "/a b+c=d/~*%", .headers = {{"range", "bytes=0-9"}}}, ""),
            "54586e8e5c4f356dd10dd9876d2fd63c52c26c2f7a1f81236c58b83dc8b29391");
  EXPECT_EQ(signature({.method = "GET", .path = "/", .query = {{"prefix", "l/ +"}, {"list-type", "2"}}}, "to/ken="),
            "babf45cdc1c9b8e4d9b774e66a8fbbf70e8d96a47c133fd2c2c44d1c420e4887");
  EXPECT_EQ(signature({.method = "POST", .path = "/", .query = {{"delete", ""}}, .body = "<Delete/>"}, ""),
            "af76f6adeab16bf04e101c5d8e794c5fba2ebb4cb530b8907c2b681913fe72f8");
  EXPECT_EQ(signature({.method = "PUT", .path = "/k", .headers = {{"content-md5", "x=="}}, .streams_body = true}, ""),
            "ab3d1825ee170878c23d5a56592036e18ea125d0d07cee7ff1cf2cbcef129b61");
}

// These only read settings. No store is opened.
TEST(S3SettingsFromConfig, TheAddressDependsOnTheEndpointAndTheBucket) {
  const auto address = [](S3Fields keys, S3Fields variables = {}) {
    const S3Settings settings = *ScriptedS3{std::move(keys), std::move(variables)}.settings();
    return settings.server.authority + settings.bucket_path + "/" + settings.prefix;
  };
  EXPECT_EQ(address({{"url", "s3://b"}}), "b.s3.us-east-1.amazonaws.com/");
  EXPECT_EQ(address({{"url", "s3://a.b/x/y"}}, {{"AWS_REGION", "cn-north-1"}}),
            "s3.cn-north-1.amazonaws.com.cn/a.b/x/y/");
  EXPECT_EQ(address({{"url", "s3://b/"}}, {{"AWS_ENDPOINT_URL", "http://[::1]:9/s3/"}}), "[::1]:9/s3/b/");
  EXPECT_EQ(address({{"url", "s3://b"}, {"s3.endpoint", "https://localhost"}}, {{"AWS_ENDPOINT_URL", "x"}}),
            "localhost/b/");
}

TEST(S3SettingsFromConfig, AWrongValueIsNamed) {
  const std::vector<std::array<std::string, 3>> cases{
      {"url", "s3://", "must be s3://BUCKET"},
      {"url", "s3://localhost:9000/bucket", "a host belongs in remote.storage.s3.endpoint"},
      {"url", "s3://b/a/../c", "the prefix"},
      {"s3.endpoint", "http://localhost/?key=hush", "endpoint: a query"},
      {"s3.endpoint", "localhost:9000", "must be an https:// or http:// URL"},
      {"s3.endpoint", "http://id:hush@localhost", "endpoint: a user name or password"},
      {"s3.region", "eu west", "must be a region"},
      {"s3.path.style", "false", "must be true if the endpoint is an IP address"},
      {"s3.encryption.kms.key.id", "k", "needs remote.storage.s3.encryption=aws:kms"},
      {"s3.secret.access.key", "hush", "set both"},
      {"s3.credentials", "imds", "instance"},
  };
  for (const auto& [key, value, expected] : cases) {
    ScriptedS3 given;
    given.keys[key] = value;
    const Outcome<S3Settings> settings = given.settings();
    ASSERT_TRUE(settings.has_error()) << value;
    EXPECT_NE(settings.error().message.find(expected), std::string::npos) << settings.error().message;
    EXPECT_EQ(settings.error().message.find("hush"), std::string::npos);
  }
}

}  // namespace braid::broker::s3_store_test
