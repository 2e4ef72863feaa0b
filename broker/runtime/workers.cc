#include "broker/runtime/workers.h"

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>

#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"

namespace braid::broker {

Workers::Workers(std::size_t threads) : pool_(std::make_unique<boost::asio::thread_pool>(threads)) {}

Workers::~Workers() = default;

void Workers::run(Job work) { boost::asio::post(*pool_, std::move(work)); }

boost::asio::awaitable<void> Workers::run_and_wait(boost::asio::io_context& loop, Job work) {
  Wake wake(loop);
  run([&work, &loop, &wake] {
    work();
    post_to(loop, [&wake] { wake.now(); });
  });
  co_await wake.wait();
}

void Workers::stop() {
  pool_->stop();
  pool_->join();
}

}  // namespace braid::broker
