#include "broker/runtime/timer.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

namespace braid::broker {

Timer::Timer(boost::asio::io_context& loop, Duration timeout) : timer_(loop, timeout) {}

Timer::~Timer() = default;

void Timer::expires_after(Duration timeout) { timer_.expires_after(timeout); }

void Timer::expires_at(std::chrono::steady_clock::time_point deadline) { timer_.expires_at(deadline); }

void Timer::cancel() { timer_.cancel(); }

boost::asio::awaitable<bool> Timer::wait() {
  const auto [cancelled] = co_await timer_.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable));
  co_return !cancelled;
}

void Timer::on_expiry(Job job) {
  timer_.async_wait([expired = std::move(job)](const boost::system::error_code& cancelled) mutable {
    if (!cancelled) expired();
  });
}

boost::asio::awaitable<void> delay(Timer::Duration duration) {
  const auto executor = co_await boost::asio::this_coro::executor;
  boost::asio::steady_timer timer(executor, duration);
  static_cast<void>(co_await timer.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable)));
}

}  // namespace braid::broker
