#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "broker/api/request.h"
#include "broker/net/request_pipeline.h"
#include "broker/net/request_reader.h"
#include "broker/runtime/byte_budget.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class Workers;
struct ListenerSecurity;

/// Establishes who the client of a TLS or SASL listener is, and writes that into its ClientFacts. One thread.
///
/// - The login is pending until a certificate or a SASL exchange has given a principal, and is never pending again.
/// - While it is pending, the connection has a deadline and the request memory of memory(), so that it cannot make
///   authenticated clients wait.
/// - With SASL, every frame passes admit(), also after the login, because a session expires and can be renewed.
class Login {
 public:
  enum class Progress : std::uint8_t { kNone, kSucceeded, kFailed };

  /// `security`, the clock and the client must outlive this object. Kerberos tickets are checked on `workers`.
  Login(const ListenerSecurity& security, std::shared_ptr<ByteBudget> memory, Workers* workers,
        const protocol::Clock& clock, ClientFacts& client);
  ~Login();

  bool is_pending() const { return deadline_.has_value(); }
  bool has_timed_out(protocol::Instant now) const { return deadline_ && now >= *deadline_; }
  ByteBudget& memory() const { return *memory_; }
  /// Whether a pending login that holds this much must fail, because others need the memory.
  bool holds_too_much(std::size_t held_bytes) const;

  /// Takes the result of the TLS handshake: the subject of the client's certificate, if it sent one.
  Progress accept_tls(const std::optional<std::string>& subject);

  /// Whether a worker is checking a SASL message. The size limit of the next frame depends on the result.
  bool is_in_round() const;
  /// Returns whether the frame is a request that may start. Otherwise it was forbidden, or it was a SASL message
  /// without a request header, whose response is in the pipeline. poll() must follow in each case.
  bool admit(const ReceivedRequest& request, RequestPipeline& pipeline, protocol::Instant now);
  /// Applies what the last SASL message has decided. kSucceeded is returned once.
  Progress poll();

  /// Why the client was rejected; empty if it was not. SASL may know that before it reports kFailed.
  const std::string& failure() const;
  /// How long the last response and the close wait after kFailed.
  std::chrono::milliseconds failure_delay() const;
  /// Counts a failed authentication for a cause that this object does not see, unless it has counted one.
  void count_failure();

 private:
  const ListenerSecurity& security_;
  ClientFacts& client_;
  const std::shared_ptr<ByteBudget> memory_;
  std::unique_ptr<SaslSession> sasl_;  // null on an SSL listener
  std::optional<protocol::Instant> deadline_;
  std::string certificate_failure_;
};

}  // namespace braid::broker
