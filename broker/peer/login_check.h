#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "broker/cluster/model/cluster_image.h"
#include "broker/peer/peers.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Finds out whether the other brokers accept this broker's TLS and SASL settings. Working replication does not show
/// that, because only one of two brokers opens their stream. Lane only, and it must stay alive while the lane runs.
class LoginCheck {
 public:
  /// The references must outlive this object.
  LoginCheck(boost::asio::io_context& loop, Peers& peers, const protocol::Clock& clock, BrokerId self, bool is_secured)
      : loop_(loop), peers_(peers), clock_(clock), self_(self), is_secured_(is_secured) {}

  /// Starts the logins that are due. Call it periodically, once this broker is registered.
  void update(const ClusterImage& cluster);
  /// Empty if the logins are no reason to be unready.
  std::string_view unready_reason() const;

 private:
  enum class Verdict : std::uint8_t { kPending, kUnreachable, kAccepted, kRefused };
  struct Peer {
    BrokerEpoch epoch = 0;
    bool is_older = false;  // its process has registered before this one
    Verdict verdict = Verdict::kUnreachable;
    bool is_logging_in = false;
    protocol::Instant next_login = {};
  };

  boost::asio::awaitable<void> log_in(BrokerId id, BrokerEpoch epoch, HostPort address);
  void note_refusal(BrokerId id, const std::string& cause);

  boost::asio::io_context& loop_;
  Peers& peers_;
  const protocol::Clock& clock_;
  const BrokerId self_;
  const bool is_secured_;
  bool has_started_ = false;
  bool is_blamed_ = false;  // an older process has refused it, and none has accepted it since
  std::map<BrokerId, Peer> live_;
};

}  // namespace braid::broker
