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

HttpReply login_required() {
  return error_response(HttpStatus::kUnauthorized, "log in with the name and password of a PLAIN or SCRAM user");
}

}  // namespace

bool ExplorerLogin::is_possible() const {
  return !node_.authentication.required() || node_.authentication.has_passwords();
}

boost::asio::awaitable<ExplorerLogin::Outcome> ExplorerLogin::identify(const HttpRequest& request) {
  if (!node_.authentication.required()) co_return ClientFacts().principal;
  if (request.authorization.empty()) co_return login_required();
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

  log_failure(request);
  const std::chrono::milliseconds delay(node_.config.integer("connection.failed.authentication.delay.ms"));
  Timer timer(node_.lane.loop(), delay);
  co_await timer.wait();  // never cancelled
  co_return login_required();
}

void ExplorerLogin::log_failure(const HttpRequest& request) {
  if (const auto suppressed = failure_rate_.admit(node_.clock.now()))
    log(LogLevel::kWarning, "http", "explorer login failed: invalid user name or password",
        {{"address", request.address}, {"lines_left_out", std::to_string(*suppressed)}});
}

}  // namespace braid::broker
