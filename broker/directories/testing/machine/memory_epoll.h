#pragma once

/// Replaces the C library's epoll for deterministic threads. It is edge-triggered, as Asio uses it, and asks poll() for
/// the state of a descriptor.
namespace braid::broker {

/// start_deterministic_threads() calls it.
void start_memory_epoll();
/// The state of this descriptor may have changed, so the loop that watches it looks again.
void signal_epoll(int descriptor);
/// Removes the descriptor from its epoll, as closing it does.
void forget_in_epoll(int descriptor);

}  // namespace braid::broker
