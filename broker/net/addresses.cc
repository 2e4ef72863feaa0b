#include "broker/net/addresses.h"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/logging/log.h"

namespace braid::broker {

std::string address_text(const boost::asio::ip::address& address) {
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    return boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6()).to_string();
  return address.to_string();
}

boost::asio::awaitable<ConnectionLimits> resolve_overrides(ConnectionLimits limits) {
  const auto executor = co_await boost::asio::this_coro::executor;
  boost::asio::ip::tcp::resolver resolver(executor);
  const auto configured = std::exchange(limits.per_address_overrides, {});
  for (const auto& item : configured) {
    std::string host = item.first;
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    boost::system::error_code error;
    const auto literal = boost::asio::ip::make_address(host, error);
    if (!error) {
      limits.per_address_overrides.insert_or_assign(address_text(literal), item.second);
      continue;
    }
    auto lookup = resolver.async_resolve(host, "", boost::asio::redirect_error(boost::asio::use_awaitable, error));
    const auto entries = co_await std::move(lookup);
    if (error)
      log(LogLevel::kWarning, "net", "cannot resolve a host in max.connections.per.ip.overrides; ignoring it",
          {{"host", excerpt(host)}, {"error", error.message()}});
    for (const auto& entry : entries)
      limits.per_address_overrides.emplace(address_text(entry.endpoint().address()), item.second);
  }
  co_return limits;
}

}  // namespace braid::broker
