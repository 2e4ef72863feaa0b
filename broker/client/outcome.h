#pragma once

#include <boost/system/result.hpp>
#include <cerrno>
#include <concepts>
#include <string>
#include <system_error>
#include <utility>

#include "protocol/base/result.h"
#include "protocol/messages/error_code.h"

namespace braid::client {

/// Why an operation failed, in words for the user.
struct Failure {
  std::string message;
  bool retriable = false;  // a broker is gone or a leader has moved, so the operation may succeed elsewhere
  protocol::ErrorCode code = protocol::ErrorCode::kNone;  // if a broker returned one
};

/// A value or a Failure. Works with TRY and TRY_DO. Unlike protocol::Result it carries text, because a client
/// reports the errors of other programs.
template <class T = void>
class [[nodiscard]] Outcome : public boost::system::result<T, Failure> {
 public:
  using Base = boost::system::result<T, Failure>;

  Outcome() = default;
  // NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload): both are returned without a cast.
  Outcome(Failure failure) : Base(boost::system::in_place_error, std::move(failure)) {}
  template <std::convertible_to<T> Value>
  Outcome(Value&& value) : Base(boost::system::in_place_value, std::forward<Value>(value)) {}
  // NOLINTEND(google-explicit-constructor, bugprone-forwarding-reference-overload)
};

/// `what`, followed by the description of an errno value.
inline Failure system_failure(const std::string& what, int error = errno) {
  return {what + ": " + std::generic_category().message(error)};
}

}  // namespace braid::client
