#include "broker/coordinator/groups/subscription_start.h"

#include <gtest/gtest.h>

#include "broker/coordinator/groups/durable_groups.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::subscription_start_test {
namespace {

GroupRecord example_record() {
  const protocol::Bytes id(sizeof(protocol::Uuid), std::byte{7});
  return record_of_subscription_start({"g", "t", 0}, {protocol::Reader(id).uuid(), {5}});
}

TEST(SubscriptionStart, MatchesTheDocument) {
  const auto examples = protocol::hex_examples("docs/internals/formats/group_records.md", "start");
  ASSERT_EQ(examples.size(), 2U);
  EXPECT_EQ(example_record().key, examples[0].bytes);
  EXPECT_EQ(example_record().value, examples[1].bytes);
}

TEST(SubscriptionStart, ATruncatedValueIsRefused) {
  const protocol::Bytes value = *example_record().value;
  for (std::size_t size = 0; size < value.size(); ++size)
    EXPECT_TRUE(parse_subscription_start(protocol::ByteView(value).first(size)).has_error()) << size;
}

TEST(SubscriptionStart, IsRewrittenWhenTheLogIsTrimmedAndEndsWithItsTombstone) {
  DurableGroups groups;
  const GroupRecord record = example_record();
  ASSERT_TRUE(groups.replay(record.key, record.value_view(), {}).has_value());
  const std::vector<GroupRecord> copies = groups.oldest(1000);
  ASSERT_EQ(copies.size(), 1U);
  EXPECT_EQ(copies[0].key, record.key);
  EXPECT_EQ(copies[0].value, record.value);
  ASSERT_TRUE(groups.replay(record_of_no_subscription_start({"g", "t", 0}).key, std::nullopt, {1, 0}).has_value());
  EXPECT_EQ(groups.find("g"), nullptr);
  EXPECT_EQ(groups.live_records().bytes(), 0);
}

}  // namespace
}  // namespace braid::broker::subscription_start_test
