#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/address.h"
#include "broker/client/frames.h"
#include "broker/client/inbox.h"
#include "broker/security/sasl/client_login.h"

namespace braid::client {

inline constexpr std::int16_t kFetchByIdVersion = 13;

/// A blocking connection to one broker, with one call at a time. A network error or timeout closes it and is
/// retriable; it can then be opened again. A SASL session is renewed between requests. One thread.
class Connection {
 public:
  Connection(Address address, std::string client_id)
      : address_(std::move(address)), client_id_(std::move(client_id)), login_(address_.security) {}

  /// Connects, performs the TLS handshake and the SASL login, and asks for the broker's API versions. If the name has
  /// several addresses, it passes over those that refuse, do not accept or do not respond.
  Outcome<> open(const Deadline& deadline);
  /// False also if the broker has closed the connection since the last request.
  bool is_open() const;

  const Address& address() const { return address_; }
  const std::string& client_id() const { return client_id_; }
  /// The newest version that both sides support.
  Outcome<std::int16_t> version_of(protocol::ApiKey key) const;
  /// Whether the broker has this version, which may be newer than the one that call() uses.
  bool serves(protocol::ApiKey key, std::int16_t version) const;
  /// Whether the broker also has the Fetch version that identifies topics by id.
  bool fetches_by_topic_id() const { return serves(protocol::ApiKey::kFetch, kFetchByIdVersion); }

  /// Sends a request in that version. The response is valid until the next call.
  template <class Response, class Request>
  Outcome<Response> call(const Request& request, const Deadline& deadline) {
    TRY(const std::int16_t version, version_of(static_cast<protocol::ApiKey>(Request::kApiKey)));
    TRY(const ByteView frame, exchange(prepare(request, version, client_id_), deadline));
    arena_.reset();
    return decode_response<Response>(frame, version, arena_);
  }
  /// Returns the frame of the response without its length prefix. It is valid until the next call.
  Outcome<ByteView> exchange(PreparedRequest request, const Deadline& deadline);
  /// Pipelines the requests, so that all take one round trip. `take` receives each request's index and the frame of its
  /// response, in order. A failure, also one of `take`, closes the connection.
  Outcome<> exchange_all(std::vector<PreparedRequest> requests,
                         const std::function<Outcome<>(std::size_t, ByteView)>& take, const Deadline& deadline);
  /// Exchanges the memory of the last response for `spare`, so that views of that response outlive the next call.
  void keep_response(protocol::Bytes& spare) { response_.swap(spare); }

 private:
  Outcome<> greet(Descriptor socket, const Deadline& deadline);
  Outcome<> negotiate_versions(const Deadline& deadline);
  Outcome<> renew_session(const Deadline& deadline);
  Outcome<> send(const PreparedRequest& request, const Deadline& deadline);
  Outcome<> receive(const Deadline& deadline);
  Outcome<> wait(short events, const Deadline& deadline) const;
  void close();

  const Address address_;
  const std::string client_id_;
  broker::ClientLogin login_;
  bool is_negotiating_ = false;
  Descriptor socket_;
  broker::SocketChannel channel_;
  std::optional<Inbox> inbox_;
  std::map<protocol::ApiKey, std::int16_t> versions_;
  std::map<protocol::ApiKey, std::pair<std::int16_t, std::int16_t>> served_;  // the first and the last version
  std::uint32_t correlation_id_ = 0;
  protocol::Bytes response_;
  protocol::Arena arena_;
};

}  // namespace braid::client
