#include "broker/tiering/store/s3/credential_chain.h"

#include <gtest/gtest.h>

#include <fstream>

#include "broker/testing/scripted_s3.h"
#include "broker/tiering/store/s3/credential_process.h"
#include "storage/testing/env/temporary_directory.h"

namespace braid::broker::credential_chain_test {

using namespace std::chrono_literals;

class AwsCredentialChain : public testing::Test, public ScriptedS3 {
 protected:
  AwsCredentialChain() { variables.clear(); }
  void TearDown() override { EXPECT_TRUE(http->replies.empty()); }

  std::string file(const std::string& name, const std::string& content) const {
    std::string path = directory.path() + "/" + name;
    std::ofstream(path) << content;
    return path;
  }

  /// The access key id that the chain finds, or its failure.
  std::string found() {
    const Outcome<AwsCredentials> credentials = find_aws_credentials(settings()->credentials, *http, 1s, clock);
    return credentials.has_value() ? credentials->access_key_id : credentials.error().message;
  }

  void issue_json(const std::string& id, const std::string& expiry = "2026-01-01T01:00:00Z") {
    http->reply(200, R"({"AccessKeyId":")" + id + R"(","SecretAccessKey":"hush","Token":"session","Expiration":")" +
                         expiry + "\"}");
  }
  void issue_xml(const std::string& id) {
    http->reply(
        200,
        "<AssumeRoleWithWebIdentityResponse xmlns='x'><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>" +
            id +
            "</AccessKeyId><SecretAccessKey>hush</SecretAccessKey><SessionToken>session</SessionToken>"
            "<Expiration>2026-01-01T01:00:00.123456Z</Expiration></Credentials>"
            "</AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>");
  }

  void issue_role(const std::string& id) {
    http->reply(200, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>" + id +
                         "</AccessKeyId><SecretAccessKey>hush</SecretAccessKey></Credentials></AssumeRoleResult></"
                         "AssumeRoleResponse>");
  }
  void configure(const std::string& text) { variables["AWS_CONFIG_FILE"] = file("config", "[default]\n" + text); }

  /// Makes a request, and returns the access key id that signed it.
  std::string signer() {
    http->reply(204);
    const ObjectResult<> removed = store().remove(std::vector<std::string>{"k"});
    if (removed.has_error()) {
      http->replies.pop_back();
      return object_outcome(removed);
    }
    const std::string& header = http->seen.back().headers.at("authorization");
    const std::size_t begin = header.find('=') + 1;
    return header.substr(begin, header.find('/') - begin);
  }

  storage::TemporaryDirectory directory;
};

TEST_F(AwsCredentialChain, EachSourceWinsOverTheLaterOnes) {
  EXPECT_TRUE(found().starts_with("there are no credentials"));
  EXPECT_TRUE(http->seen.empty()) << "the instance metadata service is asked only if it is named";
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/v2/credentials";
  issue_json("container");
  EXPECT_EQ(found(), "container");
  EXPECT_EQ(http->seen.back().line, "GET 127.0.0.1:3/v2/credentials");
  variables["AWS_SHARED_CREDENTIALS_FILE"] =
      file("profiles", "[default]\naws_access_key_id=profile\naws_secret_access_key=s");
  EXPECT_EQ(found(), "profile");
  variables.insert({{"AWS_WEB_IDENTITY_TOKEN_FILE", file("token", "jwt")}, {"AWS_ROLE_ARN", "role"}});
  issue_xml("web");
  EXPECT_EQ(found(), "web");
  variables.insert({{"AWS_ACCESS_KEY_ID", "variable\n"}, {"AWS_SECRET_ACCESS_KEY", "s"}});
  EXPECT_EQ(found(), "variable");
  keys.insert({{"s3.access.key.id", "configured"}, {"s3.secret.access.key", "s"}});
  EXPECT_EQ(found(), "configured");
}

TEST_F(AwsCredentialChain, TheWebIdentityTokenIsReadForEachLookupAndNeverShown) {
  variables = {{"AWS_WEB_IDENTITY_TOKEN_FILE", file("token", "first\n")},
               {"AWS_ROLE_ARN", "arn:aws:iam::1:role/a"},
               {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/not/asked"}};
  issue_xml("web");
  EXPECT_EQ(found(), "web");
  EXPECT_EQ(http->seen.at(0).line, "POST 127.0.0.1:2/");
  EXPECT_EQ(http->seen.at(0).body,
            "Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fa&RoleSessionName=braid"
            "&Version=2011-06-15&WebIdentityToken=first");
  file("token", "second");
  http->reply(
      400,
      "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>bad second</Message></Error></ErrorResponse>");
  EXPECT_EQ(found(), "cannot get credentials from STS: HTTP 400 InvalidIdentityToken: bad [hidden]");
}

TEST_F(AwsCredentialChain, TheContainersTokenGoesOnlyToThisHostOrOverTls) {
  variables = {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:5/v1"},
               {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "older"},
               {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", file("token", "pod\n")}};
  issue_json("pod");
  EXPECT_EQ(found(), "pod");
  EXPECT_EQ(http->seen.at(0).headers.at("Authorization"), "pod");
  file("token", "a\r\nX-Other: b");
  EXPECT_TRUE(found().ends_with("the authorization token contains a control character"));
  variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://other.invalid/v1";
  EXPECT_TRUE(settings().has_error());
}

TEST_F(AwsCredentialChain, TheInstanceMetadataServiceIsAskedWithASessionToken) {
  keys["s3.credentials"] = "environment,instance";
  http->reply(200, "imds-token");
  http->reply(200, "my-role\n");
  issue_json("instance");
  EXPECT_EQ(found(), "instance");
  EXPECT_EQ(http->seen.at(0).line, "PUT 127.0.0.1:4/latest/api/token");
  EXPECT_EQ(http->seen.at(2).line, "GET 127.0.0.1:4/latest/meta-data/iam/security-credentials/my-role");
  EXPECT_EQ(http->seen.at(2).headers.at("X-aws-ec2-metadata-token"), "imds-token");
}

TEST_F(AwsCredentialChain, MalformedCredentialsAreRefusedWithoutBeingShown) {
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/c";
  http->reply(200, R"({"SecretAccessKey":"hush")");
  EXPECT_TRUE(found().ends_with("the response is not a JSON object"));
  http->reply(200, R"({"SecretAccessKey":"hush","AccessKeyId":7})");
  EXPECT_TRUE(found().ends_with("the response has no credentials"));
  issue_json("id", "hush");
  EXPECT_TRUE(found().ends_with("the expiration in the response is malformed"));
  issue_json("id\\r\\nX-Other: b");
  EXPECT_TRUE(found().ends_with("not printable ASCII"));
}

TEST_F(AwsCredentialChain, ProfilesAreReadAsPeopleAndToolsWriteThem) {
  ASSERT_TRUE(std::filesystem::create_directory(directory.path() + "/.aws"));
  variables["HOME"] = directory.path();
  file(".aws/credentials",
       "\xef\xbb\xbf[default]\r\nAWS_ACCESS_KEY_ID = one ; old\r\n# aws_access_key_id = "
       "no\r\naws_secret_access_key=a#b=\r\n"
       "[ half ] # incomplete\naws_access_key_id=x\n");
  file(".aws/config",
       "[default]\naws_access_key_id=loses\n[profile  two]\naws_access_key_id=two\naws_secret_access_key=s\n"
       "[profile role]\nrole_arn=r\n[unprefixed]\naws_access_key_id=x\n");
  EXPECT_EQ(*find_aws_credentials(settings()->credentials, *http, 1s, clock), (AwsCredentials{"one", "a#b="}));
  const S3Fields expected{{"two", "two"},
                          {"half", "the profile 'half' needs both"},
                          {"role", "the profile 'role' uses role_arn"},
                          {"unprefixed", "the profile 'unprefixed' in AWS_PROFILE is not in"}};
  for (const auto& [profile, start] : expected) {
    variables["AWS_PROFILE"] = profile;
    EXPECT_TRUE(found().starts_with(start)) << found();
  }
}

TEST_F(AwsCredentialChain, CredentialsAreRenewedBeforeTheyExpireAndOutliveAFailedRenewal) {
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/c";
  issue_json("first");
  EXPECT_EQ(signer(), "first");
  EXPECT_EQ(http->seen.back().headers.at("x-amz-security-token"), "session");
  clock.elapsed = 54min;
  EXPECT_EQ(signer(), "first");
  clock.elapsed = 56min;
  http->reply(500);
  EXPECT_EQ(signer(), "first");
  EXPECT_EQ(signer(), "first") << "the source is not asked for each request";
  clock.elapsed = 59min;
  issue_json("second", "2026-01-01T02:00:00Z");
  EXPECT_EQ(signer(), "second");
  clock.elapsed = 121min;
  http->reply(500);
  EXPECT_EQ(signer(),
            "unavailable: cannot remove object 'k': cannot get credentials from the container endpoint: HTTP 500");
  clock.elapsed += 1s;
  issue_json("third", "2026-01-01T03:00:00Z");
  EXPECT_EQ(signer(), "third");
}

TEST_F(AwsCredentialChain, AChangedProfileTakesEffectAfterARefusalOrAMinute) {
  const auto rotate = [&](const std::string& id) {
    return file("profiles", "[default]\naws_secret_access_key=hush\naws_access_key_id=" + id);
  };
  variables["AWS_SHARED_CREDENTIALS_FILE"] = rotate("first");
  EXPECT_EQ(signer(), "first");
  rotate("second");
  clock.elapsed = 2s;
  EXPECT_EQ(signer(), "first");
  http->refuse(403, "InvalidAccessKeyId");
  EXPECT_EQ(signer(), "second");
  rotate("third");
  clock.elapsed += 1min;
  EXPECT_EQ(signer(), "third");
}

TEST_F(AwsCredentialChain, AProfileGivesTheRegionAndEndpointUnlessAVariableDoes) {
  keys.erase("s3.endpoint");
  const auto address = [&] { return settings()->region + " " + settings()->server.authority; };
  const std::string profile = "region=eu-west-1\nendpoint_url=http://localhost:5\nsqs =\n  region=no\n";
  configure(profile);
  EXPECT_EQ(address(), "eu-west-1 localhost:5");
  configure(profile +
            "services=own\n[services own]\ns3 =\n  endpoint_url=http://localhost:6\nsqs =\n  endpoint_url=no\n");
  EXPECT_EQ(address(), "eu-west-1 localhost:6");
  variables.insert({{"AWS_REGION", "other"}, {"AWS_ENDPOINT_URL", "http://localhost:7"}});
  EXPECT_EQ(address(), "other localhost:7");
}

TEST_F(AwsCredentialChain, EachRoleIsAssumedWithTheCredentialsOfItsSource) {
  configure(
      "role_arn=outer\nsource_profile=b\nexternal_id=x\nduration_seconds=900\n"
      "[profile b]\nrole_arn=inner\nsource_profile=c\n"
      "[profile c]\nrole_arn=own\nsource_profile=c\naws_access_key_id=base\naws_secret_access_key=s\n");
  issue_role("inner");
  issue_role("outer");
  EXPECT_EQ(found(), "outer");
  EXPECT_NE(http->seen.at(0).headers.at("authorization").find("=base/20260101/us-east-1/sts/"), std::string::npos);
  EXPECT_NE(http->seen.at(1).headers.at("authorization").find("=inner/"), std::string::npos);
  EXPECT_EQ(
      http->seen.at(1).body,
      "Action=AssumeRole&DurationSeconds=900&ExternalId=x&RoleArn=outer&RoleSessionName=braid&Version=2011-06-15");
  configure("role_arn=r\nweb_identity_token_file=" + file("token", "jwt"));
  issue_xml("web");
  EXPECT_EQ(found(), "web");
  configure("role_arn=r\ncredential_source=EcsContainer");
  variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/c";
  issue_json("container");
  http->refuse(403, "AccessDenied", "<Message>hush</Message>");
  EXPECT_EQ(found(), "cannot get credentials from STS: HTTP 403 AccessDenied: [hidden]");
}

TEST_F(AwsCredentialChain, ARoleThatCannotBeAssumedSaysWhy) {
  const S3Fields reasons{{"source_profile=default", "does not end"},
                         {"source_profile=other", "'other' in source_profile is not in"},
                         {"mfa_serial=1", "cannot enter a code"},
                         {"credential_source=Ec2InstanceMetadata", "not listed in remote.storage.s3.credentials"}};
  for (const auto& [property, reason] : reasons) {
    configure("role_arn=r\n" + property);
    EXPECT_NE(found().find(reason), std::string::npos) << found();
  }
}

TEST_F(AwsCredentialChain, AProcessGivesCredentialsAndItsOutputIsNeverShown) {
  const std::string json = R"({"Version":1,"AccessKeyId":"id","SecretAccessKey":"hush","SessionToken":"t"})";
  configure("credential_process = cat \"" + file("a b", json) + "\"");
  EXPECT_EQ(*find_aws_credentials(settings()->credentials, *http, 60s, clock), (AwsCredentials{"id", "hush", "t"}));
  const S3Fields reasons{{"sh -c 'echo hush; exit 3'", "it exited with status 3"},
                         {"echo hush", "the response is not a JSON object"},
                         {R"(echo {\"Version\":2})", "the Version of the response is not 1"},
                         {"yes hush", "its output is too long"},
                         {"echo 'hush", "the command is empty or has an unclosed quote"},
                         {directory.path() + "/missing hush", "cannot start it: No such file or directory"}};
  for (const auto& [command, reason] : reasons)
    EXPECT_EQ(run_credential_process(command, 60s, [] { return false; }).error().message, reason);
  EXPECT_TRUE(run_credential_process("tail -f /dev/null", 0s, [] { return false; }).error().retriable);
  EXPECT_TRUE(run_credential_process("tail -f /dev/null", 1h, [] { return true; }).error().retriable);
}

}  // namespace braid::broker::credential_chain_test
