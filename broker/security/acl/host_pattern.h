#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace braid::broker {

/// Whether `pattern`, which is `*`, an IP address or a CIDR block, covers the client address `host`. Addresses are
/// compared by value, so `::1` equals `0:0:0:0:0:0:0:1`.
bool host_matches(std::string_view pattern, std::string_view host);

bool is_cidr_block(std::string_view text);

/// One spelling for each IP address. None if `text` is not an address.
std::optional<std::string> canonical_address(std::string_view text);

}  // namespace braid::broker
