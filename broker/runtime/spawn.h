#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>

#include "broker/runtime/job.h"

// Asio's co_spawn and post are templates that take seconds to compile, so they are instantiated once, behind these.

namespace braid::broker {

/// Starts `task` on `loop`. From the loop's own thread, it runs up to its first suspension before this returns.
void spawn(boost::asio::io_context& loop, boost::asio::awaitable<void> task);
void spawn(const boost::asio::any_io_executor& loop, boost::asio::awaitable<void> task);
/// Also calls `done` on the loop when the task has ended, but never before this returns.
void spawn(boost::asio::io_context& loop, boost::asio::awaitable<void> task, Job done);

/// Queues `job` behind the handlers that are ready on `loop`. Any thread.
void post_to(boost::asio::io_context& loop, Job job);

/// Lets the handlers that are ready on `loop` run first. The caller must be a coroutine of that loop.
boost::asio::awaitable<void> yield_to(boost::asio::io_context& loop);
boost::asio::awaitable<void> yield_to_own_loop();

}  // namespace braid::broker
