#include "broker/mirror/access/access_plan.h"

#include <gtest/gtest.h>

#include <random>

#include "broker/metadata/security_image.h"
#include "broker/testing/mirror_metadata.h"

namespace braid::broker::access_plan_test {

using enum AclOperation;
using Acls = std::vector<client::AclBinding>;
using Quotas = std::vector<client::ClientQuota>;
using Texts = std::vector<std::string>;

/// Applies what the mirror would, and returns the ACLs that it leaves different.
Texts follow(MirrorMetadata& local, const Acls& source) {
  while (true) {
    const auto image = local.image();
    Texts left;
    bool has_changed = false;
    for (const AclDifference& each : compare_acls(source, *image)) {
      if (each.obstacle.empty()) local.apply(record_of_difference(each));
      if (!each.obstacle.empty()) left.push_back(acl_text(each.acl));
      has_changed = has_changed || each.obstacle.empty();
    }
    if (!has_changed) return left;
  }
}

Texts follow(MirrorMetadata& local, const Quotas& source) {
  Texts left;
  for (const QuotaDifference& each : compare_quotas(source, *local.image())) {
    if (each.obstacle.empty()) local.apply(record_of_difference(each));
    if (!each.obstacle.empty()) left.push_back(each.entity + " " + each.key);
  }
  return left;
}

bool has(const MirrorMetadata& local, const client::AclBinding& acl) {
  return local.image()->security->acls->contains(acl_of(acl));
}

Texts texts(const Acls& acls) {
  Texts all;
  all.reserve(acls.size());
  for (const client::AclBinding& each : acls) all.push_back(acl_text(acl_of(each)));
  return all;
}

TEST(AccessPlan, OnlyCopiedAclsAreDeletedAlsoAfterARestart) {
  MirrorMetadata local;
  const auto own = allow("operator", kAlter, kClusterResource);
  const auto shared = allow("shop", kWrite, topic_resource("orders"));
  const auto copied = allow("billing", kRead, topic_resource("orders"));
  for (const auto& each : {own, shared}) local.apply(record_of_acl(acl_of(each)));
  EXPECT_EQ(follow(local, Acls{shared, copied, copied}), Texts());
  EXPECT_TRUE(has(local, copied));
  local.restart();
  EXPECT_EQ(follow(local, Acls()), Texts());
  EXPECT_TRUE(has(local, own) && has(local, shared));
  EXPECT_FALSE(has(local, copied));
}

TEST(AccessPlan, AnAclThatWasRevokedHereIsNotGrantedAgain) {
  MirrorMetadata local;
  const Acls source{allow("billing", kRead, topic_resource("orders"))};
  follow(local, source);
  local.apply(record_of_acl_removal(acl_of(source[0])));
  local.restart();
  EXPECT_EQ(follow(local, source), texts(source));
  EXPECT_FALSE(has(local, source[0]));
  follow(local, Acls());
  follow(local, source);
  EXPECT_TRUE(has(local, source[0])) << "a new grant on the source is copied";
}

TEST(AccessPlan, ADenyThatIsNotCopiedHoldsBackTheGrantsThatItLimits) {
  MirrorMetadata local;
  auto of_team = deny("", kRead, topic_resource("secret"));
  of_team.principal = "Group:interns";
  const Acls held{deny("operator", kAlter, kClusterResource), of_team,
                  prefixed(allow("ann", kRead, topic_resource("sec"))), allow("*", kAll, kClusterResource)};
  Acls source = held;
  source.push_back(allow("ann", kRead, topic_resource("public")));
  source.push_back(allow("monitor", kDescribe, kClusterResource));
  follow(local, source);
  for (const auto& each : held) EXPECT_FALSE(has(local, each)) << acl_text(acl_of(each));
  EXPECT_EQ(local.image()->security->acls->size(), 2U);
}

TEST(AccessPlan, ADenyStaysWhileItsReplacementCannotBeCopied) {
  MirrorMetadata local;
  const auto grant = allow("*", kRead, topic_resource("orders"));
  const auto limit = deny("bob", kRead, topic_resource("orders"));
  follow(local, Acls{grant, limit});
  auto replacement = limit;
  replacement.operation = 99;
  EXPECT_EQ(follow(local, Acls{grant, replacement}).size(), 2U);
  EXPECT_TRUE(has(local, limit));
}

TEST(AccessPlan, OpenAccessIsNeitherClosedForTheClusterNorRestoredByADeletion) {
  MirrorMetadata local(OwnConfigs{{"allow.everyone.if.no.acl.found", "true"}});
  const auto admin = allow("admin", kAll, kClusterResource);
  const auto first = allow("ann", kRead, topic_resource("orders"));
  const auto second = allow("bob", kRead, topic_resource("orders"));
  EXPECT_EQ(follow(local, Acls{admin, first}), texts({admin}));
  EXPECT_EQ(follow(local, Acls{second}), Texts());
  EXPECT_EQ(follow(local, Acls()), texts({second}));
  local.apply(record_of_acl(acl_of(allow("operator", kAlter, kClusterResource))));
  EXPECT_EQ(follow(local, Acls{admin, second}), Texts());
}

TEST(AccessPlan, TopicsThatAreNoMirrorsGetNoAcls) {
  MirrorMetadata local;
  local.add_topic("payroll");
  local.add_topic("__consumer_offsets");
  const Acls held{allow("ann", kRead, topic_resource("*")), allow("ann", kRead, topic_resource("payroll")),
                  prefixed(allow("ann", kRead, topic_resource("pay")))};
  EXPECT_EQ(follow(local, held), texts(held));
  EXPECT_EQ(follow(local, Acls{allow("ann", kRead, topic_resource("pay")),
                               prefixed(allow("ann", kRead, topic_resource("_")))}),
            Texts());
}

TEST(AccessPlan, FencingMovedClientsOffTheSourceDoesNotReachThem) {
  MirrorMetadata local;
  local.add_mirror("moved");
  local.add_mirror("waiting");
  const auto on_moved = allow("shop", kWrite, topic_resource("moved"));
  const auto on_group = allow("shop", kRead, group_resource("shop"));
  const auto on_waiting = allow("old", kRead, topic_resource("waiting"));
  follow(local, Acls{on_moved, on_group, on_waiting});
  local.promote("moved");
  const Acls fences{deny("shop", kWrite, topic_resource("*")), deny("shop", kRead, group_resource("*"))};
  const Acls later{allow("new", kRead, topic_resource("waiting")), allow("new", kRead, group_resource("new"))};
  follow(local, Acls{fences[0], fences[1], later[0], later[1]});
  EXPECT_TRUE(has(local, on_moved) && has(local, on_group) && has(local, later[0]) && has(local, later[1]));
  EXPECT_FALSE(has(local, fences[0]) || has(local, fences[1]) || has(local, on_waiting));
  local.promote("waiting");
  follow(local, Acls{on_waiting});
  EXPECT_EQ(local.image()->security->acls->size(), 4U);
  EXPECT_FALSE(has(local, on_waiting));
}

// Each commit applies a prefix of the differences. No prefix may grant what both the old and the new ACLs deny.
TEST(AccessPlan, NoStepOfAChangeGrantsMoreThanItsEnds) {
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    const auto some = [&random] {
      Acls acls;
      for (const char* const user : {"*", "ann", "bob"})
        for (const char* const name : {"*", "a", "b"})
          if (const auto roll = random() % 4; roll < 2)
            acls.push_back((roll == 0 ? allow : deny)(user, kRead, topic_resource(name)));
      return acls;
    };
    const auto granted = [](const MirrorMetadata& local) {
      unsigned bits = 0;
      for (const char* const user : {"User:ann", "User:bob"})
        for (const char* const name : {"a", "b"})
          bits =
              bits * 2 +
              (local.image()->security->acls->evaluate(user, "::1", topic_resource(name)).value_or(0) != 0 ? 1U : 0U);
      return bits;
    };
    MirrorMetadata local;
    follow(local, some());
    const unsigned before = granted(local);
    const Acls after = some();
    const auto image = local.image();
    unsigned between = 0;
    for (const AclDifference& each : compare_acls(after, *image)) {
      local.apply(record_of_difference(each));
      between |= granted(local);
    }
    EXPECT_EQ(between & ~(before | granted(local)), 0U) << "seed " << seed;
    EXPECT_EQ(local.image()->security->acls->size(), after.size()) << "seed " << seed;
  }
}

TEST(AccessPlan, QuotasFollowTheSourceUnlessTheyWereSetHere) {
  MirrorMetadata local;
  local.add_mirror("orders");
  const auto rate = [](const char* user, double limit) {
    return client::ClientQuota{{{"user", user}}, "producer_byte_rate", limit};
  };
  const auto limit = [&local](const char* user) {
    return local.image()->security->quotas->limit({user}, QuotaKind::kProduce);
  };
  local.apply(record_of_quota({"own"}, QuotaKind::kProduce, 5));
  EXPECT_EQ(
      follow(local, Quotas{rate("own", 1), rate("raised", 1), rate("gone", 1), rate("changed", 1), rate("lifted", 1)}),
      Texts{"user=own producer_byte_rate"});
  local.apply(record_of_quota({"changed"}, QuotaKind::kProduce, 7));
  local.apply(record_of_quota({"lifted"}, QuotaKind::kProduce, std::nullopt));
  local.restart();
  follow(local, Quotas{rate("raised", 2), rate("changed", 2), rate("lifted", 2)});
  EXPECT_EQ((std::vector{limit("own"), limit("raised"), limit("gone"), limit("changed"), limit("lifted")}),
            (std::vector<std::optional<double>>{5, 2, std::nullopt, 7, std::nullopt}));
  local.promote("orders");
  follow(local, Quotas{rate("late", 1)});
  EXPECT_EQ(limit("raised"), 2);
  EXPECT_EQ(limit("late"), std::nullopt);
}

TEST(AccessPlan, EachQuotaThatBraidCannotHoldIsNamed) {
  MirrorMetadata local;
  const Quotas source{{{{"ip", "0:0:0:0:0:0:0:1"}}, "connection_creation_rate", 9},
                      {{{"ip", "::1"}}, "connection_creation_rate", 8},
                      {{{"user", std::nullopt}, {"client-id", "app"}}, "request_percentage", 0.5},
                      {{{"ip", "db.example.com"}}, "connection_creation_rate", 1},
                      {{{"ip", "10.0.0.1"}}, "connection_creation_rate", 0},
                      {{{"tenant", "a"}}, "producer_byte_rate", 1},
                      {{{"user", "a"}}, "other_rate", 1}};
  const Texts named{"ip=db.example.com connection_creation_rate", "ip=10.0.0.1 connection_creation_rate",
                    "tenant=a producer_byte_rate", "user=a other_rate"};
  EXPECT_EQ(follow(local, source), named);
  EXPECT_EQ(compare_quotas(source, *local.image()).size(), named.size());
  EXPECT_EQ(local.image()->security->quotas->limit({.ip = "::1"}, QuotaKind::kConnection), 9);
  EXPECT_EQ(local.image()->security->quotas->limit({"", "app"}, QuotaKind::kRequest), 0.5);
}

}  // namespace braid::broker::access_plan_test
