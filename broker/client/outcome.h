#pragma once

#include <cerrno>
#include <string>
#include <system_error>

#include "broker/runtime/outcome.h"

namespace braid::client {

using broker::Failure;
using broker::Outcome;

/// `what`, followed by the description of an errno value.
inline Failure system_failure(const std::string& what, int error = errno) {
  return {what + ": " + std::generic_category().message(error)};
}

}  // namespace braid::client
