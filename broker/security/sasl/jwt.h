#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The readable parts of a JSON Web Token. Nothing in them has been verified.
struct UnverifiedJwt {
  boost::json::object header;
  boost::json::object claims;
  protocol::Bytes signature;  // empty if it is missing or not base64
};
std::optional<UnverifiedJwt> parse_jwt(std::string_view token);

/// An empty object if the text is not a JSON object.
boost::json::object parse_oauth_object(std::string_view text);

/// Empty if the member is missing or not a string.
std::string_view string_claim(const boost::json::object& object, std::string_view name);

/// Nothing if the member is missing or not a number of seconds.
std::optional<protocol::WallTime> time_claim(const boost::json::object& object, std::string_view name);

}  // namespace braid::broker
