#include "broker/http/explorer/host_check.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <cstdint>

#include "broker/config/value.h"
#include "broker/http/explorer/query.h"

namespace braid::broker {

bool is_allowed_host(std::string_view header, std::span<const std::string> allowed_names) {
  std::string_view host = header;
  const std::size_t colon = host.rfind(':');
  if (colon != std::string_view::npos && parse_decimal(host.substr(colon + 1), 0, UINT16_MAX))
    host = host.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  boost::system::error_code not_an_address;
  boost::asio::ip::make_address(std::string(host), not_an_address);
  const auto matches = [host](std::string_view name) { return equal_ignoring_case(host, name); };
  return !not_an_address || matches("localhost") || std::ranges::any_of(allowed_names, matches);
}

}  // namespace braid::broker
