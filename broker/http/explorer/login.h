#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <unordered_map>
#include <variant>

#include "broker/api/node.h"
#include "broker/http/http_server.h"
#include "broker/logging/log_rate.h"

namespace braid::broker {

/// HTTP Basic authentication with the passwords of the broker's PLAIN and SCRAM users, and HTTP Negotiate with Kerberos
/// tickets. Used on the lane.
class ExplorerLogin {
 public:
  /// A principal, or the response that rejects the request.
  using Outcome = std::variant<std::string, HttpReply>;

  /// The node must outlive this object.
  explicit ExplorerLogin(const Node& node) : node_(node) {}

  /// False if clients must authenticate but none has a password or a ticket for HTTP, as with mutual TLS alone.
  bool is_possible() const;
  /// The principal is anonymous if no listener authenticates. The request must outlive the call.
  boost::asio::awaitable<Outcome> identify(const HttpRequest& request);

 private:
  boost::asio::awaitable<Outcome> verify(const HttpRequest& request);
  boost::asio::awaitable<Outcome> verify_ticket(const HttpRequest& request);
  boost::asio::awaitable<Outcome> reject(const HttpRequest& request, std::string cause);
  void log_failure(const HttpRequest& request, const std::string& cause);
  HttpReply login_required(const HttpRequest& request) const;

  const Node& node_;
  /// Principals by Authorization header, because a page sends many requests and checking a password is slow by design.
  std::unordered_map<std::string, std::string> verified_;
  std::shared_ptr<const SecurityImage> verified_against_;
  std::size_t checks_in_progress_ = 0;
  LogRate failure_rate_;
};

}  // namespace braid::broker
