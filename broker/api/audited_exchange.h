#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/api/api_table.h"
#include "broker/api/request.h"
#include "broker/audit/audit_entry.h"
#include "broker/audit/audit_log.h"
#include "protocol/base/arena.h"

namespace braid::broker {

struct MetadataImage;

AuditSource audit_source(const ClientFacts& client, std::string_view client_id, std::string_view operation);
/// Such as "Topic:orders".
std::string audit_resource(AclResource resource);

/// One administrative request on its way through its handler. It stands between the handler and the connection, so it
/// sees the response even if the connection is gone, and has the API's rule describe both. The connection's loop only.
class AuditedExchange final : public ReplySink,
                              public PendingAudit,
                              public std::enable_shared_from_this<AuditedExchange> {
 public:
  /// Calls the handler, and records the request before its response is passed on. A request that cannot be decoded
  /// changes nothing and is not recorded.
  static protocol::Result<Answer> run(const ServedApi& served, const RequestContext& context);

  AuditedExchange(const ServedApi& served, const RequestContext& context);

  // What follows is for the rule. Messages live until it returns.

  template <class Request>
  Request request() {
    return decode<Request>(body_);
  }
  /// An empty message if the request got no response.
  template <class Response>
  Response response() {
    return decode<Response>(response_body());
  }
  protocol::ByteView request_body() const { return body_; }
  protocol::ByteView response_body() const;

  /// The status of a resource that the response does not mention.
  const ApiError& unanswered() const { return unanswered_; }
  /// The error of a response or of one of its entries, which may be null.
  template <class Result>
  ApiError status_of(const Result* result) const {
    if (result == nullptr || reply_ == nullptr) return unanswered_;
    ApiError status{result->error_code};
    if constexpr (requires { result->error_message.value_or(""); }) status.message = result->error_message.value_or("");
    return status;
  }

  const Node& node() const { return node_; }
  const std::string& principal() const { return source_.principal; }
  /// Whether the client has no right that could allow this request on the resource.
  bool lacks_right(AclResource resource) const;
  /// The metadata as this broker knew it when the request arrived.
  const MetadataImage& before() const { return *before_; }
  /// Null until the connection has sent an OffsetCommit without membership.
  StandaloneCommits* standalone_commits() const { return standalone_commits_.get(); }

  /// Replaces the API's name, for an API with several operations. It must live as long as the program.
  void set_operation(std::string_view operation) { source_.operation = operation; }
  /// Records an entry about a resource that ACLs can name.
  void record(AclResource resource, AuditEntry entry);
  /// Records an entry about another kind of resource, which the rights on the cluster cover.
  void record(AuditEntry entry);

 private:
  void complete(ReplySlot slot, Completion completion) override;
  void took_effect(ReplySlot slot) override;
  void abandon() override;
  /// Whether the finished request gets lines. The first call decides, and must be on the connection's loop.
  bool needs_record(const Reply* reply);
  /// `cause` says why there is no reply.
  void finish(const Reply* reply, std::string_view cause);

  template <class Message>
  Message decode(protocol::ByteView bytes) {
    protocol::Reader in(bytes);
    Message message;
    return protocol::decode(in, head_.version, arena_, message).has_value() ? message : Message();
  }

  Node& node_;
  const Access access_;
  const AuditRule rule_;
  const ReplyHead head_;
  const ReplyAddress connection_;
  const Permissions permissions_;
  const std::shared_ptr<StandaloneCommits> standalone_commits_;
  const std::shared_ptr<const MetadataImage> before_;
  const protocol::Bytes body_;
  ByteShare held_;
  AuditSource source_;
  protocol::Arena arena_;
  const Reply* reply_ = nullptr;  // while the rule runs
  ApiError unanswered_;
  std::optional<bool> needs_record_;
};

/// Whether a finished OffsetCommit that is_offset_reset() selected still counts as a reset. Call it once, on the
/// connection's loop, so that pipelined commits are judged in order.
bool confirm_offset_reset(AuditedExchange& exchange);

}  // namespace braid::broker
