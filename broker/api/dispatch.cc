#include "broker/api/dispatch.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/api/audited_exchange.h"
#include "broker/api/connection_use.h"
#include "broker/api/fault_injection.h"
#include "broker/api/fault_set.h"
#include "broker/api/node.h"
#include "broker/api/throttling.h"
#include "broker/config/resource_plan.h"
#include "broker/metadata/security_image.h"
#include "broker/security/acl/authorizer.h"
#include "broker/security/quota/client_quotas.h"
#include "protocol/messages/header_request.h"
#include "protocol/wire/reader.h"

namespace braid::broker {
namespace {

Refusal refuse(std::string reason, std::int16_t key, std::int16_t version) {
  reason += " (key " + std::to_string(key) + ", version " + std::to_string(version) + ")";
  if (const protocol::Api* const api = protocol::find_api(key)) reason += ": " + std::string(api->name);
  return {std::move(reason)};
}

protocol::Result<Answer> call_api_handler(const ServedApi& served, RequestContext& context) {
  return served.audit.covers(context) ? AuditedExchange::run(served, context) : served.handler(context);
}

}  // namespace

Dispatcher::Dispatcher(std::span<const ServedApi> apis, const BrokerFacts& broker, Node& node)
    : apis_(apis),
      broker_(broker),
      node_(node),
      pipeline_bytes_(std::make_shared<ByteBudget>(resource_plan().pipeline_bytes)) {}

const ServedApi* Dispatcher::pipelined_api(protocol::ByteView frame) const {
  const ServedApi* served = find_served(apis_, protocol::Reader(frame).i16());
  return served != nullptr && served->is_pipelined ? served : nullptr;
}

const protocol::Clock& Dispatcher::clock() const { return node_.clock; }

ByteBudget& Dispatcher::request_bytes() const { return node_.request_bytes; }
ByteBudget& Dispatcher::fetch_bytes() const { return node_.fetch_bytes; }

RequestTrack Dispatcher::track(protocol::ByteView frame) const {
  protocol::Reader start(frame);
  RequestTrack track;
  const std::int16_t key = start.i16();
  const std::int16_t version = start.i16();
  const ServedApi* served = find_served(apis_, key);
  if (served == nullptr || !start.ok()) return track;  // it will not be answered
  track.key = key;
  track.version = served->serves(version) ? version : std::int16_t{0};
  track.request_bytes = frame.size() + protocol::kFramePrefixBytes;
  track.started_at = clock().now();
  return track;
}

Answer Dispatcher::dispatch(const Caller& caller, protocol::MutableBytes frame) {
  protocol::Reader start(frame);
  const std::int16_t key = start.i16();
  const std::int16_t version = start.i16();
  if (!start.ok()) return Refusal{"a frame of " + std::to_string(frame.size()) + " bytes has no request header"};

  const ServedApi* served = find_served(apis_, key);
  if (served == nullptr) served = find_served(private_apis(), key);
  if (served == nullptr || served->access.kind == Access::Kind::kUndeclared)
    return refuse("unsupported API", key, version);
  if (!served->serves(version) && !served->answers_any_version) return refuse("unsupported API version", key, version);
  return answer(*served, caller, frame, version);
}

Answer Dispatcher::answer(const ServedApi& served, const Caller& caller, protocol::MutableBytes frame,
                          std::int16_t version) {
  const std::int16_t key = static_cast<std::int16_t>(served.api->key);
  // What follows the client id in a header of a version that is not known is not known either.
  constexpr std::int16_t kPlainHeader = 1;
  const std::int16_t header_version =
      served.serves(version) ? served.api->request_header_version(version) : kPlainHeader;
  protocol::Reader in(frame);
  protocol::RequestHeader header;
  if (const auto read = protocol::decode(in, header_version, arena_, header); read.has_error()) {
    arena_.reset();
    return refuse("a malformed request header: " + read.error().message(), key, version);
  }
  caller.client.use = std::max(caller.client.use, connection_use_of(served.api->key));
  if (node_.authorizer.enabled()) {
    ClientFacts& client = caller.client;
    node_.authorizer.refresh(client.permissions, node_.metadata.image()->security->acls, client.principal, client.host,
                             served.api->name);
  }
  std::optional<RequestThrottle> throttle;
  if (node_.quotas.any() && RequestThrottle::applies_to(served, version, caller.client))
    throttle.emplace(node_, caller.client, header.client_id.value_or(""), key, frame.size());
  RequestContext context{broker_,
                         caller.client,
                         apis_,
                         {served.api, version, header.correlation_id, throttle ? throttle->delay_ms() : 0},
                         header.client_id.value_or(""),
                         frame.last(in.remaining()),
                         arena_,
                         node_,
                         tools_,
                         node_.request_bytes,
                         caller.address,
                         caller.slot,
                         caller.frame_memory};
  protocol::Result<Answer> answered = node_.faults != nullptr && node_.faults->is_armed()
                                          ? answer_with_faults(served, context, call_api_handler)
                                          : call_api_handler(served, context);
  arena_.reset();
  if (answered.has_error() && answered.error() == make_error_code(protocol::Errc::too_large))
    return refuse(std::string(kRequestTooLarge), key, version);
  if (answered.has_error()) return refuse("a malformed request: " + answered.error().message(), key, version);
  return *std::move(answered);
}

}  // namespace braid::broker
