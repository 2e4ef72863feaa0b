#pragma once

#include <boost/system/result.hpp>
#include <concepts>
#include <string>
#include <utility>

#include "protocol/base/result.h"

namespace braid::broker {

/// Why a security setting, certificate or credential was rejected. It is written to the log, so it holds no secret.
struct SecurityProblem {
  std::string text;
};

/// A value or a SecurityProblem. Works with TRY and TRY_DO.
template <class T = void>
class [[nodiscard]] OrProblem : public boost::system::result<T, SecurityProblem> {
 public:
  using Base = boost::system::result<T, SecurityProblem>;

  OrProblem() = default;
  // NOLINTBEGIN(google-explicit-constructor, bugprone-forwarding-reference-overload): both are returned without a cast.
  OrProblem(SecurityProblem problem) : Base(boost::system::in_place_error, std::move(problem)) {}
  template <std::convertible_to<T> Value>
  OrProblem(Value&& given) : Base(boost::system::in_place_value, std::forward<Value>(given)) {}
  // NOLINTEND(google-explicit-constructor, bugprone-forwarding-reference-overload)
};

}  // namespace braid::broker
