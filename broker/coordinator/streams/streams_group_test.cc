// Members that follow the protocol, against a group machine that restarts. Error codes are compared with Apache Kafka's
// in compat-tests/side_by_side.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>
#include <string>

#include "broker/coordinator/streams/limits.h"
#include "broker/coordinator/streams/streams_heartbeat.h"
#include "broker/testing/test_world.h"

namespace braid::broker::streams_group_test {
namespace {

using protocol::ErrorCode;
using std::chrono::seconds;

struct Client {
  std::string id;
  std::string process = id;
  std::int32_t epoch = kJoinEpoch;
  TasksByRole owned = {};
  bool has_endpoint = true;
};

class StreamsGroups : public testing::Test {
 protected:
  StreamsGroups() {
    for (const char* const name : {"in", "middle", "log"}) world_.environment().set_topic(name, 4);
    config_.timing.assignment_interval = {};
  }

  StreamsHeartbeatResult send(const Client& client) {
    StreamsHeartbeat heartbeat{.group_id = "g", .member_id = client.id, .epoch = client.epoch, .owned = client.owned};
    if (client.epoch == kJoinEpoch) {
      heartbeat.rebalance_timeout = seconds(20);
      heartbeat.topology = topology_;
      heartbeat.process_id = client.process;
      if (client.has_endpoint) heartbeat.endpoint = QueryEndpoint{client.process, 80};
    }
    heartbeat.endpoint_epoch = endpoint_epoch_;
    StreamsHeartbeatResult result;
    world_.settle([&](GroupOutcome& out) {
      result = apply_streams_heartbeat(world_.machine().groups(), world_.environment(), config_, heartbeat,
                                       world_.time(), out);
    });
    return result;
  }

  StreamsHeartbeatResult beat(Client& client) {
    StreamsHeartbeatResult result = send(client);
    EXPECT_EQ(result.error, ErrorCode::kNone) << result.message;
    client.epoch = result.epoch;
    if (result.tasks) client.owned = *result.tasks;
    return result;
  }

  ListedGroup summary() { return world_.machine().groups().summarize("g"); }

  GroupWorld world_{GroupWorld::quick(), kStreamsGroupKind};
  StreamsGroupConfig config_;
  std::int32_t endpoint_epoch_ = 0;
  StreamsTopology topology_{0, {{"0", {"in"}, {}, {"middle"}}, {"1", {}, {{"middle"}}, {}, {{"log"}}}}};
};

void expect_exclusive(const std::map<std::string, Client>& clients) {
  TaskSet active;
  std::set<std::pair<std::string, StreamsTask>> directories;
  for (const auto& [id, client] : clients) {
    for (const StreamsTask& task : client.owned.active) EXPECT_TRUE(active.insert(task).second);
    for (const TaskSet& tasks : {client.owned.active, client.owned.standby})
      for (const StreamsTask& task : tasks) EXPECT_TRUE(directories.emplace(client.process, task).second);
  }
}

TEST_F(StreamsGroups, NoTaskHasTwoOwnersThroughChurnLostResponsesAndRestarts) {
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the test is deterministic
  config_.assignment.standby_count = 1;
  std::map<std::string, Client> clients;
  for (int step = 1; step <= 600 && !HasFailure(); ++step) {
    const auto number = random() % 7;
    const std::string id = std::to_string(number);
    Client& client = clients.try_emplace(id, Client{id, std::to_string(number / 2)}).first->second;
    const auto action = random() % 20;
    if (action == 0 && client.epoch != kJoinEpoch) {
      client.epoch = kLeaveEpoch;
      beat(client);
      clients.erase(id);
    } else if (action == 1) {
      world_.restart();
    } else if (action == 2) {
      send(client);  // the response is lost
      beat(client);
    } else {
      beat(client);
    }
    expect_exclusive(clients);
    if (step % 100 != 0) continue;
    std::size_t active_count = 0;
    for (int round = 0; round < 6; ++round)
      for (auto& [name, each] : clients) beat(each);
    for (const auto& [name, each] : clients) active_count += each.owned.active.size();
    EXPECT_EQ(summary().state, GroupState::kStable) << step;
    EXPECT_EQ(active_count, 8U) << step;
  }
}

TEST_F(StreamsGroups, ARestartChangesNothingButResendsTheEndpoints) {
  config_.assignment = {1, {"zone", "rack"}};
  topology_.subtopologies[1].changelogs[0].configs = {{"cleanup.policy", "compact"}};
  topology_.subtopologies[1].copartition_groups = {{{}, {0}}};
  Client client{"a"};
  beat(client);
  world_.restart();
  const std::size_t record_count = world_.log().size();
  const StreamsHeartbeatResult first = beat(client);
  ASSERT_TRUE(first.endpoints.has_value());
  EXPECT_EQ(first.endpoints->at(0).active.at("middle"), (std::set<std::int32_t>{0, 1, 2, 3}));
  endpoint_epoch_ = first.endpoint_epoch;
  EXPECT_FALSE(beat(client).endpoints.has_value());
  EXPECT_EQ(world_.log().size(), record_count);
  EXPECT_EQ(world_.machine().groups().find_as<StreamsGroup>("g")->stored().topology, topology_);
}

TEST_F(StreamsGroups, AMemberWithoutAnEndpointLearnsTheOthersAfterARestart) {
  Client server{"a"};
  beat(server);
  world_.restart();
  EXPECT_TRUE(send({.id = "b", .has_endpoint = false}).endpoints.has_value());
}

TEST_F(StreamsGroups, RemovesMembersThatDoNotRevokeOrDoNotCall) {
  Client slow{"a"};
  Client other{"b"};
  beat(slow);
  beat(other);
  send(slow);
  world_.restart();
  world_.advance(seconds(19));
  EXPECT_EQ(send(slow).error, ErrorCode::kNone);
  world_.advance(seconds(2));
  EXPECT_EQ(send(slow).error, ErrorCode::kUnknownMemberId);
  beat(other);
  EXPECT_EQ(other.owned.active.size(), 8U);
  world_.advance(seconds(46));
  EXPECT_EQ(summary().state, GroupState::kEmpty);
  world_.expire();
  world_.restart();
  EXPECT_EQ(summary().state, GroupState::kDead) << "without offsets, no record is left";
}

TEST_F(StreamsGroups, TheFirstAssignmentWaitsForMoreMembers) {
  config_.initial_delay = seconds(3);
  config_.size_max = 2;
  Client first{"a"};
  Client second{"b"};
  EXPECT_EQ(beat(first).statuses.at(0).code, StreamsStatusCode::kAssignmentDelayed);
  world_.advance(seconds(2));
  beat(second);
  EXPECT_EQ(send({"c"}).error, ErrorCode::kGroupMaxSizeReached);
  world_.advance(seconds(1));
  EXPECT_TRUE(beat(first).statuses.empty());
  EXPECT_EQ(first.owned.active.size(), 4U);
}

TEST_F(StreamsGroups, SizesAChainOfRepartitionTopicsInAnyOrder) {
  topology_.subtopologies = {{"0", {}, {{"y"}}}, {"1", {}, {{"x"}}, {"y"}}, {"2", {"in"}, {}, {"x"}}};
  const StreamsHeartbeatResult result = send({"a"});
  ASSERT_EQ(result.missing_topics.size(), 2U);
  for (const StreamsInternalTopic& topic : result.missing_topics) EXPECT_EQ(topic.partition_count, 4);
  EXPECT_EQ(summary().state, GroupState::kNotReady);
}

TEST_F(StreamsGroups, RejectsTooManyTasksAndWritesNothing) {
  world_.environment().set_topic("in", static_cast<std::int32_t>(kStreamsTasksMax));
  EXPECT_EQ(send({"a"}).error, ErrorCode::kStreamsInvalidTopology);
  EXPECT_TRUE(world_.log().empty());
  EXPECT_EQ(summary().state, GroupState::kDead);
}

}  // namespace
}  // namespace braid::broker::streams_group_test
