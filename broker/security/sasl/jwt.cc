#include "broker/security/sasl/jwt.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <utility>

#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/limits.h"

namespace braid::broker {

boost::json::object parse_oauth_object(std::string_view text) {
  boost::system::error_code error;
  boost::json::value parsed = boost::json::parse(text, error);
  if (error || !parsed.is_object()) return {};
  return std::move(parsed.get_object());
}

std::optional<UnverifiedJwt> parse_jwt(std::string_view token) {
  if (token.size() > kBearerTokenBytesMax || std::ranges::count(token, '.') != 2) return std::nullopt;
  const std::size_t dot = token.find('.');
  const auto header = from_jwt_base64(token.substr(0, dot));
  const auto claims = from_jwt_base64(token.substr(dot + 1, token.rfind('.') - dot - 1));
  const auto signature = from_jwt_base64(token.substr(token.rfind('.') + 1));
  if (!header || !claims) return std::nullopt;
  return UnverifiedJwt{parse_oauth_object(protocol::as_text(*header)), parse_oauth_object(protocol::as_text(*claims)),
                       signature.value_or(protocol::Bytes())};
}

std::string_view string_claim(const boost::json::object& object, std::string_view name) {
  const boost::json::value* const value = object.if_contains(name);
  if (value == nullptr || !value->is_string()) return {};
  return {value->get_string().data(), value->get_string().size()};
}

std::optional<protocol::WallTime> time_claim(const boost::json::object& object, std::string_view name) {
  constexpr double kSecondsMax = 1e12;
  const boost::json::value* const value = object.if_contains(name);
  if (value == nullptr || !value->is_number()) return std::nullopt;
  return protocol::WallTime{static_cast<std::int64_t>(std::clamp(value->to_number<double>(), 0.0, kSecondsMax) * 1000)};
}

}  // namespace braid::broker
