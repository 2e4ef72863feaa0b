#include "broker/transport/http_connection.h"

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <optional>

#include "broker/transport/limits.h"

namespace braid::broker {

namespace asio = boost::asio;
namespace http = boost::beast::http;

struct HttpConnection::Response {
  explicit Response(std::size_t limit) : bytes_max(limit) { restart(); }

  void restart() {
    parser.emplace();
    parser->header_limit(kHttpResponseHeaderBytesMax);
    parser->body_limit(bytes_max);
  }

  const std::size_t bytes_max;
  std::optional<http::response_parser<http::string_body>> parser;  // always set; a parser cannot be assigned
  std::string unparsed;
};

HttpConnection::HttpConnection(Stream stream, std::string host) : stream_(std::move(stream)), host_(std::move(host)) {}
HttpConnection::~HttpConnection() = default;

std::string HttpConnection::begin(const HttpClientRequest& request, std::uint64_t body_bytes) {
  response_ = std::make_unique<Response>(request.response_bytes_max);
  std::string header(request.method);
  header.append(" ").append(request.target).append(" HTTP/1.1\r\nHost: ").append(host_);
  header.append("\r\nUser-Agent: braid\r\n");
  for (const auto& [name, value] : request.headers) header.append(name).append(": ").append(value).append("\r\n");
  if (request.method != "GET") header.append("Content-Length: ").append(std::to_string(body_bytes)).append("\r\n");
  return header.append("\r\n");
}

asio::awaitable<protocol::Result<void>> HttpConnection::send_header(const HttpClientRequest& request,
                                                                    std::uint64_t body_bytes, Stream::Timeout timeout) {
  const std::string header = begin(request, body_bytes);
  const auto written = co_await stream_.write_all(protocol::as_bytes(header), timeout);
  co_return written;
}

asio::awaitable<protocol::Result<void>> HttpConnection::send(const HttpClientRequest& request,
                                                             Stream::Timeout timeout) {
  const std::string header = begin(request, request.body.size());
  const std::array pieces{protocol::as_bytes(header), protocol::as_bytes(request.body)};
  const auto written = co_await stream_.write_all(pieces, timeout);
  co_return written;
}

asio::awaitable<protocol::Result<void>> HttpConnection::receive(Stream::Timeout timeout) {
  protocol::Bytes buffer(kHttpResponseReadBytes);
  const auto count = co_await stream_.read_some(buffer, timeout);
  if (count.has_error()) {
    boost::system::error_code error = count.error();
    if (error == asio::error::eof && response_->parser->is_header_done()) response_->parser->put_eof(error);
    if (error) co_return error;
    co_return protocol::ok();  // a body without a length ends with the connection
  }
  response_->unparsed.append(protocol::as_text(buffer).substr(0, *count));
  co_return parse();
}

asio::awaitable<protocol::Result<void>> HttpConnection::exchange(const HttpClientRequest& request,
                                                                 Stream::Timeout timeout) {
  protocol::Result<void> progress = co_await send(request, timeout);
  while (progress.has_value() && !complete()) progress = co_await receive(timeout);
  co_return progress;
}

/// Leaves in `unparsed` what the parser cannot take yet.
protocol::Result<void> HttpConnection::parse() {
  constexpr unsigned kFirstFinalStatus = 200;
  std::string& unparsed = response_->unparsed;
  if (unparsed.size() > response_->bytes_max) return make_error_code(http::error::buffer_overflow);
  while (!unparsed.empty() && !complete()) {
    boost::system::error_code error;
    unparsed.erase(0, response_->parser->put(asio::const_buffer(unparsed.data(), unparsed.size()), error));
    if (error == http::error::need_more) break;
    if (error) return error;
    if (complete() && status() < kFirstFinalStatus) response_->restart();  // an interim response, such as 103
  }
  return protocol::ok();
}

std::optional<std::uint64_t> HttpConnection::missing_body_bytes() const {
  const auto& parser = *response_->parser;
  if (complete()) return 0;
  if (!parser.is_header_done() || !parser.content_length()) return std::nullopt;
  return *parser.content_length_remaining();
}

std::vector<std::pair<std::string, std::string>> HttpConnection::headers() const {
  std::vector<std::pair<std::string, std::string>> fields;
  for (const auto& field : response_->parser->get())
    fields.emplace_back(std::string(field.name_string()), std::string(field.value()));
  return fields;
}

bool HttpConnection::complete() const { return response_->parser->is_done(); }
std::string& HttpConnection::received() { return response_->parser->get().body(); }
unsigned HttpConnection::status() const { return response_->parser->get().result_int(); }
std::string HttpConnection::location() const { return std::string(response_->parser->get()[http::field::location]); }
bool HttpConnection::reusable() const { return response_->parser->keep_alive() && response_->unparsed.empty(); }

}  // namespace braid::broker
