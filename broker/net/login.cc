#include "broker/net/login.h"

#include <utility>

#include "broker/api/security/sasl_round.h"
#include "broker/config/excerpt.h"
#include "broker/net/bare_frame.h"
#include "broker/net/limits.h"
#include "broker/security/sasl/authentication.h"
#include "broker/security/sasl/sasl_session.h"

namespace braid::broker {
namespace {

/// Without request headers, Kafka sends nothing for the last message of GSSAPI, or for a failure.
Completion bare_gssapi_token(const SaslResponse& response) {
  if (response.token.empty()) return NoReply{};
  return bare_frame(protocol::as_bytes(response.token));
}

}  // namespace

Login::Login(const ListenerSecurity& security, std::shared_ptr<ByteBudget> memory, Workers* workers,
             const protocol::Clock& clock, ClientFacts& client)
    : security_(security), client_(client), memory_(std::move(memory)), deadline_(clock.now() + security.timeout) {
  if (security.sasl) sasl_ = std::make_unique<SaslSession>(*security.sasl, security.counters, clock, workers);
  client_.sasl = sasl_.get();
}

Login::~Login() = default;

bool Login::holds_too_much(std::size_t held_bytes) const {
  return is_pending() && held_bytes > kLoginBytesPerConnection && memory_->used_bytes() > memory_->limit_bytes();
}

Login::Progress Login::accept_tls(const std::optional<std::string>& subject) {
  if (sasl_) return Progress::kNone;  // SASL decides the principal
  if (subject) {
    const std::optional<std::string> user = security_.principal_rules.user_name(*subject);
    if (!user) {
      count_failure();
      certificate_failure_ =
          std::string("ssl.principal.mapping.rules gives no user name for ").append(excerpt(*subject));
      return Progress::kFailed;
    }
    client_.principal = "User:" + *user;
  }
  ++security_.counters.successful;
  deadline_.reset();
  return Progress::kSucceeded;
}

bool Login::is_in_round() const { return sasl_ && sasl_->is_in_round(); }

bool Login::admit(const ReceivedRequest& request, RequestPipeline& pipeline, protocol::Instant now) {
  if (!sasl_) return true;
  if (!sasl_->expects_raw_token()) return sasl_->admit(protocol::Reader(request.frame).i16(), request.arrived_at);
  const std::string_view token = protocol::as_text(request.frame);
  if (sasl_->needs_worker()) {
    authenticate_on_worker(*sasl_, token, pipeline.address(), pipeline.reserve(), bare_gssapi_token);
  } else if (const SaslResponse response = sasl_->authenticate(token); !sasl_->has_failed()) {
    pipeline.complete(pipeline.reserve(), bare_frame(protocol::as_bytes(response.token)), now);
  }
  return false;
}

Login::Progress Login::poll() {
  if (!sasl_) return Progress::kNone;
  client_.token_id = sasl_->delegation_token_id();
  client_.has_scram_password = sasl_->uses_scram_password();
  if (sasl_->has_failed()) return Progress::kFailed;
  if (!is_pending() || sasl_->principal().empty()) return Progress::kNone;
  client_.principal = sasl_->principal();
  deadline_.reset();
  return Progress::kSucceeded;
}

const std::string& Login::failure() const { return sasl_ ? sasl_->failure() : certificate_failure_; }

// The delay slows password guessing. A certificate cannot be guessed.
std::chrono::milliseconds Login::failure_delay() const {
  return sasl_ ? security_.failure_delay : std::chrono::milliseconds(0);
}

void Login::count_failure() {
  if (failure().empty()) ++security_.counters.failed;
}

}  // namespace braid::broker
