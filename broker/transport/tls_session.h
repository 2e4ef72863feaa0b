#pragma once

#include <openssl/ssl.h>

#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include "broker/transport/c_handle.h"
#include "broker/transport/socket_channel.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

/// The TLS half of SocketChannel, which documents the operations. OpenSSL reads ahead from the socket and writes into
/// a buffer, so that one system call carries many records in either direction.
class TlsSession {
 public:
  explicit TlsSession(int descriptor) : socket_(descriptor) {}
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  protocol::Result<void> start(const TlsContext& context, const std::string& host);
  protocol::Result<HandshakeProgress> continue_handshake();
  protocol::Result<std::size_t> try_read(protocol::MutableBytes into);
  protocol::Result<std::size_t> try_write(std::span<const protocol::ByteView> pieces);
  bool has_buffered_input() const { return has_buffered_input_; }
  std::optional<std::string> peer_subject() const;
  void announce_close();

 private:
  static const BIO_METHOD* bio_method();
  static int bio_read(BIO* bio, char* data, int size);
  static int bio_write(BIO* bio, const char* data, int size);

  /// Packs the first `size_bytes` of the pieces into full records.
  protocol::Result<void> encrypt(std::span<const protocol::ByteView> pieces, std::size_t size_bytes);
  void reserve_output(std::size_t bytes);
  /// Sends as much ciphertext as the socket takes. Once that is all, output_ is empty.
  protocol::Result<void> flush();
  boost::system::error_code handshake_error();

  SocketChannel socket_;  // carries the ciphertext
  CHandle<SSL, SSL_free> ssl_;
  protocol::RecycledBytes output_;
  std::size_t output_begin_ = 0;
  std::size_t output_end_ = 0;
  std::size_t unreported_bytes_ = 0;  // of plaintext: encrypted, and reported as written once output_ is sent
  boost::system::error_code read_error_;
  int reads_left_ = 0;
  bool has_buffered_input_ = false;
};

}  // namespace braid::broker
