#include "broker/http/http_client.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <utility>

namespace braid::broker {

protocol::Result<HttpClientResponse> http_get(const Endpoint& server, const std::string& target,
                                              std::chrono::milliseconds timeout) {
  namespace beast_http = boost::beast::http;
  constexpr unsigned kHttpVersion = 11;
  beast_http::request<beast_http::empty_body> request(beast_http::verb::get, target, kHttpVersion);
  request.set(beast_http::field::host, host_and_port(server.host, server.port));
  beast_http::response<beast_http::string_body> response;  // Beast limits the body to 8 MiB
  boost::beast::flat_buffer buffer;

  boost::asio::io_context context;
  boost::system::error_code error;
  const auto addresses =
      boost::asio::ip::tcp::resolver(context).resolve(server.host, std::to_string(server.port), error);
  if (error) return error;

  boost::asio::ip::tcp::socket socket(context);
  boost::asio::async_connect(socket, addresses, [&](boost::system::error_code connected, const auto& /*address*/) {
    error = connected;
    if (!error) beast_http::write(socket, request, error);  // fits the empty send buffer, so it does not block
    if (error) return;
    beast_http::async_read(socket, buffer, response,
                           [&](boost::system::error_code received, std::size_t /*bytes*/) { error = received; });
  });
  context.run_for(timeout);
  if (!context.stopped()) return make_error_code(boost::system::errc::timed_out);
  if (error) return error;
  return HttpClientResponse{response.result_int(), std::move(response.body())};
}

}  // namespace braid::broker
