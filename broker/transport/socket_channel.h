#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

class TlsContext;
class TlsSession;

enum class HandshakeProgress { kDone, kWantsRead, kWantsWrite };

/// Non-blocking reads and writes on a socket, with or without TLS. It does not own the descriptor and knows no event
/// loop. One thread at a time.
class SocketChannel {
 public:
  explicit SocketChannel(int descriptor = -1);
  SocketChannel(SocketChannel&&) noexcept;
  SocketChannel& operator=(SocketChannel&&) noexcept;
  ~SocketChannel();

  /// Returns the bytes read, or 0 if the call would block. Fails with asio::error::eof at the end of the stream.
  protocol::Result<std::size_t> try_read(protocol::MutableBytes into);
  /// Returns the bytes written, or 0 if the call would block. The next call must continue with the unwritten bytes,
  /// which TLS may have encrypted already.
  protocol::Result<std::size_t> try_write(std::span<const protocol::ByteView> pieces);
  /// Whether try_read() must be called again before waiting for the socket: TLS holds input that poll() cannot see.
  bool has_buffered_input() const;

  /// Switches to TLS. A client checks the server's certificate against `host`.
  protocol::Result<void> start_tls(const TlsContext& context, const std::string& host = {});
  /// Advances the handshake without blocking. A step can take a millisecond of CPU time.
  protocol::Result<HandshakeProgress> continue_handshake();
  /// The subject of the peer's verified certificate in RFC 2253 form, if it sent one.
  std::optional<std::string> peer_subject() const;
  /// Sends TLS's close_notify, if that is possible without waiting.
  void announce_close();

  bool is_encrypted() const { return tls_ != nullptr; }
  int descriptor() const { return descriptor_; }

 private:
  int descriptor_;
  std::unique_ptr<TlsSession> tls_;  // null: plaintext
};

}  // namespace braid::broker
