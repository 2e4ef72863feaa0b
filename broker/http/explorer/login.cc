#include "broker/http/explorer/login.h"

#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/config/value.h"
#include "broker/http/explorer/limits.h"
#include "broker/http/explorer/response.h"
#include "broker/logging/log.h"
#include "broker/runtime/timer.h"
#include "broker/security/kerberos/kerberos_acceptor.h"
#include "broker/security/sasl/authentication.h"
#include "broker/security/sasl/crypto.h"

namespace braid::broker {
namespace {

/// RFC 7617. Returns the principal.
std::optional<std::string> check_basic_credentials(const Authentication& authentication, std::string_view header) {
  constexpr std::string_view kScheme = "Basic ";
  if (!equal_ignoring_case(header.substr(0, kScheme.size()), kScheme)) return std::nullopt;
  const auto decoded = from_sasl_base64(trimmed(header.substr(kScheme.size())));
  if (!decoded) return std::nullopt;
  const std::string_view text = protocol::as_text(*decoded);
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  return authentication.check_password(text.substr(0, colon), text.substr(colon + 1));
}

constexpr std::string_view kNegotiateScheme = "Negotiate ";

bool has_negotiate_token(const HttpRequest& request) {
  return equal_ignoring_case(std::string_view(request.authorization).substr(0, kNegotiateScheme.size()),
                             kNegotiateScheme);
}

/// RFC 4559. Kerberos needs only one round.
Outcome<KerberosAcceptor::Login> check_negotiate_token(const KerberosAcceptor& acceptor, std::string_view header) {
  const auto token = from_sasl_base64(trimmed(header.substr(kNegotiateScheme.size())));
  if (!token) return Failure{"the Negotiate token is not base64"};
  if (protocol::as_text(*token).find("NTLMSSP") != std::string_view::npos)
    return Failure{"the client sent NTLM, because it has no Kerberos ticket for HTTP/HOST"};
  GssContext context;
  return acceptor.accept(context, protocol::as_text(*token));
}

}  // namespace

bool ExplorerLogin::is_possible() const {
  return !node_.authentication.required() || node_.authentication.has_passwords() ||
         node_.authentication.http_kerberos() != nullptr;
}

HttpReply ExplorerLogin::login_required(const HttpRequest& request) const {
  const bool takes_passwords = node_.authentication.has_passwords();
  // A browser whose ticket has failed asks for a password only if it is not invited to negotiate again.
  const bool takes_tickets =
      node_.authentication.http_kerberos() != nullptr && !(takes_passwords && has_negotiate_token(request));
  std::string message = "log in with ";
  if (takes_tickets) {
    request.www_authenticate.emplace_back("Negotiate");
    message += takes_passwords ? "a Kerberos ticket, or with " : "a Kerberos ticket";
  }
  if (takes_passwords) {
    request.www_authenticate.emplace_back(R"(Basic realm="Braid", charset="UTF-8")");
    message += "the name and password of a PLAIN or SCRAM user";
  }
  return error_response(HttpStatus::kUnauthorized, message);
}

boost::asio::awaitable<ExplorerLogin::Outcome> ExplorerLogin::identify(const HttpRequest& request) {
  if (!node_.authentication.required()) co_return ClientFacts().principal;
  if (request.authorization.empty()) co_return login_required(request);
  // A token is valid once, so it is never remembered. The limit on connections bounds these short checks.
  if (node_.authentication.http_kerberos() != nullptr && has_negotiate_token(request))
    co_return co_await verify_ticket(request);
  const auto security = node_.metadata.image()->security;
  if (std::exchange(verified_against_, security) != security || verified_.size() >= kExplorerLoginsMax)
    verified_.clear();
  if (const auto found = verified_.find(request.authorization); found != verified_.end()) co_return found->second;
  if (checks_in_progress_ >= kExplorerRequestsMax)
    co_return error_response(HttpStatus::kUnavailable, "too many concurrent logins; try again");

  ++checks_in_progress_;
  Outcome outcome = co_await verify(request);
  --checks_in_progress_;
  const auto* const principal = std::get_if<std::string>(&outcome);
  if (principal != nullptr && verified_against_ == security) verified_.emplace(request.authorization, *principal);
  co_return outcome;
}

boost::asio::awaitable<ExplorerLogin::Outcome> ExplorerLogin::verify(const HttpRequest& request) {
  std::optional<std::string> principal;
  const auto check = [&] { principal = check_basic_credentials(node_.authentication, request.authorization); };
  co_await node_.workers.finish(node_.lane.loop(), check);
  if (principal) co_return *principal;
  auto rejecting = reject(request, "invalid user name or password");
  co_return co_await std::move(rejecting);
}

boost::asio::awaitable<ExplorerLogin::Outcome> ExplorerLogin::verify_ticket(const HttpRequest& request) {
  broker::Outcome<KerberosAcceptor::Login> login = Failure{};
  const auto check = [&] {
    login = check_negotiate_token(*node_.authentication.http_kerberos(), request.authorization);
  };
  co_await node_.workers.finish(node_.lane.loop(), check);
  if (login.has_error()) {
    auto rejecting = reject(request, login.error().message);
    co_return co_await std::move(rejecting);
  }
  if (!login->reply.empty())
    request.www_authenticate.push_back(
        std::string(kNegotiateScheme).append(sasl_base64(protocol::as_bytes(login->reply))));
  co_return "User:" + login->user;
}

boost::asio::awaitable<ExplorerLogin::Outcome> ExplorerLogin::reject(const HttpRequest& request, std::string cause) {
  log_failure(request, cause);
  const std::chrono::milliseconds delay(node_.config.integer("connection.failed.authentication.delay.ms"));
  Timer timer(node_.lane.loop(), delay);
  co_await timer.wait();  // never cancelled
  co_return login_required(request);
}

void ExplorerLogin::log_failure(const HttpRequest& request, const std::string& cause) {
  if (const auto suppressed = failure_rate_.admit(node_.clock.now()))
    log(LogLevel::kWarning, "http", "explorer login failed: " + cause,
        {{"address", request.address}, {"lines_left_out", std::to_string(*suppressed)}});
}

}  // namespace braid::broker
