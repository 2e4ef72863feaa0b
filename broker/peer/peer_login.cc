#include "broker/peer/peer_login.h"

#include <atomic>
#include <boost/asio/error.hpp>
#include <chrono>

#include "broker/peer/limits.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/workers.h"
#include "broker/security/kerberos/kerberos_login.h"
#include "broker/transport/transport_errc.h"

namespace braid::broker {
namespace {

struct GssapiStep {
  protocol::Bytes frame;
  protocol::Result<void> result = protocol::ok();
  std::atomic<bool> is_done = false;
};

/// The queue keeps nothing of a login that has timed out.
void run_gssapi_step(Workers& worker, const std::shared_ptr<SaslClient>& client,
                     const std::shared_ptr<GssapiStep>& step) {
  worker.run([weak_client = std::weak_ptr(client), weak_step = std::weak_ptr(step)] {
    const auto receiver = weak_client.lock();
    const auto pending = weak_step.lock();
    if (!receiver || !pending) return;
    pending->result = receiver->receive(pending->frame);
    pending->is_done = true;
  });
}

}  // namespace

boost::asio::awaitable<protocol::Result<void>> PeerLogin::begin() {
  KerberosTicket::Pointer ticket;
  Backoff backoff(std::chrono::milliseconds(1), kKerberosPollMax);
  while (credentials_.kerberos && !ticket) {
    const auto found = credentials_.kerberos->find_ticket(host_);
    if (found ? found->has_error() : clock_.now() >= deadline_)
      co_return make_error_code(TransportErrc::kerberos_ticket_unavailable);
    if (found) {
      ticket = **found;
    } else {
      co_await delay(backoff.next());
    }
  }
  client_ = std::make_shared<SaslClient>(credentials_, std::move(ticket));
  co_return protocol::ok();
}

boost::asio::awaitable<protocol::Result<void>> PeerLogin::receive(protocol::ByteView frame) {
  if (!credentials_.kerberos) co_return client_->receive(frame);
  const auto step = std::make_shared<GssapiStep>();
  step->frame.assign(frame.begin(), frame.end());
  run_gssapi_step(*credentials_.kerberos_worker, client_, step);
  Backoff backoff(std::chrono::milliseconds(1), kKerberosPollMax);
  while (!step->is_done) {
    if (clock_.now() >= deadline_) co_return boost::system::error_code(boost::asio::error::timed_out);
    co_await delay(backoff.next());
  }
  if (step->result.has_error()) {
    const std::string& remark = client_->server_remark();
    credentials_.kerberos->note_rejection(host_, remark.empty() ? step->result.error().message() : remark);
  }
  co_return step->result;
}

}  // namespace braid::broker
