#include "broker/security/kerberos/renewal_policy.h"

#include <gtest/gtest.h>

#include <chrono>

namespace braid::broker {
namespace renewal_policy_test {
namespace {

using namespace std::chrono_literals;

TEST(RenewalPolicyTest, ATicketIsReplacedWithinTheWindowAndItsJitter) {
  EXPECT_EQ(RenewalPolicy().renewal_delay(10h, 10h, 0), 8h);
  EXPECT_EQ(RenewalPolicy().renewal_delay(10h, 10h, 1), 8h + 30min);
  EXPECT_EQ(RenewalPolicy().renewal_delay(10h, 3h, 0), 1h);
}

TEST(RenewalPolicyTest, NoSettingLetsATicketExpire) {
  EXPECT_EQ(RenewalPolicy().renewal_delay(1min, 1min, 0), 48s);
  EXPECT_EQ(RenewalPolicy().renewal_delay(70s, 70s, 0), 60s);
  EXPECT_EQ((RenewalPolicy{.window_factor = 1, .jitter = 1}.renewal_delay(100s, 100s, 1)), 95s);
}

TEST(RenewalPolicyTest, AnOverdueTicketIsRetriedAtABoundedRate) {
  EXPECT_EQ(RenewalPolicy().renewal_delay(10h, 1h, 0), kKdcRetryLongest);
  EXPECT_EQ(RenewalPolicy().renewal_delay(10h, 6s, 0), 3s);
  EXPECT_EQ(RenewalPolicy().renewal_delay(10h, 1ms, 0), kKdcRetryFirst);
}

}  // namespace
}  // namespace renewal_policy_test
}  // namespace braid::broker
