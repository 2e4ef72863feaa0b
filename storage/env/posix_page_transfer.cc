#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>

#include "storage/env/descriptor.h"
#include "storage/env/page_transfer.h"
#include "storage/env/posix_page_fetcher.h"

namespace braid::storage {
namespace {

struct PagePipe {
  Descriptor read_end;
  Descriptor write_end;
  Descriptor null_device;
};

Result<PagePipe> open_page_pipe() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_NONBLOCK | O_CLOEXEC) != 0) return file_error(errno);
  static_cast<void>(::fcntl(ends[1], F_SETPIPE_SZ, static_cast<int>(2 * kSpliceBytesMax)));  // a small one works too
  return PagePipe{Descriptor(ends[0]), Descriptor(ends[1]), open_null_device()};
}

bool discard_from(const PagePipe& pipe, std::size_t bytes) {
  return ::splice(pipe.read_end.number(), nullptr, pipe.null_device.number(), nullptr, bytes, SPLICE_F_NONBLOCK) ==
         static_cast<ssize_t>(bytes);
}

}  // namespace

Result<std::size_t> send_file_range(int socket, const MappedFile& file, ByteView range) {
  auto position = static_cast<off_t>(file.position_of(range));
  const ssize_t sent = ::sendfile(socket, file.descriptor(), &position, range.size());
  if (sent > 0) return static_cast<std::size_t>(sent);
  if (sent < 0 && errno == EAGAIN) return std::size_t{0};
  return file_error(sent == 0 ? ENODATA : errno);
}

Result<std::size_t> splice_pieces(int socket, std::span<const ByteView> pieces, bool has_more) {
  thread_local std::optional<PagePipe> pipe;
  if (!pipe) {
    TRY(pipe, open_page_pipe());
  }
  std::array<iovec, kSplicePiecesMax> vectors;
  const std::size_t count = std::min(pieces.size(), vectors.size());
  for (std::size_t i = 0; i < count; ++i) vectors[i] = {const_cast<std::byte*>(pieces[i].data()), pieces[i].size()};
  const ssize_t queued = ::vmsplice(pipe->write_end.number(), vectors.data(), count, SPLICE_F_NONBLOCK);
  if (queued <= 0) return file_error(queued == 0 ? EINVAL : errno);

  const auto offered = static_cast<std::size_t>(queued);
  const unsigned flags = has_more ? SPLICE_F_NONBLOCK | SPLICE_F_MORE : SPLICE_F_NONBLOCK;
  const ssize_t result = ::splice(pipe->read_end.number(), nullptr, socket, nullptr, offered, flags);
  const int error = errno;
  const auto sent = static_cast<std::size_t>(std::max<ssize_t>(result, 0));
  // What stays in the pipe would reach the thread's next socket.
  if (sent < offered && !discard_from(*pipe, offered - sent)) pipe.reset();
  if (result < 0 && error != EAGAIN) return file_error(error);
  return sent;
}

}  // namespace braid::storage
