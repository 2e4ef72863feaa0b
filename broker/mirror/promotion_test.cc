// Drives Promotion against a model of a source and its mirror, on a scripted clock.
#include "broker/mirror/promotion.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <random>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "storage/testing/random_seed.h"

namespace braid::broker::promotion_test {
namespace {

constexpr double kTickSeconds = 0.1;

/// The topic `orders` with two partitions. A tick fetches, and advances the refresh that a request has asked for.
struct Site {
  struct Part {
    std::int64_t source_end = 0;
    std::int64_t end = 0;
    std::int64_t known_source_end = -1;
    std::optional<double> confirmed_at = {};
    double written_at = 0;
    double copied_at = 0;
    bool has_leader = true;
  };

  void write(std::size_t index, std::int64_t count) {
    parts.at(index).source_end += count;
    parts.at(index).written_at = now;
  }
  /// The broker forgets all that is not stored.
  void restart() {
    for (Part& part : parts) {
      part.known_source_end = -1;
      part.confirmed_at.reset();
    }
    refreshing_since = refreshed_at = attempted_at = std::nullopt;
    wants_refresh = false;
  }
  void tick() {
    now += kTickSeconds;
    if (phase == MirrorPhase::kPromoting && completes) phase = MirrorPhase::kPromoted;
    for (Part& part : parts) {
      if (!fetches || !part.has_leader || phase != MirrorPhase::kMirroring) continue;
      if (part.end < part.source_end) part.copied_at = now;
      part.end = std::min(part.source_end, part.end + offsets_per_tick);
      part.known_source_end = part.source_end;
      part.confirmed_at = now;
    }
    if (refreshing_since && now - *refreshing_since >= refresh_seconds) {
      attempted_at = std::exchange(refreshing_since, std::nullopt);
      if (error.empty()) refreshed_at = attempted_at;
    }
    if (!refreshing_since && std::exchange(wants_refresh, false)) refreshing_since = now;
  }
  std::int64_t age_ms(std::optional<double> time) const {
    return time ? static_cast<std::int64_t>(std::ceil((now - *time) * 1000)) : kNeverMs;
  }
  Outcome<MirrorReport> respond(const MirrorRequest& request) {
    const bool promotes = request.action == MirrorRequest::Action::kPromote;
    if (is_down || (promotes && std::exchange(loses_promote_request, false))) return Failure{"no connection", true};
    if (promotes) {
      if (phase == MirrorPhase::kMirroring) {
        on_promote();
        phase = MirrorPhase::kPromoting;
      }
      if (std::exchange(loses_promote_response, false)) return Failure{"no connection", true};
      return MirrorReport();
    }
    wants_refresh = wants_refresh || request.refresh;
    MirrorReport report{error, age_ms(refreshed_at)};
    report.transactions_attempt_age_ms = age_ms(attempted_at);
    report.topic_refresh_age_ms = report.refresh_age_ms;
    if (refresh_advances) report.topic_refresh_progress = static_cast<std::int64_t>(now);
    report.groups = groups;
    report.groups.refresh_age_ms = now < groups_copied_from ? kNeverMs : report.refresh_age_ms;
    if (request.refresh && phase == MirrorPhase::kMirroring) report.notices = notices;
    if (phase != MirrorPhase::kMirroring) report.notices = late_notices;
    MirrorTopicReport& topic = report.topics["orders"] = {phase, false, 2, topic_error};
    for (std::int32_t index = 0; index < 2; ++index)
      if (const Part& part = parts.at(static_cast<std::size_t>(index)); part.has_leader)
        topic.partitions[index] = {0, part.end, part.known_source_end, age_ms(part.confirmed_at), open_transactions};
    // The report takes the path of a real one.
    return decode_mirror_response(encode_mirror_response({.report = report}))->report;
  }

  /// Returns the message of the failure, or "promoted". `script` runs before each tick.
  std::string promote(const Promotion::Options& options, const std::function<void()>& script = [] {}) {
    Promotion promotion(options, now);
    while (now < 1000) {
      const Outcome<bool> done = promotion.advance(respond(promotion.request()), now, now);
      accepted = promotion.accepted();
      if (done.has_error()) return done.error().message;
      if (*done) return "promoted";
      script();
      tick();
    }
    return "it never ends";
  }

  double now = 0;
  std::array<Part, 2> parts = {};
  MirrorPhase phase = MirrorPhase::kMirroring;
  MirrorError error = {};
  MirrorError topic_error = {};
  bool refresh_advances = false;
  MirrorNotices notices = {};
  MirrorNotices late_notices = {};
  MirrorGroupsReport groups = {};
  std::int32_t open_transactions = 0;
  std::int64_t offsets_per_tick = 10;
  double refresh_seconds = 0.25;
  double groups_copied_from = 0;
  bool fetches = true;
  bool completes = true;
  bool is_down = false;
  bool loses_promote_request = false;
  bool loses_promote_response = false;
  bool wants_refresh = false;
  std::optional<double> refreshing_since = {};
  std::optional<double> refreshed_at = {};
  std::optional<double> attempted_at = {};
  std::function<void()> on_promote = [] {};
  MirrorReport accepted = {};
};

testing::AssertionResult says(const std::string& message, std::string_view first, std::string_view second = "") {
  if (message.find(first) != std::string::npos && message.find(second) != std::string::npos)
    return testing::AssertionSuccess();
  return testing::AssertionFailure() << message;
}

MirrorError source_is_lost() { return mirror_error(MirrorCause::kSourceUnavailable, "connection refused"); }

TEST(Promotion, ALongCopyDoesNotTimeOutWhileItProgresses) {
  Site site;
  site.write(0, 2000);
  EXPECT_EQ(site.promote({.timeout_seconds = 3}), "promoted");
  EXPECT_EQ(site.parts[0].end, 2000);
}

TEST(Promotion, ProgressOnGroupsIsProgressUntilTheyAreCopied) {
  Site slow;
  slow.refresh_seconds = 20;
  EXPECT_EQ(slow.promote({.timeout_seconds = 3}, [&] { ++slow.groups.progress; }), "promoted");
  Site stuck;
  stuck.refresh_seconds = 20;
  stuck.groups.add({.id = "billing", .error = source_is_lost()});
  EXPECT_TRUE(says(stuck.promote({.timeout_seconds = 3}), "timed out", "group 'billing': source_unavailable"));
  Site blocked;
  blocked.topic_error = source_is_lost();
  EXPECT_TRUE(says(blocked.promote({.timeout_seconds = 3}, [&] { ++blocked.groups.progress; }), "timed out"));
}

TEST(Promotion, GroupsThatAreLeftBehindAreNamedOrCounted) {
  for (const bool force : {false, true}) {
    Site site;
    site.groups.add({.id = "copied"});
    for (int i = 0; i < 500; ++i) site.groups.add({.id = std::to_string(i), .error = {"not_authorized", "denied"}});
    EXPECT_EQ(site.promote({.force = force}), "promoted");
    const MirrorNotices::OfKind& named = site.accepted.notices.by_kind().at("group");
    EXPECT_EQ(named.messages.at("0"), "not_authorized: denied");
    EXPECT_EQ(std::ssize(named.messages) + named.omitted, 500);
  }
}

TEST(Promotion, ItIsRefusedForWhatWaitingCannotChange) {
  const std::vector<std::pair<std::string, std::function<void(Site&)>>> cases = {
      {"orders-1 is still being written", [](Site& site) { site.write(1, 1); }},
      {"2 open transaction(s)", [](Site& site) { site.open_transactions = 1; }},
      {"has stopped: source_deleted", [](Site& site) { site.topic_error = {"source_deleted", "gone"}; }},
      {"not_authorized: denied", [](Site& site) { site.error = {"not_authorized", "denied"}; }}};
  for (const auto& each : cases) {
    Site site;
    EXPECT_TRUE(says(site.promote({}, [&] { each.second(site); }), each.first, "Nothing was promoted"));
    EXPECT_EQ(site.phase, MirrorPhase::kMirroring);
  }
  EXPECT_TRUE(says(Site().promote({.topics = {"other"}}), "topic other is not mirrored"));
}

TEST(Promotion, ATimeoutNamesTheObstacle) {
  Site site;
  site.error = source_is_lost();
  EXPECT_TRUE(says(site.promote({.timeout_seconds = 5}), "timed out", "connection refused. Nothing was promoted"));
  EXPECT_NEAR(site.now, 5, 0.3);
}

TEST(Promotion, ALeaderThatComesAndGoesIsNoProgress) {
  Site site;
  site.write(0, 5);
  site.offsets_per_tick = 0;
  const auto flap = [&] { site.parts[0].has_leader = !site.parts[0].has_leader; };
  EXPECT_TRUE(says(site.promote({.timeout_seconds = 5}, flap), "timed out"));
}

TEST(Promotion, RecordsThatArriveBetweenTwoReportsNeedAnotherFinalCopy) {
  Site site;
  site.tick();
  site.write(0, 5);
  site.fetches = false;
  site.now += 1;
  site.on_promote = [&] { EXPECT_GT(*site.refreshed_at, site.parts[0].copied_at); };
  EXPECT_EQ(site.promote({}, [&] { site.fetches = site.now > 5; }), "promoted");
}

TEST(Promotion, ALostRequestIsRepeatedOnlyAfterAnotherCheck) {
  Site site;
  site.loses_promote_request = true;
  const auto write_meanwhile = [&] { site.write(0, site.loses_promote_request ? 0 : 1); };
  EXPECT_TRUE(says(site.promote({}, write_meanwhile), "still being written", "may have begun"));
  EXPECT_EQ(site.phase, MirrorPhase::kMirroring);
}

TEST(Promotion, ALostResponseKeepsTheNotices) {
  Site site;
  site.notices.add("kind", "item", "message");
  site.loses_promote_response = true;
  EXPECT_EQ(site.promote({}), "promoted");
  EXPECT_EQ(site.accepted.notices.list(), (std::vector<MirrorNotice>{{"kind", "item", "message"}}));
}

TEST(Promotion, NoticesThatAriseAfterTheCommitAreAdded) {
  Site site;
  site.notices.add("early", "item", "message");
  site.late_notices.add("late", "", "message");
  EXPECT_EQ(site.promote({.force = true}), "promoted");
  EXPECT_EQ(site.accepted.notices.list(),
            (std::vector<MirrorNotice>{{"early", "item", "message"}, {"late", "", "message"}}));
}

TEST(Promotion, ATimeoutAfterTheCommitSaysThatTheBrokersGoOn) {
  Site site;
  site.completes = false;
  EXPECT_TRUE(says(site.promote({.timeout_seconds = 5}), "timed out", "the promotion has begun"));
}

TEST(Promotion, ForceWaitsForOneAttemptToCopyButNotForASilentSource) {
  for (const double refresh_seconds : {0.25, 500.0}) {
    Site site;
    site.write(0, 5);
    site.fetches = false;
    site.error = source_is_lost();
    site.refresh_seconds = refresh_seconds;
    EXPECT_EQ(site.promote({.force = true}), "promoted");
    const bool is_silent = refresh_seconds > kMirrorForcedWaitSeconds;
    EXPECT_NEAR(site.now, is_silent ? kMirrorForcedWaitSeconds : 0.5, 0.5);
    const std::vector<MirrorNotice> notices = site.accepted.notices.list();
    ASSERT_EQ(notices.size(), is_silent ? 2U : 1U);
    EXPECT_EQ(notices.back(), (MirrorNotice{"forced", "source_unavailable", "connection refused"}));
  }
}

TEST(Promotion, ForceWaitsForTheGroupsOfASourceThatRespondsOrSaysThatItDidNot) {
  Site slow;
  slow.groups_copied_from = 3;
  EXPECT_EQ(slow.promote({.force = true}), "promoted");
  EXPECT_NEAR(slow.now, 3, 0.5);
  EXPECT_TRUE(slow.accepted.notices.empty());
  Site stuck;
  stuck.groups_copied_from = 500;
  EXPECT_EQ(stuck.promote({.force = true}), "promoted");
  EXPECT_NEAR(stuck.now, kMirrorForcedWaitSeconds, 0.5);
  const std::vector<MirrorNotice> notices = stuck.accepted.notices.list();
  ASSERT_EQ(notices.size(), 1U);
  EXPECT_TRUE(says(notices.front().text(), "forced 'offsets_pending'", "the last copy of the groups"));
}

TEST(Promotion, ForceNamesTheErrorOfATopicUnlessAllTopicsHaveIt) {
  const auto forced_with = [](const MirrorError& of_topic, const MirrorError& of_all) {
    Site site;
    site.topic_error = of_topic;
    site.error = of_all;
    EXPECT_EQ(site.promote({.force = true}), "promoted");
    std::string texts;
    for (const MirrorNotice& notice : site.accepted.notices.list()) texts += notice.text();
    return texts;
  };
  const MirrorError too_few = mirror_error(MirrorCause::kLocalUnavailable, "partitions are missing");
  EXPECT_EQ(forced_with(too_few, MirrorError()), "forced_topic 'orders': local_unavailable: partitions are missing");
  EXPECT_EQ(forced_with(source_is_lost(), source_is_lost()), "forced 'source_unavailable': connection refused");
}

void inject_fault(Site& site, std::mt19937_64& random, bool source_moves) {
  const std::size_t index = random() % 2;
  switch (random() % 60) {
    case 0:
      site.restart();
      site.is_down = true;
      break;
    case 1:
      site.parts.at(index).has_leader = false;
      site.parts.at(index).known_source_end = -1;
      site.parts.at(index).confirmed_at.reset();
      break;
    case 2:
      site.fetches = false;
      break;
    case 3:
      site.error = source_is_lost();
      break;
    case 4:
      (index == 0 ? site.loses_promote_request : site.loses_promote_response) = true;
      break;
    case 5:
      if (source_moves) site.write(index, 3);
      break;
    default:
      break;
  }
}

TEST(Promotion, ThroughRandomFaultsItLosesNothingAndReportsTheTruth) {
  std::mt19937_64 random(storage::test_seed());
  for (int run = 0; run < 200 && !HasFailure(); ++run) {
    SCOPED_TRACE(run);
    Site site;
    site.write(0, static_cast<std::int64_t>(random() % 100));
    site.refresh_seconds = static_cast<double>(random() % 20) / 10;
    site.tick();
    site.notices.add("kind", "item", "message");
    std::optional<Site> checked;  // the site when the check passed, since no check can see what happens later
    site.on_promote = [&] {
      ASSERT_TRUE(checked && checked->refreshed_at);
      for (const Site::Part& part : checked->parts) {
        ASSERT_TRUE(part.confirmed_at);
        EXPECT_TRUE(part.end == part.source_end || part.written_at >= *part.confirmed_at);
        EXPECT_GE(*part.confirmed_at, part.copied_at + kMirrorQuietSeconds - 0.01);
        EXPECT_GE(*checked->refreshed_at, part.copied_at + kMirrorQuietSeconds - 0.01);
      }
    };
    const bool source_moves = run % 2 == 0;
    const std::string result = site.promote({}, [&] {
      checked = site;
      if (site.now < 10) inject_fault(site, random, source_moves);
      if (random() % 8 != 0) return;
      site.is_down = false;
      site.fetches = site.parts[0].has_leader = site.parts[1].has_leader = true;
      site.error = {};
    });
    if (result == "promoted") {
      EXPECT_EQ(site.phase, MirrorPhase::kPromoted);
      EXPECT_FALSE(site.accepted.notices.empty());
    } else {
      EXPECT_TRUE(source_moves && says(result, "still being written")) << result;
      EXPECT_EQ(site.phase, MirrorPhase::kMirroring);
    }
  }
}

TEST(MirrorNotices, EachKindIsBoundedAndBrokersDoNotRepeatEachOther) {
  MirrorReport one;
  for (std::size_t i = 0; i < kMirrorNoticesPerKindMax + 5; ++i) one.notices.add("many", std::to_string(i), "text");
  one.notices.add("rare", "", "text");
  MirrorReport all;
  all.notices.add("rare", "", "text");
  all.merge(decode_mirror_response(encode_mirror_response({.report = one}))->report);
  const std::vector<MirrorNotice> notices = all.notices.list();
  ASSERT_EQ(notices.size(), kMirrorNoticesPerKindMax + 2);
  EXPECT_EQ(notices[kMirrorNoticesPerKindMax].text(), "many: 5 more are not listed");
  EXPECT_EQ(notices.back().text(), "rare: text");
}

TEST(Promotion, ALongRefreshOfManyTopicsCountsAsProgressUntilItIsComplete) {
  Site slow;
  slow.refresh_seconds = 100;
  slow.refresh_advances = true;
  Site stuck = slow;
  stuck.refresh_advances = false;
  Site refused = slow;
  refused.topic_error = mirror_error(MirrorCause::kSourceUnavailable, "no leader");
  EXPECT_EQ(slow.promote({}), "promoted");
  EXPECT_TRUE(stuck.promote({}).starts_with("timed out"));
  EXPECT_TRUE(refused.promote({}).starts_with("timed out"));
}

TEST(Promotion, ItLeavesTheBrokersMostOfTheirTimeHoweverLongAReportTakes) {
  for (const auto& [report_seconds, pause_seconds] : {std::pair(0.001, 0.1), {0.5, 1.5}, {20, 5}}) {
    Site site;
    Promotion promotion({}, 0);
    ASSERT_TRUE(promotion.advance(site.respond(promotion.request()), 0, report_seconds).has_value());
    EXPECT_DOUBLE_EQ(promotion.pause_seconds(), pause_seconds);
  }
}

}  // namespace
}  // namespace braid::broker::promotion_test
