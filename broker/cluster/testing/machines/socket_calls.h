#pragma once

/// Replaces the C library's functions for sockets. Every socket of the program is a MemorySocket of the
/// SimulatedProcess that opens it, so Asio and the broker's own calls run unchanged. Only IPv4 and TCP exist.
namespace braid::broker {

/// Call it before the first socket is opened.
void start_socket_calls();

}  // namespace braid::broker
