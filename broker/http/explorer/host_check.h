#pragma once

#include <span>
#include <string>
#include <string_view>

namespace braid::broker {

/// Whether a Host header names an IP address, localhost or one of `allowed_names`, with any port. Other names are
/// rejected because a web page can point its own name at this listener (DNS rebinding) and then read the records.
bool is_allowed_host(std::string_view header, std::span<const std::string> allowed_names);

}  // namespace braid::broker
