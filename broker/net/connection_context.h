#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <memory>
#include <string>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class ByteBudget;
class Dispatcher;
class StalledResponses;
class Workers;
struct ConnectionSettings;

/// Who accepted a connection, and from where it came.
struct Peer {
  std::string listener;
  std::string address;  // without the port: what limits are counted by
  std::uint16_t port = 0;
  bool is_on_broker_listener = false;  // a listener that is separate from those of clients
};

/// What the connections of one loop share. It must be valid while the loop runs. A connection may be destroyed later.
struct ConnectionContext {
  boost::asio::io_context& loop;
  const ConnectionSettings& settings;
  const protocol::Clock& clock;
  Dispatcher& dispatcher;
  StalledResponses& stalled;
  protocol::MutableBytes scratch;           // for reads that begin a frame
  std::shared_ptr<ByteBudget> login_bytes;  // the request memory of clients that have not authenticated
  Workers* handshake_workers = nullptr;     // null if no listener uses TLS or GSSAPI
};

}  // namespace braid::broker
