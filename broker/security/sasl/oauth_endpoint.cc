#include "broker/security/sasl/oauth_endpoint.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <exception>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/endpoint.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/limits.h"
#include "broker/transport/tls_context.h"

namespace braid::broker {

namespace asio = boost::asio;

OrProblem<OAuthEndpoint> OAuthEndpoint::load(const SecurityConfig& config, std::string_view key,
                                             const JaasOptions& options) {
  const SecurityProblem malformed = config.problem(key, "OAUTHBEARER needs an https://, http:// or file: URL here");
  std::string_view url = config.text(key);
  OAuthEndpoint endpoint;
  if (url.starts_with("file:")) {
    endpoint.path_ = url.substr(url.find(':') + (url.starts_with("file:///") ? 3 : 1));
    return endpoint;
  }
  const bool secure = url.starts_with("https://");
  if (!secure && !url.starts_with("http://")) return malformed;
  url.remove_prefix(url.find('/') + 2);
  endpoint.authority_ = url.substr(0, url.find('/'));
  endpoint.path_ = url.substr(endpoint.authority_.size());
  if (endpoint.path_.empty()) endpoint.path_ += '/';
  const std::string origin = "http://" + endpoint.authority_;
  auto parsed = parse_endpoint(origin);
  if (!parsed) parsed = parse_endpoint(origin + (secure ? ":443" : ":80"));
  if (!parsed || parsed->host.empty()) return malformed;
  endpoint.address_ = {parsed->host, parsed->port};
  if (!secure) return endpoint;

  Config tls_options;
  for (const auto& [name, value] : options) tls_options.set({name, value, ConfigOrigin::kFile, "a JAAS option"});
  TRY(endpoint.tls_, load_client_tls(tls_options, ""));
  return endpoint;
}

OrProblem<std::string> OAuthEndpoint::get() const {
  if (!is_file()) return fetch("GET", "", "");
  TextFile file = load_text_file(path_);
  if (!file.problem.empty()) return SecurityProblem{file.problem};
  return std::move(file.text);
}

OrProblem<std::string> OAuthEndpoint::post(std::string_view basic_credentials, std::string_view form) const {
  std::string headers = "Content-Type: application/x-www-form-urlencoded\r\n";
  headers.append("Content-Length: ").append(std::to_string(form.size())).append("\r\n");
  headers.append("Authorization: Basic ").append(sasl_base64(protocol::as_bytes(basic_credentials))).append("\r\n");
  return fetch("POST", headers, form);
}

OrProblem<std::string> OAuthEndpoint::fetch(std::string_view method, std::string_view headers,
                                            std::string_view body) const {
  std::string request(method);
  request.append(" ").append(path_).append(" HTTP/1.1\r\nHost: ").append(authority_);
  request.append("\r\nUser-Agent: braid\r\nAccept: application/json\r\nConnection: close\r\n");
  request.append(headers).append("\r\n").append(body);
  OrProblem<std::string> outcome = SecurityProblem{"the request timed out"};
  asio::io_context loop;
  asio::co_spawn(loop, exchange(request),
                 [&](const std::exception_ptr& /*none is thrown*/, OrProblem<std::string> result) {
                   outcome = std::move(result);
                 });
  loop.run_for(kOAuthFetchTimeout);
  return outcome;
}

asio::awaitable<OrProblem<std::string>> OAuthEndpoint::exchange(std::string_view request) const {
  namespace http = boost::beast::http;
  constexpr std::uint32_t kChunkBytes = 64 * 1024;
  auto connecting = dial(address_, tls_, kOAuthFetchTimeout);
  protocol::Result<Stream> stream = co_await std::move(connecting);
  if (stream.has_error()) co_return SecurityProblem{stream.error().message()};
  const protocol::Result<void> sent = co_await stream->write_all(protocol::as_bytes(request), Stream::kNoTimeout);
  boost::system::error_code error = sent.error();

  http::response_parser<http::string_body> parser;
  parser.eager(true);
  parser.header_limit(kChunkBytes);
  protocol::Bytes chunk(kChunkBytes);
  std::string unparsed;
  for (std::size_t total = 0; !error && !parser.is_done();) {
    const protocol::Result<std::size_t> received = co_await stream->read_some(chunk, Stream::kNoTimeout);
    if (received.has_error()) {
      error = received.error();
      if (error == asio::error::eof && parser.is_header_done()) parser.put_eof(error);
      break;
    }
    total += *received;
    if (total > kOAuthDocumentBytesMax) co_return SecurityProblem{"the response is too large"};
    unparsed.append(protocol::as_text(chunk).substr(0, *received));
    unparsed.erase(0, parser.put(asio::const_buffer(unparsed.data(), unparsed.size()), error));
    if (error == http::error::need_more) error.clear();
  }
  if (error) co_return SecurityProblem{error.message()};
  const std::string status = std::to_string(parser.get().result_int());
  if (status != "200") co_return SecurityProblem{"the response has HTTP status " + status};
  co_return std::move(parser.get().body());
}

}  // namespace braid::broker
