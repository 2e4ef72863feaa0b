#include "broker/transport/socket_channel.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <cerrno>

#include "broker/transport/limits.h"
#include "broker/transport/tls_session.h"

namespace braid::broker {

using protocol::Result;

namespace {

Result<std::size_t> transferred(ssize_t count) {
  if (count >= 0) return static_cast<std::size_t>(count);
  if (errno == EAGAIN) return std::size_t{0};
  return boost::system::error_code(errno, boost::system::system_category());
}

}  // namespace

SocketChannel::SocketChannel(int descriptor) : descriptor_(descriptor) {}
SocketChannel::SocketChannel(SocketChannel&&) noexcept = default;
SocketChannel& SocketChannel::operator=(SocketChannel&&) noexcept = default;
SocketChannel::~SocketChannel() = default;

Result<std::size_t> SocketChannel::try_read(protocol::MutableBytes into) {
  if (tls_) return tls_->try_read(into);
  const ssize_t count = ::recv(descriptor_, into.data(), into.size(), MSG_DONTWAIT);
  if (count == 0) return boost::system::error_code(boost::asio::error::eof);
  return transferred(count);
}

Result<std::size_t> SocketChannel::try_write(std::span<const protocol::ByteView> pieces) {
  if (tls_) return tls_->try_write(pieces);
  if (pieces.size() == 1)  // spares the kernel the copies of a message header and a vector
    return transferred(::send(descriptor_, pieces[0].data(), pieces[0].size(), MSG_DONTWAIT | MSG_NOSIGNAL));
  std::array<iovec, kWritePiecesMax> vectors;
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = std::min(pieces.size(), vectors.size());
  for (std::size_t i = 0; i < message.msg_iovlen; ++i)
    vectors[i] = {const_cast<std::byte*>(pieces[i].data()), pieces[i].size()};
  return transferred(::sendmsg(descriptor_, &message, MSG_DONTWAIT | MSG_NOSIGNAL));
}

bool SocketChannel::has_buffered_input() const { return tls_ && tls_->has_buffered_input(); }

Result<void> SocketChannel::start_tls(const TlsContext& context, const std::string& host) {
  auto session = std::make_unique<TlsSession>(descriptor_);
  TRY_DO(session->start(context, host));
  tls_ = std::move(session);
  return protocol::ok();
}

Result<HandshakeProgress> SocketChannel::continue_handshake() {
  if (!tls_) return HandshakeProgress::kDone;
  return tls_->continue_handshake();
}

std::optional<std::string> SocketChannel::peer_subject() const { return tls_ ? tls_->peer_subject() : std::nullopt; }

void SocketChannel::announce_close() {
  if (tls_) tls_->announce_close();
}

}  // namespace braid::broker
