#include "broker/transport/http_client.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <exception>
#include <utility>

#include "broker/config/endpoint.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;

asio::awaitable<Result<HttpClientResponse>> request_once(const HttpUrl& server, std::shared_ptr<const TlsContext> tls,
                                                         const HttpClientRequest& request, Stream::Timeout timeout) {
  auto connecting = dial(server.address, std::move(tls), timeout);
  Result<Stream> stream = co_await std::move(connecting);
  if (stream.has_error()) co_return stream.error();
  HttpConnection connection(*std::move(stream), server.authority);
  const Result<void> exchanged = co_await connection.exchange(request, timeout);
  if (exchanged.has_error()) co_return exchanged.error();
  co_return HttpClientResponse{connection.status(), connection.location(), std::move(connection.received())};
}

}  // namespace

std::optional<HttpUrl> parse_http_url(std::string_view text) {
  constexpr std::string_view kSeparator = "://";
  const std::size_t scheme_end = text.find(kSeparator);
  const auto is_control = [](unsigned char c) { return c <= ' ' || c == '\x7f'; };
  if (scheme_end == std::string_view::npos || std::ranges::any_of(text, is_control)) return std::nullopt;
  const std::string scheme = upper_case(text.substr(0, scheme_end));
  if (scheme != "HTTP" && scheme != "HTTPS") return std::nullopt;
  text.remove_prefix(scheme_end + kSeparator.size());
  text = text.substr(0, text.find('#'));
  HttpUrl url{.secure = scheme == "HTTPS", .authority = std::string(text.substr(0, text.find_first_of("/?")))};
  text.remove_prefix(url.authority.size());
  url.target.append(text.starts_with('/') ? "" : "/").append(text);
  const std::string origin = "http://" + url.authority;
  auto endpoint = parse_endpoint(origin);
  if (!endpoint) endpoint = parse_endpoint(origin + (url.secure ? ":443" : ":80"));
  if (!endpoint || endpoint->host.empty()) return std::nullopt;
  url.address = {endpoint->host, endpoint->port};
  return url;
}

std::optional<HttpUrl> resolve_http_url(const HttpUrl& base, std::string_view reference) {
  if (reference.empty()) return std::nullopt;
  if (reference.find(':') < reference.find_first_of("/?#")) return parse_http_url(reference);
  std::string text = base.secure ? "https:" : "http:";
  if (!reference.starts_with("//")) text.append("//").append(base.authority);
  const std::string_view path = std::string_view(base.target).substr(0, base.target.find('?'));
  if (!reference.starts_with('/')) text.append(reference.starts_with('?') ? path : path.substr(0, path.rfind('/') + 1));
  return parse_http_url(text.append(reference));
}

Result<HttpClientResponse> http_request(const HttpUrl& server, std::shared_ptr<const TlsContext> tls,
                                        const HttpClientRequest& request, std::chrono::milliseconds timeout) {
  Result<HttpClientResponse> outcome = boost::system::error_code(asio::error::timed_out);
  asio::io_context loop;
  asio::co_spawn(loop, request_once(server, std::move(tls), request, timeout),
                 [&](const std::exception_ptr& /*none is thrown*/, Result<HttpClientResponse> result) {
                   outcome = std::move(result);
                 });
  loop.run_for(timeout);
  return outcome;
}

}  // namespace braid::broker
