#include <gtest/gtest.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <future>

#include "broker/transport/http_caller.h"

namespace braid::broker::http_pool_test {

namespace asio = boost::asio;
using namespace std::chrono_literals;

/// The test plays the server, while each call runs on a thread of its own.
class HttpPoolCalls : public testing::Test {
 protected:
  std::future<std::string> start(const HttpUpload* upload = nullptr, std::chrono::milliseconds timeout = 100s) {
    return std::async(std::launch::async, [this, upload, timeout] {
      const auto reply = pool->call({url, {upload != nullptr ? "PUT" : "GET", "/", {}, {}, 1 << 20}, timeout, upload});
      if (reply.has_error()) return reply.error().message();
      return std::to_string(reply->status) + " " + std::string(reply->header("x-a")) + std::string(reply->text());
    });
  }

  /// Returns the header, and leaves what follows it in `unread`.
  std::string read_request(bool on_new_connection) {
    if (on_new_connection) socket = acceptor.accept();
    const std::size_t size = asio::read_until(socket, asio::dynamic_buffer(unread), "\r\n\r\n");
    std::string header = unread.substr(0, size);
    unread.erase(0, size);
    return header;
  }

  std::string answer(bool on_new_connection, const std::string& response, bool closes = false) {
    std::future<std::string> outcome = start();
    read_request(on_new_connection);
    asio::write(socket, asio::buffer(response));
    if (closes) socket.close();
    return outcome.get();
  }

  asio::io_context loop;
  asio::ip::tcp::acceptor acceptor{loop, {asio::ip::address_v4::loopback(), 0}};
  asio::ip::tcp::socket socket{loop};
  std::string unread;
  const HttpUrl url = *parse_http_url("http://127.0.0.1:" + std::to_string(acceptor.local_endpoint().port()));
  const std::unique_ptr<HttpCaller> pool = make_http_pool(nullptr);
  const std::string piece = std::string(1000, 'x');
  const HttpUpload endless{std::uint64_t{1} << 40, [this] { return protocol::as_bytes(piece); }};
};

TEST_F(HttpPoolCalls, AConnectionCarriesBodiesOfEachKindUntilTheServerEndsIt) {
  const std::string large(600'000, 'z');
  EXPECT_TRUE(answer(true, "HTTP/1.1 206 P\r\nContent-Length: 600000\r\n\r\n" + large) == "206 " + large);
  EXPECT_EQ(answer(false, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nX-A: h\r\n\r\n2\r\nab\r\n0\r\n\r\n"),
            "200 hab");
  EXPECT_EQ(answer(false, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n"), "204 ");
  EXPECT_EQ(answer(false, "HTTP/1.1 200 OK\r\n\r\nto the end", true), "200 to the end");
  EXPECT_EQ(answer(true, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab"), "200 ab");
}

TEST_F(HttpPoolCalls, ATruncatedOrOversizedBodyIsAnError) {
  EXPECT_EQ(answer(true, "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nab", true), "End of file");
  EXPECT_EQ(answer(true, "HTTP/1.1 200 OK\r\nContent-Length: 99999999999\r\n\r\nab"), "body limit exceeded");
}

TEST_F(HttpPoolCalls, AnUploadIsSentWithItsLength) {
  const HttpUpload upload{300'000, endless.next};
  std::future<std::string> outcome = start(&upload);
  EXPECT_NE(read_request(true).find("\r\nContent-Length: 300000\r\n"), std::string::npos);
  asio::read(socket, asio::dynamic_buffer(unread), asio::transfer_exactly(300'000 - unread.size()));
  EXPECT_TRUE(unread == std::string(300'000, 'x'));
  asio::write(socket, asio::buffer(std::string_view("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")));
  EXPECT_EQ(outcome.get(), "200 ");
}

TEST_F(HttpPoolCalls, ARefusalInTheMiddleOfAnUploadIsReturned) {
  std::future<std::string> outcome = start(&endless);
  read_request(true);
  asio::write(socket, asio::buffer(std::string_view("HTTP/1.1 403 No\r\nContent-Length: 3\r\n\r\nwhy")));
  socket.close();
  EXPECT_EQ(outcome.get(), "403 why");
}

TEST_F(HttpPoolCalls, ASilentServerCausesATimeout) { EXPECT_EQ(start(nullptr, 20ms).get(), "Connection timed out"); }

TEST_F(HttpPoolCalls, CancellationEndsCallsAndPauses) {
  std::future<std::string> reading = start();
  read_request(true);
  const asio::ip::tcp::socket first = std::move(socket);
  std::future<std::string> writing = start(&endless);
  read_request(true);
  std::future<bool> pausing = std::async(std::launch::async, [this] { return pool->pause(100s); });
  pool->cancel();
  EXPECT_EQ(reading.get(), "Operation canceled");
  EXPECT_EQ(writing.get(), "Operation canceled");
  EXPECT_FALSE(pausing.get());
  EXPECT_EQ(start().get(), "Operation canceled");
}

}  // namespace braid::broker::http_pool_test
