#pragma once

#include <initializer_list>
#include <string_view>

#include "broker/logging/log_fields.h"

namespace braid::broker {

/// Logs a warning the first time that this process sees `message`. Messages are remembered, so they must come from a
/// fixed set: text that a client chooses belongs in `fields`. Any thread.
void warn_once(std::string_view component, std::string_view message, std::initializer_list<LogField> fields = {});

}  // namespace braid::broker
