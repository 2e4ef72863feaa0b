#include "broker/security/acl/host_pattern.h"

#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/asio/ip/network_v6.hpp>

#include "broker/config/value.h"
#include "broker/security/acl/acl.h"

namespace braid::broker {
namespace {

namespace ip = boost::asio::ip;

/// Drops the scope of an IPv6 address, and unwraps an IPv4-mapped one.
std::optional<ip::address> parse_address(std::string_view text) {
  boost::system::error_code error;
  ip::address address = ip::make_address(text.substr(0, text.find('%')), error);
  if (error) return std::nullopt;
  if (address.is_v6() && address.to_v6().is_v4_mapped()) address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
  return address;
}

struct CidrBlock {
  ip::address address;
  unsigned short prefix_bits = 0;

  bool contains(const ip::address& host) const {
    return host.is_v4() == address.is_v4() && masked(host) == masked(address);
  }
  ip::address masked(const ip::address& host) const {
    if (host.is_v4()) return ip::network_v4(host.to_v4(), prefix_bits).network();
    return ip::network_v6(host.to_v6(), prefix_bits).network();
  }
};

std::optional<CidrBlock> parse_block(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const auto address = parse_address(text.substr(0, slash));
  const auto bits = parse_integer(text.substr(slash + 1));
  if (!address || !bits || *bits < 0 || *bits > (address->is_v4() ? 32 : 128)) return std::nullopt;
  return CidrBlock{*address, static_cast<unsigned short>(*bits)};
}

}  // namespace

bool host_matches(std::string_view pattern, std::string_view host) {
  if (pattern == kAclWildcard || pattern == host) return true;
  const auto address = parse_address(host);
  if (!address) return false;
  const auto block = parse_block(pattern);
  return block ? block->contains(*address) : parse_address(pattern) == address;
}

bool is_cidr_block(std::string_view text) { return parse_block(text).has_value(); }

std::optional<std::string> canonical_address(std::string_view text) {
  const auto address = parse_address(text);
  if (!address) return std::nullopt;
  return address->to_string();
}

}  // namespace braid::broker
