#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <string>
#include <utility>

#include "broker/security/sasl/sasl_client.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Drives a SaslClient from an event loop. Kerberos waits for the KDC and reads files, so that work happens on other
/// threads. They may outlive the loop, and therefore never post to it: the loop polls for their results.
class PeerLogin {
 public:
  /// `credentials` and `clock` must outlive this object. No wait goes beyond `deadline`.
  PeerLogin(const SaslClientCredentials& credentials, std::string host, const protocol::Clock& clock,
            protocol::Instant deadline)
      : credentials_(credentials), host_(std::move(host)), clock_(clock), deadline_(deadline) {}

  boost::asio::awaitable<protocol::Result<void>> begin();
  /// After begin(). It must not be used again after a failure.
  const SaslClient& client() const { return *client_; }
  /// As SaslClient::receive(). `frame` must outlive the call.
  boost::asio::awaitable<protocol::Result<void>> receive(protocol::ByteView frame);

 private:
  const SaslClientCredentials& credentials_;
  const std::string host_;
  const protocol::Clock& clock_;
  const protocol::Instant deadline_;
  std::shared_ptr<SaslClient> client_;
};

}  // namespace braid::broker
