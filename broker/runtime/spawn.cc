#include "broker/runtime/spawn.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>

#include "broker/runtime/client_account.h"

namespace braid::broker {

void spawn(boost::asio::io_context& loop, boost::asio::awaitable<void> task) {
  spawn(loop.get_executor(), std::move(task));
}

void spawn(const boost::asio::any_io_executor& loop, boost::asio::awaitable<void> task) {
  boost::asio::co_spawn(loop, std::move(task), boost::asio::detached);
}

void spawn(boost::asio::io_context& loop, boost::asio::awaitable<void> task, Job done) {
  boost::asio::co_spawn(loop, std::move(task),
                        [job = std::move(done)](const std::exception_ptr& /*none is thrown*/) mutable { job(); });
}

void post_to(boost::asio::io_context& loop, Job job) {
  // The woken loop may answer the request, and begin the next one, before this thread runs again.
  if (!loop.get_executor().running_in_this_thread()) WorkScope::flush();
  boost::asio::post(loop, std::move(job));
}

boost::asio::awaitable<void> yield_to(boost::asio::io_context& loop) {
  return boost::asio::post(loop, boost::asio::use_awaitable);
}

boost::asio::awaitable<void> yield_to_own_loop() {
  const auto loop = co_await boost::asio::this_coro::executor;
  co_await boost::asio::post(loop, boost::asio::use_awaitable);
}

}  // namespace braid::broker
