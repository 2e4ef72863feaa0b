// Subscriptions, and pushes through the handlers of a node.
#include "broker/telemetry/telemetry.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/testing/test_node.h"
#include "protocol/messages/71_get_telemetry_subscriptions.h"
#include "protocol/messages/72_push_telemetry.h"
#include "protocol/records/compression.h"

namespace braid::broker::telemetry_test {
namespace {

using protocol::Codec;
using protocol::ErrorCode;
using Prefixes = std::vector<std::string>;

void put(MetadataImage& image, std::string name, OwnConfigs configs,
         ConfigResource type = ConfigResource::kClientMetrics) {
  image.resources.put(std::make_shared<const ResourceImage>(ResourceImage{type, std::move(name), std::move(configs)}));
}

TEST(TelemetrySubscriptions, AreMergedForEachClient) {
  MetadataImage image;
  put(image, "g", {{"share.isolation.level", "read_committed"}}, ConfigResource::kGroup);
  EXPECT_FALSE(has_client_subscription(image));
  put(image, "apps", {{"metrics", "b., a."}, {"interval.ms", "600000"}, {"match", "client_id=app-.*"}});
  put(image, "java",
      {{"metrics", "a.,c."},
       {"interval.ms", "1000"},
       {"match", "client_software_name=java, client_software_version=4\\..*"}});
  put(image, "debug", {{"metrics", "*"}, {"match", "client_id=none,client_id=app-7"}});
  put(image, "stored by an earlier release", {{"metrics", "*"}, {"match", "client_id=(?!test).*"}});
  EXPECT_TRUE(has_client_subscription(image));
  ClientSubscriptions subscriptions;
  subscriptions.update(image);

  const auto expect = [&](const TelemetryClient& client, const Prefixes& prefixes, int interval_ms) {
    const ClientSubscription selected = subscriptions.select(client);
    EXPECT_EQ(selected.prefixes, prefixes) << client.client_id;
    EXPECT_EQ(selected.interval.count(), interval_ms) << client.client_id;
  };
  expect({.client_id = "my-app-1"}, {}, 300'000);
  expect({.client_id = "app-\xff", .software_name = "java", .software_version = "3.9"}, {"a.", "b."}, 300'000);
  expect({.client_id = "app-1", .software_name = "java", .software_version = "4.4"}, {"a.", "b.", "c."}, 1000);
  expect({.client_id = "app-7"}, {"*"}, 300'000);
  expect({.client_id = "app-7", .software_name = "kgo"}, {""}, 300'000);

  const auto id_of = [&](const char* client_id) { return subscriptions.select({.client_id = client_id}).id; };
  const std::int32_t of_app = id_of("app-1");
  const std::int32_t of_other = id_of("other");
  put(image, "apps", {{"metrics", "a."}, {"interval.ms", "600000"}, {"match", "client_id=app-.*"}});
  subscriptions.update(image);
  EXPECT_NE(id_of("app-1"), of_app);
  EXPECT_EQ(id_of("other"), of_other);
}

/// Pushes a payload of this size, which consists of unknown fields, as a new instance.
ErrorCode push_compressed(TestNode& node, Codec codec, std::size_t content_bytes, std::size_t removed_bytes = 0) {
  protocol::Bytes compressed;
  protocol::Compressor compressor;
  compressor.start(codec, protocol::level_range(codec).ordinary, compressed, 1 << 20);
  EXPECT_TRUE(compressor.write(protocol::Bytes(content_bytes, std::byte{0x78})).has_value());
  EXPECT_TRUE(compressor.finish().has_value());
  const auto given =
      node.ask<protocol::GetTelemetrySubscriptionsResponse>(protocol::GetTelemetrySubscriptionsRequest{}, 0);
  const protocol::PushTelemetryRequest request{given.client_instance_id, given.subscription_id, false,
                                               static_cast<std::int8_t>(codec),
                                               protocol::ByteView(compressed).first(compressed.size() - removed_bytes)};
  return node.ask<protocol::PushTelemetryResponse>(request, 0).error_code;
}

TEST(TelemetryPush, IsBoundedAfterDecompressionWithEveryCodec) {
  TestNode node(TestNode::Settings{{"telemetry.max.bytes", "10000"}});
  for (const Codec codec : {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    EXPECT_EQ(push_compressed(node, codec, 10'000), ErrorCode::kNone) << codec_name(codec);
    EXPECT_EQ(push_compressed(node, codec, 10'002), ErrorCode::kTelemetryTooLarge) << codec_name(codec);
    EXPECT_EQ(push_compressed(node, codec, 10'000, 1), ErrorCode::kInvalidRecord) << codec_name(codec);
  }
}

}  // namespace
}  // namespace braid::broker::telemetry_test
