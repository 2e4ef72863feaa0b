#include "broker/security/delegation/token_rules.h"

#include <gtest/gtest.h>

#include <limits>

#include "broker/metadata/security_image.h"
#include "broker/metadata/token_records.h"
#include "broker/security/delegation/key_agreement.h"
#include "broker/security/delegation/limits.h"
#include "broker/security/sasl/limits.h"
#include "protocol/base/hex.h"

namespace braid::broker::token_rules_test {
namespace {

using protocol::ErrorCode;
using protocol::WallTime;

constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();

const DelegationTokenKey& example_key() {
  static const DelegationTokenKey key("Jefe", "cluster");
  return key;
}

/// A token's digest is its id.
class DelegationTokenRules : public testing::Test {
 protected:
  static DelegationToken draft(const std::string& id) {
    return {.id = id,
            .owner = "User:owner",
            .requester = "User:requester",
            .renewers = {"User:renewer"},
            .verifiers = {.key_fingerprint = example_key().fingerprint(), .digest = id}};
  }

  ErrorCode apply(const TokenChange& change) {
    if (change.token) tokens_.put(*change.token);
    for (const std::string& id : change.removed_ids) tokens_.erase(id);
    return change.status.error;
  }
  ErrorCode create(const std::string& id, std::int64_t now_ms, std::int64_t lifetime_ms = -1) {
    return apply(decide_token_creation(tokens_, settings_, draft(id), lifetime_ms, WallTime{now_ms}));
  }
  ErrorCode renew(std::int64_t now_ms, std::int64_t period_ms, std::string_view principal = "User:owner") {
    return apply(decide_token_renewal(tokens_, settings_, {"a", principal, period_ms}, WallTime{now_ms}));
  }
  ErrorCode expire(std::int64_t now_ms, std::int64_t period_ms, std::string_view principal = "User:owner") {
    return apply(decide_token_expiry(tokens_, {"a", principal, period_ms}, WallTime{now_ms}));
  }
  Outcome<TokenLogin> log_in(std::int64_t now_ms, const DelegationTokenKey& key = example_key()) const {
    return find_token_login(tokens_, key, "a", ScramMechanism::kSha256, WallTime{now_ms});
  }
  std::int64_t expiry_ms() const { return tokens_.find("a")->expiry_ms; }

  TokenSettings settings_{.lifetime_ms_max = 700, .renewal_period_ms = 100, .count_max = 2};
  DelegationTokens tokens_;
};

TEST_F(DelegationTokenRules, TheSettingsBoundTheRequestedLifetime) {
  struct Case {
    std::int64_t requested_ms, expiry_ms, max_ms;
  };
  for (const Case& given : {Case{-1, 1100, 1700}, Case{0, 1100, 1700}, Case{50, 1050, 1050}, Case{300, 1100, 1300},
                            Case{kNever, 1100, 1700}}) {
    ASSERT_EQ(create("a", 1000, given.requested_ms), ErrorCode::kNone);
    EXPECT_EQ(tokens_.find("a")->issue_ms, 1000);
    EXPECT_EQ(expiry_ms(), given.expiry_ms) << given.requested_ms;
    EXPECT_EQ(tokens_.find("a")->max_ms, given.max_ms) << given.requested_ms;
  }
}

TEST_F(DelegationTokenRules, TheLargestPeriodsDoNotOverflow) {
  settings_.lifetime_ms_max = settings_.renewal_period_ms = kNever;
  ASSERT_EQ(create("a", 1000), ErrorCode::kNone);
  EXPECT_EQ(renew(1001, kNever), ErrorCode::kNone);
  EXPECT_EQ(expire(1002, kNever), ErrorCode::kNone);
  EXPECT_EQ(expiry_ms(), kNever);
  EXPECT_EQ(log_in(1003)->lifetime, kSecurityDurationMax);
}

TEST_F(DelegationTokenRules, RenewalsEndAtTheMaximumLifetime) {
  ASSERT_EQ(create("a", 1000, 250), ErrorCode::kNone);
  EXPECT_EQ(renew(1010, 20), ErrorCode::kNone);
  EXPECT_EQ(expiry_ms(), 1030);
  EXPECT_EQ(renew(1029, 5000), ErrorCode::kNone);
  EXPECT_EQ(expiry_ms(), 1129);
  EXPECT_EQ(renew(1100, -1), ErrorCode::kNone);
  EXPECT_EQ(renew(1199, 0), ErrorCode::kNone);
  EXPECT_EQ(expiry_ms(), 1250);
  EXPECT_EQ(renew(1250, -1), ErrorCode::kDelegationTokenExpired);
}

TEST_F(DelegationTokenRules, OnlyTheOwnerAndTheRenewersChangeAToken) {
  EXPECT_EQ(renew(1000, -1), ErrorCode::kDelegationTokenNotFound);
  ASSERT_EQ(create("a", 1000), ErrorCode::kNone);
  for (const std::string_view other : {"User:requester", "User:stranger"}) {
    EXPECT_EQ(renew(1001, -1, other), ErrorCode::kDelegationTokenOwnerMismatch);
    EXPECT_EQ(expire(1001, -1, other), ErrorCode::kDelegationTokenOwnerMismatch);
  }
  EXPECT_EQ(renew(1002, -1, "User:renewer"), ErrorCode::kNone);
  EXPECT_EQ(expire(1003, -1, "User:renewer"), ErrorCode::kNone);
  EXPECT_EQ(expire(1004, -1), ErrorCode::kDelegationTokenNotFound);
}

TEST_F(DelegationTokenRules, AnExpiredTokenCanBeRemovedButNotRevived) {
  ASSERT_EQ(create("a", 1000), ErrorCode::kNone);
  EXPECT_EQ(expire(1010, 0), ErrorCode::kNone);
  EXPECT_EQ(expire(1010, 50), ErrorCode::kDelegationTokenExpired);
  EXPECT_EQ(renew(1010, 50), ErrorCode::kDelegationTokenExpired);
  EXPECT_EQ(expire(1010, -1), ErrorCode::kNone);
  EXPECT_EQ(tokens_.size(), 0U);
}

TEST_F(DelegationTokenRules, ALoginNeedsALiveTokenOfTheSameKey) {
  EXPECT_TRUE(log_in(1000).has_error());
  ASSERT_EQ(create("a", 1000), ErrorCode::kNone);
  EXPECT_EQ(log_in(1099)->user, "owner");
  EXPECT_EQ(log_in(1099)->lifetime, std::chrono::milliseconds(1));
  EXPECT_EQ(log_in(1100).error().message, "the delegation token a expired at 1970-01-01T00:00:01.100Z");
  EXPECT_EQ(log_in(1000, DelegationTokenKey("other", "cluster")).error().message,
            "the delegation token a was issued with another delegation.token.secret.key");
}

TEST_F(DelegationTokenRules, OnlyLiveTokensCountAgainstTheLimit) {
  ASSERT_EQ(create("a", 1000, 10), ErrorCode::kNone);
  ASSERT_EQ(create("b", 1000), ErrorCode::kNone);
  EXPECT_EQ(create("c", 1009), ErrorCode::kPolicyViolation);
  EXPECT_EQ(create("c", 1010), ErrorCode::kNone);
  EXPECT_EQ(tokens_.find("a"), nullptr);
  EXPECT_EQ(tokens_.size(), 2U);
}

TEST_F(DelegationTokenRules, TheOwnerMustBeAUserAndTheNamesAreBounded) {
  DelegationToken token = draft("a");
  token.owner = "Group:admin";
  EXPECT_EQ(apply(decide_token_creation(tokens_, settings_, token, -1, {})), ErrorCode::kInvalidPrincipalType);
  token = draft("a");
  token.renewers.assign(kTokenRenewersMax + 1, "User:");
  EXPECT_EQ(apply(decide_token_creation(tokens_, settings_, token, -1, {})), ErrorCode::kPolicyViolation);
  token.renewers.assign(1, std::string(kTokenPrincipalBytesMax, 'x'));
  EXPECT_EQ(apply(decide_token_creation(tokens_, settings_, token, -1, {})), ErrorCode::kPolicyViolation);
  EXPECT_EQ(tokens_.size(), 0U);
}

TEST_F(DelegationTokenRules, OneOwnerCannotTakeAllTokens) {
  settings_.count_max = 200;
  const auto create_all = [&](const std::string& owner) {
    for (std::size_t count = 0;; ++count) {
      DelegationToken token = draft(owner + std::to_string(count));
      token.owner = owner;
      if (apply(decide_token_creation(tokens_, settings_, token, -1, {})) != ErrorCode::kNone) return count;
    }
  };
  EXPECT_EQ(create_all("User:looping"), 180U);
  EXPECT_EQ(create_all("User:second"), 10U);
  EXPECT_EQ(create_all("User:third"), 10U);
  EXPECT_EQ(create_all("User:fourth"), 0U);
}

TEST_F(DelegationTokenRules, ExpiredTokensAreFoundInBoundedBatches) {
  settings_.count_max = 2 * kTokenRemovalsPerCommitMax;
  for (std::size_t i = 0; i <= kTokenRemovalsPerCommitMax; ++i)
    ASSERT_EQ(create(std::to_string(i), 1000), ErrorCode::kNone);
  EXPECT_TRUE(find_expired_tokens(tokens_, WallTime{1099}).empty());
  EXPECT_EQ(find_expired_tokens(tokens_, WallTime{1100}).size(), kTokenRemovalsPerCommitMax);
}

TEST_F(DelegationTokenRules, ASnapshotKeepsEveryFieldAndNoRemovedToken) {
  const auto replay = [](const std::vector<MetadataRecord>& records) {
    auto image = std::make_shared<SecurityImage>();
    for (const MetadataRecord& record : records) {
      protocol::Reader in(record);
      const MetadataType type{in.i16()};
      EXPECT_EQ(in.i16(), 0);
      EXPECT_TRUE(image->replay(type, in).has_value());
    }
    return image;
  };
  ASSERT_EQ(create("a", 1000), ErrorCode::kNone);
  DelegationToken kept = *tokens_.find("a");
  kept.verifiers = example_key().derive_verifiers("a");
  std::vector<MetadataRecord> snapshot;
  replay({record_of_token(kept), record_of_token(draft("b")), record_of_token_removal("b")})->append_records(snapshot);
  const auto restored = replay(snapshot);
  ASSERT_EQ(restored->tokens.size(), 1U);
  EXPECT_TRUE(*restored->tokens.find_by_digest(example_key().digest_of(example_key().hmac_of("a"))) == kept);
}

TEST(DelegationTokenKeys, TheHmacMatchesTheTestVectorOfRfc4231) {
  EXPECT_EQ(protocol::to_hex(example_key().hmac_of("what do ya want for nothing?")),
            "164b7a7bfcf819e2e395fbe73b56e0a387bd64222e831fd610270cd7ea250554"
            "9758bf75c05a994a6d034f65f8f0e6fdcaeab1a34d4a6b4b636e070a38bce737");
}

TEST(DelegationTokenKeys, ABrokerPublishesItsKeyUnlessNobodyHasOne) {
  EXPECT_FALSE(must_publish_token_key({}, 1, kNoTokenKey));
  EXPECT_TRUE(must_publish_token_key({}, 1, "x"));
  EXPECT_TRUE(must_publish_token_key({{2, "x"}}, 1, kNoTokenKey));
  EXPECT_TRUE(must_publish_token_key({{1, "x"}}, 1, "y"));
  EXPECT_FALSE(must_publish_token_key({{1, "x"}, {2, "y"}}, 1, "x"));
}

TEST(DelegationTokenKeys, AConflictNamesTheBrokersOfEachKey) {
  EXPECT_EQ(describe_token_key_conflict({{1, "x"}, {2, "x"}}), std::nullopt);
  EXPECT_EQ(
      describe_token_key_conflict({{1, "x"}, {2, "none"}, {3, "x"}, {4, "y"}}),
      "brokers 1,3 have the key with fingerprint x; broker 2 has no key; broker 4 has the key with fingerprint y");
}

}  // namespace
}  // namespace braid::broker::token_rules_test
