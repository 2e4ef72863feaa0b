#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <memory>
#include <thread>
#include <vector>

#include "broker/runtime/job.h"

namespace boost::asio {
class thread_pool;  // NOLINT(readability-identifier-naming): Asio's name
}  // namespace boost::asio

namespace braid::broker {

/// A few threads for what would hold a loop up: reads that wait for the disk. They touch nothing that a lane owns, and
/// end nothing of it either: work that owns such a thing moves it back to its loop, and keeps no share.
class Workers {
 public:
  explicit Workers(std::size_t threads);
  ~Workers();

  /// Any thread. Work from inside a WorkScope is charged to that client, and waits behind the broker's own.
  void run(Job work);
  /// Runs `work` while the calling coroutine of `loop` waits, whose frame holds what it uses.
  template <class Work>
  boost::asio::awaitable<void> finish(boost::asio::io_context& loop, Work& work) {
    return run_and_wait(loop, [&work] { work(); });
  }
  /// Waits for what runs, drops what is queued.
  void stop();

 private:
  boost::asio::awaitable<void> run_and_wait(boost::asio::io_context& loop, Job work);

  std::unique_ptr<boost::asio::thread_pool> pool_;
  std::vector<std::jthread> threads_;
};

}  // namespace braid::broker
