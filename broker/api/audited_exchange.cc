#include "broker/api/audited_exchange.h"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <variant>

#include "broker/api/node.h"
#include "broker/runtime/workers.h"

namespace braid::broker {
namespace {

/// A larger request or response can name hundreds of resources, whose lines would delay the loop. A worker records it.
constexpr std::size_t kAuditedOnLoopBytesMax = 4096;

}  // namespace

AuditSource audit_source(const ClientFacts& client, std::string_view client_id, std::string_view operation) {
  return {client.principal, client.token_id, client.host, std::string(client_id), operation};
}

std::string audit_resource(AclResource resource) {
  return std::string(acl_name(resource.type)).append(":").append(resource.name);
}

AuditedExchange::AuditedExchange(const ServedApi& served, const RequestContext& context)
    : node_(context.node),
      access_(served.access),
      rule_(served.audit),
      head_(context.head),
      connection_(context.address.get()),
      permissions_(context.client.permissions),
      standalone_commits_(context.client.standalone_commits),
      before_(context.node.metadata.image()),
      body_(context.body.begin(), context.body.end()),
      held_(context.request_bytes, 0),
      source_(audit_source(context.client, context.client_id, served.api->name)),
      arena_(SIZE_MAX) {  // the handler has decoded the request within its bound, and has built the response
  held_.become(body_.size());
}

protocol::Result<Answer> AuditedExchange::run(const ServedApi& served, const RequestContext& context) {
  const auto exchange = std::make_shared<AuditedExchange>(served, context);
  context.node.audit.hold(exchange);
  const ReplyAddress through_exchange{exchange, exchange->connection_.loop};
  RequestContext redirected = context;
  redirected.address = through_exchange;
  protocol::Result<Answer> answer = served.handler(redirected);
  if (answer.has_error()) {
    context.node.audit.release(exchange);
  } else if (!std::holds_alternative<Later>(*answer)) {
    const Refusal* const refusal = std::get_if<Refusal>(&*answer);
    exchange->finish(std::get_if<Reply>(&*answer), refusal != nullptr ? refusal->reason : std::string_view());
  }
  return answer;
}

protocol::ByteView AuditedExchange::response_body() const {
  if (reply_ == nullptr) return {};
  return protocol::ByteView(reply_->frame).subspan(reply_header_bytes(head_));
}

void AuditedExchange::record(AclResource resource, AuditEntry entry) {
  entry.resource = audit_resource(resource);
  entry.lacks_right = entry.result() == AuditResult::kUnknown && lacks_right(resource);
  node_.audit.record(source_, entry);
}

void AuditedExchange::record(AuditEntry entry) {
  entry.lacks_right = entry.result() == AuditResult::kUnknown && lacks_right(kClusterResource);
  node_.audit.record(source_, entry);
}

/// A request can time out or be too large before its handler has checked any right. Without this check, anybody could
/// flood the log with unknown results. It errs towards a change: any right that some handler accepts counts.
bool AuditedExchange::lacks_right(AclResource resource) const {
  return access_.kind == Access::Kind::kAcl && !permissions_.allows(access_.operation, resource) &&
         !permissions_.allows(access_.operation, kClusterResource) &&
         !permissions_.allows(AclOperation::kAlter, kClusterResource);
}

void AuditedExchange::complete(ReplySlot slot, Completion completion) {
  const Reply* const reply = std::get_if<Reply>(&completion);
  const bool is_large = std::max(body_.size(), reply != nullptr ? reply->frame.size() : 0) > kAuditedOnLoopBytesMax;
  const bool needs_worker = is_large && needs_record(reply);
  auto record_and_respond = [this, self = shared_from_this(), slot, result = std::move(completion)] mutable {
    const Refusal* const refusal = std::get_if<Refusal>(&result);
    finish(std::get_if<Reply>(&result), refusal != nullptr ? refusal->reason : std::string_view());
    ReplyPromise(connection_, slot).complete(std::move(result));
  };
  if (!needs_worker) return record_and_respond();
  node_.workers.run(std::move(record_and_respond));
}

void AuditedExchange::took_effect(ReplySlot slot) {
  if (const std::shared_ptr<ReplySink> sink = connection_.sink.lock()) sink->took_effect(slot);
}

void AuditedExchange::abandon() { finish(nullptr, "the broker stopped before it responded"); }

bool AuditedExchange::needs_record(const Reply* reply) {
  if (!needs_record_) {
    reply_ = reply;
    needs_record_ = head_.api->key != protocol::ApiKey::kOffsetCommit || confirm_offset_reset(*this);
    reply_ = nullptr;
    arena_.reset();
  }
  return *needs_record_;
}

void AuditedExchange::finish(const Reply* reply, std::string_view cause) {
  const bool is_recorded = needs_record(reply);
  reply_ = reply;
  unanswered_ = {protocol::ErrorCode::kUnknownServerError,
                 std::string(reply != nullptr ? "the response does not mention this resource" : cause)};
  if (is_recorded) rule_.describe(*this);
  reply_ = nullptr;
  held_.reset();
  node_.audit.release(shared_from_this());
}

}  // namespace braid::broker
