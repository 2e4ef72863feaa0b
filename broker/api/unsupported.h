#pragma once

#include <string>
#include <string_view>

#include "broker/api/request.h"
#include "broker/config/excerpt.h"
#include "broker/logging/warn_once.h"

namespace braid::broker {

/// Tells the operator, once per feature, that a client needs something that this broker lacks. `feature` is a constant.
template <class Message>
void warn_unsupported(std::string_view feature, const KeptRequest<Message>& request) {
  warn_once("api", "a client requested an unsupported feature: " + std::string(feature),
            {{"client_id", excerpt(request.client_id)}, {"address", request.client.host}});
}

}  // namespace braid::broker
