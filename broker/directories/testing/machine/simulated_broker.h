#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <thread>

#include "broker/client/frames.h"
#include "broker/testing/test_node.h"
#include "protocol/base/check.h"

namespace braid::broker {

/// A response with the memory that it points into.
template <class Response>
struct OwnedResponse {
  protocol::Bytes bytes;
  protocol::Arena arena;
  Response message;
};

/// The bytes that a connection would send now, or nothing if it would close because a mapping was revoked.
std::optional<protocol::Bytes> transmit(const Reply& reply);

/// `bytes` is the frame without its length.
template <class Response>
std::unique_ptr<OwnedResponse<Response>> decode_owned(protocol::Bytes bytes, std::int16_t version) {
  auto response = std::make_unique<OwnedResponse<Response>>();
  response->bytes = std::move(bytes);
  auto decoded = client::decode_response<Response>(response->bytes, version, response->arena);
  protocol::check(decoded.has_value(), "a response decodes");
  response->message = *std::move(decoded);
  return response;
}

/// Null if the connection would close.
template <class Request, class Response>
std::unique_ptr<OwnedResponse<Response>> receive(const Reply& reply, std::int16_t version) {
  std::optional<protocol::Bytes> bytes = transmit(reply);
  if (!bytes) return nullptr;
  bytes->erase(bytes->begin(), bytes->begin() + protocol::kFramePrefixBytes);
  return decode_owned<Response>(*std::move(bytes), version);
}

/// A broker process: a TestNode on a thread of its own, which other threads call. For deterministic threads only.
class SimulatedBroker {
 public:
  /// The volumes must outlive this object.
  explicit SimulatedBroker(Volumes& volumes) : volumes_(volumes) {}

  /// Returns when it serves.
  void start(const TestNode::Settings& settings);
  /// Fails the requests in flight. Without `closes_stores`, the next start recovers as after a crash.
  void stop(bool closes_stores);

  /// Nothing if the broker is down, or stops before it responds. The reply must be destroyed before stop().
  std::optional<Reply> exchange(protocol::Bytes frame);
  /// Null instead.
  template <class Response, class Request>
  std::unique_ptr<OwnedResponse<Response>> call(const Request& request, std::int16_t version) {
    const std::optional<Reply> reply = exchange(frame_of(request, version));
    return reply ? receive<Request, Response>(*reply, version) : nullptr;
  }

  /// Null while it is down.
  Node* node() const { return node_ == nullptr ? nullptr : &node_->node(); }

 private:
  struct Call {
    std::uint64_t number = 0;
    std::optional<Completion> completion = {};
    bool has_ended = false;
  };

  void serve(const TestNode::Settings& settings);
  void deliver();

  Volumes& volumes_;
  TestNode* node_ = nullptr;
  std::list<Call> calls_;
  bool stopping_ = false;
  bool closes_stores_ = false;
  std::thread thread_;
};

}  // namespace braid::broker
