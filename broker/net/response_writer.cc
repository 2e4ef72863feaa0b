#include "broker/net/response_writer.h"

#include <array>
#include <boost/asio/error.hpp>
#include <span>

#include "broker/api/dispatch.h"
#include "broker/api/node.h"
#include "broker/limits.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/transport/mapped_write.h"

namespace braid::broker {

using protocol::Result;

Result<std::size_t> ResponseWriter::write() {
  if (!stream_.is_open() || !read_failure_.empty())
    return boost::system::error_code(boost::asio::error::operation_aborted);
  if (awaits_disk()) return std::size_t{0};
  return replies_.first_files().empty() ? write_from_memory() : write_from_files();
}

Result<std::size_t> ResponseWriter::write_from_memory() {
  std::array<protocol::ByteView, kGatheredRepliesMax> ready;
  const std::size_t count = replies_.gather(ready);
  return stream_.try_write(std::span(ready).first(count));
}

Result<std::size_t> ResponseWriter::write_from_files() {
  std::array<protocol::ByteView, kMappedPiecesMax> ready;
  const std::size_t count = replies_.gather(ready);
  const storage::MappingSet& files = replies_.first_files();
  const bool is_reloaded = std::exchange(disk_, Disk::kUnused) == Disk::kReloaded;
  const Residency residency = is_reloaded ? Residency::kAssumed : residency_of(files, context_.clock.now());
  SentBytes& counters = context_.dispatcher.node().mapped_reads.fetch_bytes();
  const Result<MappedWrite> written =
      write_mapped(stream_.channel(), std::span(ready).first(count), files, residency, counters);
  if (written.has_error()) {
    if (is_unreadable(written.error())) read_failure_ = written.error().message();
    return written.error();
  }
  if (written->needs_reload) reload();
  return written->bytes;
}

void ResponseWriter::reload() {
  disk_ = Disk::kAwaited;
  const auto done = [this, weak = owner_](bool is_intact) {
    const std::shared_ptr<Owner> owner = weak.lock();
    if (!owner) return;
    disk_ = Disk::kReloaded;
    if (!is_intact) read_failure_ = "a batch is corrupt or unreadable";
    owner->resume_writing();
  };
  MappedReads& reads = context_.dispatcher.node().mapped_reads;
  reads.reload(replies_.first_files(), replies_.next_holes(kMappedWriteBytesMax), context_.loop, done);
}

}  // namespace braid::broker
