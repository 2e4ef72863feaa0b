#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/intrusive/list.hpp>
#include <cstdint>
#include <functional>
#include <memory>

#include "broker/runtime/timer.h"
#include "protocol/base/result.h"

namespace braid::broker {

class SpillThread;

/// A connection's blocks in the spill file. Destroying it ends the watch on them.
struct SpillUser : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  /// Closes the connection, releases its blocks and destroys this object.
  std::function<void()> disconnect;
};

/// Returns the space of the spill file when the log needs it. While connections of one loop have blocks in the file, it
/// measures the free space, and disconnects those that have used the file longest until the file fits. Used on the
/// loop.
class SpillSpaceWatch {
 public:
  /// The references must outlive this object, and this object the last job of the loop.
  SpillSpaceWatch(boost::asio::io_context& loop, SpillThread& spill) : loop_(loop), spill_(spill), timer_(loop) {}

  /// The user has added blocks to the file. It may be listed already.
  void add(SpillUser& user);

 private:
  void measure();
  void measured(const protocol::Result<std::int64_t>& spare_bytes);

  boost::asio::io_context& loop_;
  SpillThread& spill_;
  boost::intrusive::list<SpillUser, boost::intrusive::constant_time_size<false>> users_;
  Timer timer_;
  bool is_measuring_ = false;
};

}  // namespace braid::broker
