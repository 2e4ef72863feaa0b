#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <cstdint>
#include <map>
#include <string>

#include "broker/transport/address_book.h"
#include "broker/transport/dial.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class Authentication;
struct SaslClientCredentials;

/// A connection to another broker that is ready for requests.
struct PeerLink {
  Stream stream;
  protocol::Instant reusable_until;  // well before its SASL session expires
  boost::asio::ip::address reached;
  protocol::Instant idle_since = {};
};

/// Opens connections to other brokers, secured as the inter-broker listener requires. While DNS fails, it uses a
/// broker's remembered address. Lane only, and it must stay alive while the lane runs.
class PeerConnector {
 public:
  /// All arguments must outlive this object.
  PeerConnector(boost::asio::io_context& loop, const Authentication& authentication, const protocol::Clock& clock)
      : loop_(loop), authentication_(authentication), clock_(clock) {}

  /// Says which broker is expected at each address, and keeps resolving their names from now on.
  void set_brokers(std::string cluster_id, std::map<HostPort, std::int32_t> brokers);
  const std::map<HostPort, std::int32_t>& brokers() const { return brokers_; }

  boost::asio::awaitable<protocol::Result<PeerLink>> connect(HostPort address, protocol::Instant deadline);
  /// Whether DNS has since given the host other addresses, so that the link may lead to another broker or to nobody.
  bool has_moved(const std::string& host, const PeerLink& link);
  /// Sends a frame, and returns the response frame without its size prefix.
  boost::asio::awaitable<protocol::Result<protocol::Bytes>> round_trip(Stream& stream, protocol::ByteView request,
                                                                       protocol::Instant deadline);

 private:
  /// `sasl` is null for a listener without SASL.
  boost::asio::awaitable<protocol::Result<PeerLink>> connect_as(const SaslClientCredentials* sasl, HostPort address,
                                                                protocol::Instant deadline);
  boost::asio::awaitable<void> keep_resolving();
  boost::asio::awaitable<protocol::Result<void>> check_identity(Stream& stream, std::int32_t broker,
                                                                protocol::Instant deadline);
  Stream::Timeout time_until(protocol::Instant deadline) const;

  boost::asio::io_context& loop_;
  const Authentication& authentication_;
  const protocol::Clock& clock_;
  AddressBook addresses_;
  std::string cluster_id_;
  std::map<HostPort, std::int32_t> brokers_;
  bool is_resolving_ = false;
};

}  // namespace braid::broker
