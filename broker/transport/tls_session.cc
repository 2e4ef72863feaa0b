#include "broker/transport/tls_session.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/address.hpp>
#include <cstring>
#include <utility>

#include "broker/transport/distinguished_name.h"
#include "broker/transport/limits.h"
#include "broker/transport/tls_context.h"
#include "broker/transport/transport_errc.h"

namespace braid::broker {

using boost::system::error_code;
using protocol::ByteView;
using protocol::Result;

const BIO_METHOD* TlsSession::bio_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const created = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "braid");
    BIO_meth_set_read(created, bio_read);
    BIO_meth_set_write(created, bio_write);
    BIO_meth_set_ctrl(created, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return created;
  }();
  return method;
}

int TlsSession::bio_read(BIO* bio, char* data, int size) {
  auto& self = *static_cast<TlsSession*>(BIO_get_data(bio));
  // Unless data arrives, OpenSSL is told to retry. That holds after an error too, because a peer that closed only its
  // sending side may still be written to.
  BIO_set_retry_read(bio);
  if (self.reads_left_ == 0) return -1;
  --self.reads_left_;
  const auto received = self.socket_.try_read(std::as_writable_bytes(std::span(data, static_cast<std::size_t>(size))));
  if (received.has_error()) self.read_error_ = received.error();
  if (received.has_error() || *received == 0) return -1;
  BIO_clear_retry_flags(bio);
  return static_cast<int>(*received);
}

int TlsSession::bio_write(BIO* bio, const char* data, int size) {
  auto& self = *static_cast<TlsSession*>(BIO_get_data(bio));
  const auto bytes = static_cast<std::size_t>(size);
  if (self.output_end_ + bytes > kTlsOutputBytesMax) return -1;  // the peer provokes alerts and does not read them
  self.reserve_output(bytes);
  std::memcpy(self.output_.data() + self.output_end_, data, bytes);
  self.output_end_ += bytes;
  return size;
}

void TlsSession::reserve_output(std::size_t bytes) {
  if (output_.size() < output_end_ + bytes) output_.resize(output_end_ + bytes);
}

Result<void> TlsSession::start(const TlsContext& context, const std::string& host) {
  const auto loaded = context.current();
  ssl_.reset(SSL_new(loaded->native.get()));
  BIO* const bio = ssl_ ? BIO_new(bio_method()) : nullptr;
  if (bio == nullptr) return take_openssl_error();
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  if (context.role() == TlsRole::kServer) {
    SSL_set_accept_state(ssl_.get());
    return protocol::ok();
  }
  SSL_set_connect_state(ssl_.get());
  if (host.empty()) return error_code(boost::asio::error::host_not_found);  // OpenSSL would skip the host check
  error_code is_name;
  boost::asio::ip::make_address(host, is_name);
  std::string server_name = host;
  if (is_name) SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, server_name.data());
  if (loaded->verifies_host && SSL_set1_host(ssl_.get(), host.c_str()) != 1) return take_openssl_error();
  return protocol::ok();
}

Result<HandshakeProgress> TlsSession::continue_handshake() {
  ERR_clear_error();
  reads_left_ = kTlsReadsPerCallMax;
  const int status = SSL_get_error(ssl_.get(), SSL_do_handshake(ssl_.get()));
  const Result<void> flushed = flush();  // after a failure, the alert that explains it
  if (read_error_ || (status != SSL_ERROR_NONE && status != SSL_ERROR_WANT_READ)) return handshake_error();
  if (flushed.has_error()) return flushed.error();
  if (!output_.empty()) return HandshakeProgress::kWantsWrite;
  if (status == SSL_ERROR_WANT_READ) return HandshakeProgress::kWantsRead;
  SSL_set_default_read_buffer_len(ssl_.get(), kTlsReadAheadBytes);
  has_buffered_input_ = SSL_has_pending(ssl_.get()) == 1;
  return HandshakeProgress::kDone;
}

error_code TlsSession::handshake_error() {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const error_code error = take_openssl_error();
  if (read_error_) {
    const bool is_port_probe = SSL_is_server(ssl_.get()) == 1 && BIO_number_read(SSL_get_rbio(ssl_.get())) == 0;
    if (is_port_probe) return boost::asio::error::eof;
    return make_error_code(TransportErrc::closed_during_handshake);
  }
  if (const long result = SSL_get_verify_result(ssl_.get()); result != X509_V_OK) return certificate_error(result);
  if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST || reason == SSL_R_PACKET_LENGTH_TOO_LONG)
    return make_error_code(TransportErrc::not_tls);
  return error;
}

Result<std::size_t> TlsSession::try_read(protocol::MutableBytes into) {
  reads_left_ = kTlsReadsPerCallMax;
  std::size_t filled = 0;
  while (filled < into.size() && !read_error_) {
    std::size_t bytes = 0;
    if (SSL_read_ex(ssl_.get(), into.data() + filled, into.size() - filled, &bytes) != 1) {
      if ((SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0 && ERR_peek_error() == 0) {
        read_error_ = boost::asio::error::eof;
      } else if (!SSL_want_read(ssl_.get())) {
        read_error_ = take_openssl_error();
      }
      has_buffered_input_ = false;  // at most part of a record
      break;
    }
    filled += bytes;
    has_buffered_input_ = SSL_has_pending(ssl_.get()) == 1;
    if (!has_buffered_input_) break;
  }
  if (!read_error_) return filled;
  has_buffered_input_ = true;  // the error, which follows the data
  if (filled > 0) return filled;
  return read_error_;
}

Result<std::size_t> TlsSession::try_write(std::span<const ByteView> pieces) {
  std::size_t offered_bytes = 0;
  for (const ByteView piece : pieces) offered_bytes += piece.size();
  if (unreported_bytes_ == 0) {
    const std::size_t bytes = std::min(offered_bytes, kTlsWriteBytesMax);
    TRY_DO(encrypt(pieces, bytes));
    unreported_bytes_ = bytes;
  }
  TRY_DO(flush());
  const std::size_t written = output_.empty() ? std::min(offered_bytes, unreported_bytes_) : 0;
  unreported_bytes_ -= written;
  return written;
}

Result<void> TlsSession::encrypt(std::span<const ByteView> pieces, std::size_t size_bytes) {
  constexpr std::size_t kRecordOverheadBytes = 128;
  reserve_output(size_bytes + (size_bytes / kTlsRecordBytes + 1) * kRecordOverheadBytes);
  std::array<std::byte, kTlsRecordBytes> record;
  std::size_t staged = 0;
  for (ByteView piece : pieces) {
    piece = piece.first(std::min(piece.size(), size_bytes));
    while (!piece.empty()) {
      // Whole records are encrypted from where they are. Shorter pieces are joined first.
      const bool direct = staged == 0 && piece.size() >= record.size();
      const std::size_t bytes =
          direct ? piece.size() - piece.size() % record.size() : std::min(piece.size(), record.size() - staged);
      ByteView plaintext = piece.first(bytes);
      piece = piece.subspan(bytes);
      size_bytes -= bytes;
      if (!direct) {
        std::memcpy(record.data() + staged, plaintext.data(), bytes);
        staged += bytes;
        if (staged < record.size() && size_bytes > 0) continue;
        plaintext = ByteView(record).first(std::exchange(staged, 0));
      }
      std::size_t written = 0;
      if (SSL_write_ex(ssl_.get(), plaintext.data(), plaintext.size(), &written) != 1) return take_openssl_error();
    }
  }
  return protocol::ok();
}

Result<void> TlsSession::flush() {
  if (output_begin_ < output_end_) {
    const ByteView unsent = ByteView(output_).subspan(output_begin_, output_end_ - output_begin_);
    TRY(const std::size_t sent, socket_.try_write({&unsent, 1}));
    output_begin_ += sent;
    if (output_begin_ < output_end_) return protocol::ok();
  }
  output_ = protocol::RecycledBytes();
  output_begin_ = output_end_ = 0;
  return protocol::ok();
}

std::optional<std::string> TlsSession::peer_subject() const {
  const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  if (certificate == nullptr) return std::nullopt;
  return distinguished_name(*X509_get_subject_name(certificate));
}

void TlsSession::announce_close() {
  if (read_error_ && read_error_ != boost::asio::error::eof) return;
  if (SSL_is_init_finished(ssl_.get()) != 1 || (SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0) return;
  SSL_shutdown(ssl_.get());
  ERR_clear_error();
  static_cast<void>(flush());  // the connection closes either way
}

}  // namespace braid::broker
