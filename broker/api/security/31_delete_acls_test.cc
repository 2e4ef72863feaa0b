#include "protocol/messages/31_delete_acls.h"

#include <gtest/gtest.h>

#include <boost/asio/co_spawn.hpp>
#include <cstdint>
#include <exception>
#include <future>
#include <string>

#include "broker/metadata/security_image.h"
#include "broker/testing/test_node.h"

namespace braid::broker::delete_acls_test {
namespace {

void create_acls(TestNode& node, int count) {
  MetadataDecision records;
  for (int number = 0; number < count; ++number) {
    const std::string topic = "a-topic-with-a-long-name-" + std::to_string(number);
    records.push_back(record_of_acl({ResourceType::kTopic, PatternType::kLiteral, topic, "User:a", "*",
                                     AclOperation::kRead, AclPermission::kAllow}));
  }
  bool is_done = false;
  boost::asio::co_spawn(node.node().lane.loop(), node.node().metadata.commit([&] { return records; }),
                        [&](const std::exception_ptr&, const protocol::Result<void>&) { is_done = true; });
  node.run_until([&] { return is_done; });
}

TEST(DeleteAcls, ASmallRequestThatMatchesManyIsAuditedOnAWorker) {
  TestNode node({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                 {"allow.everyone.if.no.acl.found", "true"}});
  create_acls(node, 100);
  ASSERT_EQ(node.node().metadata.image()->security->acls->size(), 100U);
  std::promise<void> release;
  node.node().workers.run([released = release.get_future().share()] { released.wait(); });
  constexpr auto kAny = static_cast<std::int8_t>(ResourceType::kAny);  // also the code of any pattern or operation
  const protocol::DeleteAclsRequest::DeleteAclsFilter all{kAny,         std::nullopt, kAny, std::nullopt,
                                                          std::nullopt, kAny,         kAny};
  protocol::DeleteAclsRequest request;
  request.filters = {&all, 1};
  const std::uint64_t wide = node.send(frame_of(request, 3));
  node.run_until([&] { return node.node().metadata.image()->security->acls->size() == 0; });

  create_acls(node, 1);  // it is durable only after the deletion
  ASSERT_FALSE(node.take_answer(wide).has_value());
  release.set_value();
  node.run_until([&] { return node.take_answer(wide).has_value(); });
}

}  // namespace
}  // namespace braid::broker::delete_acls_test
