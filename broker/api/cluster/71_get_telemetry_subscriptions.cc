// GetTelemetrySubscriptions, key 71, version 0: which metrics a client shall push, and how often.
//
// - ApiVersions lists it only while a subscription exists. It is always served, because connections outlive that.
// - It needs no ACL. A client without an instance id is given one.
// - THROTTLING_QUOTA_EXCEEDED within the push interval, unless the subscription has changed or a push was refused for
//   its subscription id or compression type. INVALID_REQUEST for the instance id of another principal.
// - Kafka asks for deltas. Braid asks for cumulative sums, so that a lost push, a restart of the broker or a client's
//   move to another broker loses no counts.
#include "broker/api/handlers.h"

#include <array>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/api/cluster/telemetry_client.h"
#include "broker/api/later.h"
#include "broker/runtime/random_uuid.h"
#include "broker/telemetry/telemetry.h"
#include "protocol/messages/71_get_telemetry_subscriptions.h"
#include "protocol/records/codec.h"

namespace braid::broker {
namespace {
namespace get_telemetry_subscriptions_api {

using protocol::Codec;
using Request = KeptRequest<protocol::GetTelemetrySubscriptionsRequest>;

/// In order of preference.
constexpr std::array kAcceptedCodecs = {static_cast<std::int8_t>(Codec::kZstd), static_cast<std::int8_t>(Codec::kLz4),
                                        static_cast<std::int8_t>(Codec::kGzip),
                                        static_cast<std::int8_t>(Codec::kSnappy)};

void respond(Telemetry& telemetry, Request& request) {
  const protocol::Uuid& given_id = request.message.client_instance_id;
  const TelemetryClient client =
      telemetry_client(given_id.unset() ? random_uuid() : given_id, request.client_id, request.client);
  const auto [error, subscription] = telemetry.subscribe(client);
  protocol::GetTelemetrySubscriptionsResponse response;
  response.error_code = error;
  if (error != protocol::ErrorCode::kNone) return request.reply(response);

  const std::vector<std::string_view> prefixes(subscription.prefixes.begin(), subscription.prefixes.end());
  response.client_instance_id = client.instance_id;
  response.subscription_id = subscription.id;
  response.accepted_compression_types = kAcceptedCodecs;
  response.push_interval_ms = static_cast<std::int32_t>(subscription.interval.count());
  response.telemetry_max_bytes = static_cast<std::int32_t>(telemetry.clients().limits().payload_bytes_max);
  response.requested_metrics = prefixes;
  request.reply(response);
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  co_return respond(node.telemetry, *request);
}

}  // namespace get_telemetry_subscriptions_api
}  // namespace

protocol::Result<Answer> answer_get_telemetry_subscriptions(RequestContext& context) {
  return answer_later<protocol::GetTelemetrySubscriptionsRequest>(context, get_telemetry_subscriptions_api::serve);
}

}  // namespace braid::broker
