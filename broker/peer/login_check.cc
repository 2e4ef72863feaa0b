#include "broker/peer/login_check.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/logging/log.h"
#include "broker/peer/limits.h"
#include "broker/runtime/spawn.h"
#include "broker/transport/transport_errc.h"

namespace braid::broker {
namespace {

/// A connection that is refused, closed or silent may only mean that the peer is down.
bool is_refused_login(const boost::system::error_code& error) {
  using enum TransportErrc;
  constexpr std::array kRefusals{not_tls,
                                 unexpected_response,
                                 sasl_not_enabled,
                                 sasl_mechanism_not_enabled,
                                 sasl_credentials_rejected,
                                 sasl_server_not_authentic,
                                 stream_not_authorized,
                                 kerberos_ticket_unavailable,
                                 kerberos_exchange_failed};
  return is_certificate_error(error) || std::string_view(error.category().name()) == "openssl" ||
         std::ranges::any_of(kRefusals, [&error](TransportErrc code) { return error == make_error_code(code); });
}

}  // namespace

void LoginCheck::update(const ClusterImage& cluster) {
  const bool is_first = !std::exchange(has_started_, true);
  std::erase_if(live_, [&cluster](const auto& each) {
    const BrokerStatus status = cluster.status(each.first);
    return !status.alive || status.epoch != each.second.epoch;
  });
  for (const auto& [id, broker] : cluster.brokers) {
    if (id == self_ || !broker.status.alive) continue;
    const Peer found{.epoch = broker.status.epoch,
                     .is_older = broker.status.epoch < cluster.status(self_).epoch,
                     .verdict = is_first ? Verdict::kPending : Verdict::kUnreachable};
    Peer& peer = live_.try_emplace(id, found).first->second;
    const Endpoint* const endpoint = broker.endpoint(peers_.listener_name());
    if (endpoint == nullptr) {
      note_refusal(id, "it has no listener named " + peers_.listener_name());
    } else if (!is_secured_) {
      peer.verdict = Verdict::kAccepted;
    } else if (clock_.now() >= peer.next_login && !std::exchange(peer.is_logging_in, true)) {
      spawn(loop_, log_in(id, peer.epoch, HostPort{endpoint->host, endpoint->port}));
    }
  }
}

// Opening a stream also needs ClusterAction. The peer ignores a stream that is closed before its hello.
boost::asio::awaitable<void> LoginCheck::log_in(BrokerId id, BrokerEpoch epoch, HostPort address) {
  auto opening = peers_.open_stream(std::move(address), kLoginCheckTimeout);
  const protocol::Result<Stream> opened = co_await std::move(opening);
  const auto found = live_.find(id);
  if (found == live_.end() || found->second.epoch != epoch) co_return;
  Peer& peer = found->second;
  peer.is_logging_in = false;
  peer.next_login = opened.has_value() ? protocol::Instant::max() : clock_.now() + kLoginCheckRetry;
  if (opened.has_value()) {
    peer.verdict = Verdict::kAccepted;
    is_blamed_ = false;
  } else if (is_refused_login(opened.error())) {
    note_refusal(id, opened.error().message());
  } else if (peer.verdict == Verdict::kPending) {
    peer.verdict = Verdict::kUnreachable;
  }
}

void LoginCheck::note_refusal(BrokerId id, const std::string& cause) {
  is_blamed_ = is_blamed_ || live_.at(id).is_older;
  if (std::exchange(live_.at(id).verdict, Verdict::kRefused) == Verdict::kRefused) return;
  log(LogLevel::kWarning, "security", "cannot log in to a broker", {{"broker", std::to_string(id)}, {"cause", cause}});
  // This broker's password may have been changed since the others accepted it.
  for (auto& [other, peer] : live_)
    if (peer.verdict == Verdict::kAccepted) peer.next_login = {};
}

// A refusal does not say which side is misconfigured. It counts against the process that started later, so that new
// brokers do not make the working ones unready, unless a broker is refused by several and accepted by none. The restart
// of a peer does not clear the blame.
std::string_view LoginCheck::unready_reason() const {
  const auto count = [this](Verdict verdict, bool only_older) {
    return std::ranges::count_if(live_, [verdict, only_older](const auto& each) {
      return each.second.verdict == verdict && (each.second.is_older || !only_older);
    });
  };
  const auto accepted = count(Verdict::kAccepted, false);
  if (count(Verdict::kRefused, true) > accepted ||
      (accepted == 0 && count(Verdict::kRefused, false) > (is_blamed_ ? 0 : 1)))
    return "the broker cannot log in to the other brokers";
  return accepted == 0 && count(Verdict::kPending, true) > 0 ? "the broker is logging in to the other brokers" : "";
}

}  // namespace braid::broker
