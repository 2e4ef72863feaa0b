#include "broker/transport/mapped_write.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <boost/container/small_vector.hpp>
#include <boost/container/static_vector.hpp>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <shared_mutex>

#include "broker/transport/limits.h"
#include "protocol/base/recycled_memory.h"
#include "storage/env/mapped_file.h"
#include "storage/env/page_transfer.h"

namespace braid::broker {
namespace {

using protocol::ByteView;
using protocol::Result;

/// Below this average size, a piece costs more to splice than to copy.
constexpr std::size_t kSplicedPieceBytesMin = 4096;
/// A piece between pieces of ordinary memory costs two system calls unless it is gathered with them.
constexpr std::size_t kLonePieceBytesMin = std::size_t{12} << 10;
/// From this size on, a piece is worth a sendfile call of its own.
constexpr std::size_t kSendfileBytesMin = std::size_t{256} << 10;
/// Pages that were just read are the last that the kernel evicts, so a send within this time does not look them up.
constexpr std::chrono::milliseconds kResidencyAssumedFor{250};

/// The leading pieces that one system call sends.
struct PlannedWrite {
  boost::container::static_vector<ByteView, kMappedPiecesMax> pieces;
  std::size_t bytes = 0;
  SendPath path = SendPath::kGather;

  /// Adds as much as fits within `bytes_max` in all. False if nothing more can follow.
  bool add(ByteView piece, std::size_t bytes_max) {
    pieces.push_back(piece.first(std::min(piece.size(), bytes_max - bytes)));
    bytes += pieces.back().size();
    return bytes < bytes_max && pieces.size() < kMappedPiecesMax;
  }
};

PlannedWrite plan_plaintext(std::span<const ByteView> pieces, const storage::MappingSet& files) {
  PlannedWrite write;
  const bool is_large = pieces.front().size() >= kSendfileBytesMin;
  for (const ByteView piece : pieces)
    if (files.find(piece) == nullptr || !write.add(piece, is_large ? kMappedWriteBytesMax : storage::kSpliceBytesMax) ||
        is_large)
      break;
  if (write.bytes >= std::max(kLonePieceBytesMin, write.pieces.size() * kSplicedPieceBytesMin)) {
    if (std::ranges::all_of(write.pieces, [&](ByteView piece) { return files.find(piece)->may_splice(); }))
      write.path = write.pieces.size() == 1 ? SendPath::kSendfile : SendPath::kSplice;
    return write;
  }
  if (write.bytes == storage::kSpliceBytesMax || write.pieces.size() == kMappedPiecesMax) return write;
  // Ordinary memory is reused after the call, so it is never spliced.
  const std::size_t ending_bytes = write.pieces.empty() ? kSplicedPieceBytesMin : kLonePieceBytesMin;
  for (const ByteView piece : pieces.subspan(write.pieces.size()))
    if ((piece.size() >= ending_bytes && files.find(piece) != nullptr) || !write.add(piece, kMappedWriteBytesMax))
      break;
  return write;
}

PlannedWrite plan_encrypted(std::span<const ByteView> pieces) {
  PlannedWrite write;
  write.path = SendPath::kCopy;
  for (const ByteView piece : pieces)
    if (!write.add(piece, kTlsWriteBytesMax)) break;
  return write;
}

bool are_resident(std::span<const ByteView> pieces, const storage::MappingSet& files) {
  while (!pieces.empty()) {
    const storage::MappedFile* const file = files.find(pieces.front());
    const std::span<const ByteView> in_file(
        pieces.begin(), std::ranges::find_if(pieces, [&](ByteView piece) { return files.find(piece) != file; }));
    if (file != nullptr && !file->find_missing(in_file).empty()) return false;
    pieces = pieces.subspan(in_file.size());
  }
  return true;
}

using SendLocks = boost::container::small_vector<std::shared_lock<std::shared_mutex>, 4>;

/// Keeps the pieces' files from being truncated in place during a send. False if a piece was revoked for that.
bool lock_files(std::span<const ByteView> pieces, const storage::MappingSet& files, SendLocks& locks) {
  // All threads lock in the order of the addresses, so that waiting truncations cannot close a cycle.
  boost::container::small_vector<std::shared_mutex*, 4> mutexes;
  for (const ByteView piece : pieces) {
    const storage::MappedFile* const file = files.find(piece);
    if (file != nullptr && std::ranges::find(mutexes, &file->send_mutex()) == mutexes.end())
      mutexes.push_back(&file->send_mutex());
  }
  std::ranges::sort(mutexes);
  for (std::shared_mutex* const mutex : mutexes) locks.emplace_back(*mutex);
  return std::ranges::all_of(pieces, [&](ByteView piece) {
    const storage::MappedFile* const file = files.find(piece);
    return file == nullptr || file->position_of(piece) + piece.size() <= file->valid_bytes();
  });
}

Result<std::size_t> write_gathered(int socket, std::span<const ByteView> pieces, bool has_more) {
  std::array<iovec, kMappedPiecesMax> vectors;
  for (std::size_t i = 0; i < pieces.size(); ++i)
    vectors[i] = {const_cast<std::byte*>(pieces[i].data()), pieces[i].size()};
  msghdr message{};
  message.msg_iov = vectors.data();
  message.msg_iovlen = pieces.size();
  const ssize_t count = ::sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL | (has_more ? MSG_MORE : 0));
  if (count >= 0) return static_cast<std::size_t>(count);
  if (errno == EAGAIN) return std::size_t{0};
  return storage::file_error(errno);
}

/// OpenSSL could not survive a SIGBUS, so it gets a copy.
Result<std::size_t> write_encrypted(SocketChannel& channel, const PlannedWrite& write) {
  protocol::RecycledBytes copy(write.bytes);
  const bool is_readable = storage::access_mapped([&] {
    std::byte* next = copy.data();
    for (const ByteView piece : write.pieces) {
      std::memcpy(next, piece.data(), piece.size());
      next += piece.size();
    }
  });
  if (!is_readable) return storage::file_error(EFAULT);
  const ByteView whole(copy);
  return channel.try_write({&whole, 1});
}

/// Updates the path if the planned one is not available.
Result<std::size_t> perform(SocketChannel& channel, PlannedWrite& write, const storage::MappingSet& files,
                            bool has_more) {
  const std::span<const ByteView> pieces(write.pieces.data(), write.pieces.size());
  SendLocks locks;
  if (!lock_files(pieces, files, locks)) return storage::file_error(ENODATA);
  if (write.path == SendPath::kCopy) return write_encrypted(channel, write);
  if (write.path != SendPath::kGather) {
    Result<std::size_t> sent = write.path == SendPath::kSplice
                                   ? storage::splice_pieces(channel.descriptor(), pieces, has_more)
                                   : storage::send_file_range(channel.descriptor(), *files.find(pieces[0]), pieces[0]);
    if (sent.has_value() || is_unreadable(sent.error())) return sent;
    // The call is missing or forbidden, or there is no descriptor for a pipe. An error of the socket comes again.
    write.path = SendPath::kGather;
  }
  return write_gathered(channel.descriptor(), pieces, has_more);
}

}  // namespace

Residency residency_of(const storage::MappingSet& files, protocol::Instant now) {
  return now - files.resident_at() < kResidencyAssumedFor ? Residency::kAssumed : Residency::kChecked;
}

Result<MappedWrite> write_mapped(SocketChannel& channel, std::span<const ByteView> pieces,
                                 const storage::MappingSet& files, Residency residency, SentBytes& sent) {
  PlannedWrite write = channel.is_encrypted() ? plan_encrypted(pieces) : plan_plaintext(pieces, files);
  const std::size_t count = write.pieces.size();
  if (residency == Residency::kChecked && !are_resident({write.pieces.data(), count}, files))
    return MappedWrite{.needs_reload = true};
  const bool has_more = count < pieces.size() || write.pieces.back().size() < pieces[count - 1].size();
  TRY(const std::size_t bytes, perform(channel, write, files, has_more));

  std::size_t left = bytes;
  std::size_t from_files = 0;
  for (const ByteView piece : write.pieces) {
    const std::size_t part = std::min(left, piece.size());
    left -= part;
    if (files.find(piece) != nullptr) from_files += part;
  }
  sent.add(write.path, from_files);
  return MappedWrite{.bytes = bytes};
}

bool is_unreadable(const boost::system::error_code& error) {
  return error == storage::file_error(EFAULT) || error == storage::file_error(EIO) ||
         error == storage::file_error(ENODATA);
}

}  // namespace braid::broker
