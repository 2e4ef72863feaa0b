#include "broker/mirror/check/comparison.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/metadata/security_image.h"
#include "broker/mirror/access/access_plan.h"
#include "broker/mirror/limits.h"
#include "broker/testing/mirror_metadata.h"

namespace braid::broker::comparison_test {

using protocol::ErrorCode;
using Texts = std::vector<std::string>;
using Names = std::set<std::string>;

OwnConfigs secured(OwnConfigs settings = {}) {
  settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
  return settings;
}

struct Clusters {
  explicit Clusters(const OwnConfigs& settings = {}) : local(settings) {}

  std::vector<Finding> compare(std::string_view kind = {}) const {
    const MirrorSettings settings{.servers = {},
                                  .topics = *NameFilter::load(local.config(), "mirror.topics"),
                                  .groups = *NameFilter::load(local.config(), "mirror.groups"),
                                  .refresh_interval = {}};
    std::vector<Finding> findings = compare_clusters(source, {*local.image(), settings, report});
    std::erase_if(findings, [kind](const Finding& each) { return !kind.empty() && each.kind != kind; });
    return findings;
  }
  /// Each as "status item", with "!" if it needs action, and with its command.
  Texts found(std::string_view kind) const {
    Texts texts;
    for (const Finding& each : compare(kind))
      texts.push_back(each.status + (each.needs_action ? "! " : " ") + each.item +
                      (each.fix.program.empty() ? "" : " | " + each.fix.program + " " + each.fix.arguments));
    return texts;
  }

  MirrorMetadata local;
  MirrorReport report;
  SourceInventory source;
};

TEST(Comparison, WhatCannotBeReadIsUnknownForEveryKind) {
  Clusters both;
  const Failure down{"connection refused", true};
  both.source = {{down}, {down}, {down}, {{"", down}}, down, down, down, down};
  for (const std::string_view kind : FindingKind::kAll) EXPECT_EQ(both.found(kind), Texts{"unknown! "}) << kind;
  both.source.quotas = Failure{"denied", false, ErrorCode::kClusterAuthorizationFailed};
  EXPECT_EQ(both.compare("quota")[0].message, "On the source, the mirror's user needs DescribeConfigs on the cluster.");
  for (const char* const message : {"It is busy", "It is busy."}) {
    both.source.quotas = Failure{message};
    EXPECT_EQ(both.compare("quota")[0].message, "It cannot be read from the source: It is busy.");
  }
  both.source.topics = {std::vector<InventoryTopic>(), "some are hidden"};
  EXPECT_EQ(both.found("topic"), Texts{"unknown! "});
}

TEST(Comparison, AMissingAuthorizerMattersIfTheOtherClusterHasOne) {
  Clusters open;
  Clusters closed(secured());
  open.source.acls = closed.source.acls = Failure{"none", false, ErrorCode::kSecurityDisabled};
  EXPECT_EQ(open.found("acl"), Texts{"unknown "});
  EXPECT_EQ(closed.found("acl"), Texts{"unknown! "});
  open.source.acls = std::vector<client::AclBinding>();
  EXPECT_EQ(open.found("acl"), Texts{"not_copied! "});
}

TEST(Comparison, EachTopicHasItsStatusAndCommand) {
  Clusters both(OwnConfigs{{"mirror.topics.exclude", "logs,typo"}});
  for (const char* const name : {"orders", "moved", "expired", "deleted"}) both.local.add_mirror(name);
  both.local.add_topic("-taken");
  both.local.promote("moved");
  for (const char* const name : {"-taken", "expired", "logs", "moved", "new", "orders"})
    both.source.topics.listed->push_back({name, 1});
  both.report.topics["expired"] = {.partition_count = 1, .error = {"records_expired", "gone"}};
  both.report.topics["deleted"] = {.partition_count = 1, .error = {"source_deleted", "gone"}};
  both.report.topics["moved"] = {.phase = MirrorPhase::kPromoted, .uncopied_offsets = 3, .source_grows = true};
  EXPECT_EQ(both.found("topic"), (Texts{"not_copied! deleted | braid mirror promote --force -- deleted",
                                        "not_copied! expired | braid topic delete -- expired", "active! moved",
                                        "not_copied! -taken | braid topic delete -- -taken", "excluded logs",
                                        "copied new", "copied orders", "unknown! "}));
}

TEST(Comparison, GroupsOfEveryKindAreActiveUntilTheyAreEmpty) {
  Clusters both(OwnConfigs{{"mirror.groups.exclude", "skipped"}, {"mirror.topics.exclude", "logs"}});
  const Failure denied{"denied", false, ErrorCode::kGroupAuthorizationFailed};
  both.source.groups.listed = std::vector<InventoryGroup>{{{"connect", "classic", "connect", "Stable"}},
                                                          {{"consumer", "consumer", "consumer", "Reconciling"}},
                                                          {{"denied", "classic", "", "Empty"}, denied},
                                                          {{"failed", "share", "share", "Empty"}},
                                                          {{"idle", "streams", "streams", "Empty"}, Names{"orders"}},
                                                          {{"old", "classic", "consumer", ""}},
                                                          {{"partly", "classic", "", "Empty"}, Names{"logs", "orders"}},
                                                          {{"share", "share", "share", "Stable"}},
                                                          {{"skipped", "classic", "", "Empty"}},
                                                          {{"streams", "streams", "streams", "NotReady"}}};
  both.report.groups.add({.id = "failed", .error = {"cannot_create", "no"}});
  EXPECT_EQ(both.found("group"),
            (Texts{"active! connect", "active! consumer", "not_copied! denied", "not_copied! failed", "copied idle",
                   "unknown! old", "excluded partly", "active! share", "excluded skipped", "active! streams"}));
  EXPECT_TRUE(both.compare("group")[0].message.starts_with("The Connect cluster"));
}

TEST(Comparison, AGroupIsNotCalledCopiedOnceOneOfItsTopicsIsPromoted) {
  Clusters both;
  for (const char* const name : {"orders", "moved"}) both.local.add_mirror(name);
  both.local.promote("moved");
  both.source.groups.listed = std::vector<InventoryGroup>{{{"followed", "classic", "", "Empty"}, Names{"orders"}},
                                                          {{"late", "share", "share", "Empty"}, Names{"moved"}}};
  EXPECT_EQ(both.found("group"), (Texts{"copied followed", "unknown late"}));
}

TEST(Comparison, TransactionalIdsAreCopiedUnlessTheyAreOpenOrInUseHere) {
  Clusters both;
  both.source.transactions.listed = std::vector<InventoryTransaction>{{"ended"}, {"open", true}, {"taken"}};
  both.report.notices.add("transactional_id_in_use", "taken", "a producer has it");
  EXPECT_EQ(both.found("transactional_id"), (Texts{"not_copied! taken", "copied ended", "active! open"}));
}

TEST(Comparison, GroupConfigurationIsCopiedUnlessItIsRefusedOrSetHere) {
  Clusters both;
  both.local.apply(record_of_config(ConfigResource::kGroup, "own", "share.auto.offset.reset", "latest"));
  const OwnConfigs earliest{{"share.auto.offset.reset", "earliest"}};
  both.source.group_configs = {{"new", earliest}, {"own", earliest}, {"refused", OwnConfigs{{"vendor.key", "1"}}}};
  EXPECT_EQ(both.found("group_config"),
            (Texts{"copied new", "not_copied! own | braid config set --group own share.auto.offset.reset=earliest",
                   "not_copied! refused"}));
}

TEST(Comparison, ConfigurationIsComparedByItsEffect) {
  Clusters both(secured({{"log.retention.minutes", "60"}, {"allow.everyone.if.no.acl.found", "true"}}));
  both.local.add_mirror("orders");
  both.source.topics.listed->push_back({"orders", 3, client::TopicConfigs{{"vendor.key", {"1", true}}}});
  both.source.topics.listed->push_back({"plain", 1, client::TopicConfigs{{"retention.ms", {"5", true}}}});
  both.source.broker_configs = client::TopicConfigs{{"log.retention.hours", {"1"}},
                                                    {"log.cleanup.policy", {"compact,delete"}},
                                                    {"min.insync.replicas", {"2"}},
                                                    {"num.io.threads", {"64"}},
                                                    {"transaction.max.timeout.ms", {"3600000"}},
                                                    {"offsets.retention.minutes", {"1", false, true}}};
  EXPECT_EQ(both.found("topic_config"), (Texts{"not_copied! orders", "not_copied orders", "copied plain"}));
  EXPECT_EQ(both.found("broker_config"),
            (Texts{"not_copied! transaction.max.timeout.ms",
                   "not_copied! log.cleanup.policy | braid config set --cluster log.cleanup.policy=compact,delete",
                   "not_copied min.insync.replicas", "copied log.retention.ms",
                   "not_copied! allow.everyone.if.no.acl.found"}));
}

TEST(Comparison, AclsGetCommandsUnlessTheMirrorCopiesThem) {
  Clusters manual(secured());
  Clusters copying(secured({{"mirror.acls.enable", "true"}}));
  const std::vector<client::AclBinding> acls{prefixed(allow("o'neil", AclOperation::kRead, topic_resource("a b"))),
                                             allow("ann", AclOperation::kRead, group_resource(" padded")),
                                             deny("bob", AclOperation::kAlter, kClusterResource)};
  manual.source.acls = copying.source.acls = acls;
  copying.local.apply(record_of_acl(acl_of(allow("operator", AclOperation::kAlter, kClusterResource))));
  const std::string of_cluster =
      "not_copied! Deny User:bob from * to Alter Cluster kafka-cluster | braid acl create --principal User:bob "
      "--deny --operation Alter --cluster";
  EXPECT_EQ(manual.found("acl"),
            (Texts{of_cluster,
                   ("not_copied! Allow User:o'neil from * to Read Topic prefix a b | braid acl create --principal "
                    "'User:o'\\''neil' --operation Read --topic-prefix 'a b'"),
                   ("not_copied! Allow User:ann from * to Read Group  padded | braid acl create --principal User:ann "
                    "--operation Read --group ' padded'")}));
  EXPECT_EQ(copying.found("acl"), (Texts{of_cluster, "copied Allow User:o'neil from * to Read Topic prefix a b",
                                         "copied Allow User:ann from * to Read Group  padded",
                                         "local Allow User:operator from * to Alter Cluster kafka-cluster"}));
}

TEST(Comparison, QuotasAndUsersGetCommands) {
  Clusters both;
  both.source.quotas = std::vector<client::ClientQuota>{
      {{{"user", std::nullopt}, {"client-id", "$app"}}, "producer_byte_rate", 1048576}};
  both.source.scram_users = std::vector<client::ScramUser>{{"a.b", 2, 8192}, {"known", 1, 4096}};
  const ScramCredential credential{.iterations = 4096};
  both.local.apply(record_of_scram_credential("known", ScramMechanism::kSha256, &credential));
  EXPECT_EQ(both.found("quota"),
            Texts{"not_copied! user=(default) client-id=$app producer_byte_rate=1048576 | braid quota set "
                  "--default-user --client-id '$app' producer_byte_rate=1048576"});
  EXPECT_EQ(both.found("scram_user"),
            (Texts{("not_copied! a.b SCRAM-SHA-512 | braid user set --mechanism SCRAM-SHA-512 --iterations 8192 "
                    "--password-file - -- a.b <<<\"${PASSWORD_a_2Eb:?}\""),
                   "copied known SCRAM-SHA-256"}));
}

TEST(Comparison, ShellWordsStayText) {
  EXPECT_EQ(shell_word(""), "''");
  EXPECT_EQ(shell_word("User:*"), "'User:*'");
  EXPECT_EQ(shell_word("$(id)`id`;é"), "'$(id)`id`;é'");
  EXPECT_EQ(shell_word("a\n'1\xff"), R"($'a\012\0471\377')");
  EXPECT_EQ(fix_command("tool", {std::string_view("a\0b", 3), "c"}).program, "");
}

TEST(Comparison, FindingsBeyondTheBoundAreCounted) {
  std::vector<Finding> findings(kMirrorFindingsPerStatusMax + 5, Finding{"group", "active", "name", "", true});
  findings.push_back({"group", "not_copied", "last", "", true});
  bound_findings(findings);
  ASSERT_EQ(findings.size(), kMirrorFindingsPerStatusMax + 2);
  EXPECT_EQ(findings[kMirrorFindingsPerStatusMax].item, "last");
  EXPECT_EQ(findings.back().count, 5);
  EXPECT_TRUE(findings.back().needs_action);
}

}  // namespace braid::broker::comparison_test
