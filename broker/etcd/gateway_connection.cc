#include "broker/etcd/gateway_connection.h"

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <sstream>
#include <utility>

#include "broker/etcd/limits.h"

namespace braid::broker {

namespace asio = boost::asio;
namespace http = boost::beast::http;

struct GatewayConnection::Response {
  http::response_parser<http::string_body> parser;
  std::string unparsed;
};

GatewayConnection::GatewayConnection(Stream stream, std::string host)
    : stream_(std::move(stream)), host_(std::move(host)) {}
GatewayConnection::~GatewayConnection() = default;

asio::awaitable<protocol::Result<void>> GatewayConnection::post(std::string_view path, std::string_view body,
                                                                Stream::Timeout timeout) {
  response_ = std::make_unique<Response>();
  response_->parser.eager(true);
  response_->parser.body_limit(kEtcdResponseBytesMax);  // a watch that reaches it is replaced

  http::request_header<> header;
  header.method(http::verb::post);
  header.target(path);
  header.set(http::field::host, host_);
  header.set(http::field::content_type, "application/json");
  header.set(http::field::content_length, std::to_string(body.size()));
  header.set("Grpc-Metadata-hasleader", "true");  // a member without a leader fails at once and ends its watches
  std::ostringstream text;
  text << header;
  const std::array pieces{protocol::as_bytes(text.view()), protocol::as_bytes(body)};
  const auto written = co_await stream_.write_all(pieces, timeout);
  co_return written;
}

asio::awaitable<protocol::Result<void>> GatewayConnection::receive(Stream::Timeout timeout) {
  protocol::Bytes buffer(kEtcdReadBytes);
  const auto count = co_await stream_.read_some(buffer, timeout);
  if (count.has_error()) co_return count.error();
  response_->unparsed.append(protocol::as_text(buffer).substr(0, *count));
  co_return parse();
}

protocol::Result<void> GatewayConnection::parse() {
  std::string& unparsed = response_->unparsed;
  if (unparsed.size() > kEtcdResponseBytesMax) return make_error_code(http::error::buffer_overflow);
  while (!unparsed.empty() && !complete()) {
    boost::system::error_code error;
    unparsed.erase(0, response_->parser.put(asio::const_buffer(unparsed.data(), unparsed.size()), error));
    if (error == http::error::need_more) break;
    if (error) return error;
  }
  return protocol::ok();
}

bool GatewayConnection::complete() const { return response_->parser.is_done(); }
std::string& GatewayConnection::received() { return response_->parser.get().body(); }
unsigned GatewayConnection::status() const { return response_->parser.get().result_int(); }
bool GatewayConnection::reusable() const { return response_->parser.keep_alive() && response_->unparsed.empty(); }

}  // namespace braid::broker
