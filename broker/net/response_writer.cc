#include "broker/net/response_writer.h"

#include <algorithm>
#include <array>
#include <boost/asio/error.hpp>
#include <deque>
#include <utility>
#include <vector>

#include "broker/api/dispatch.h"
#include "broker/api/node.h"
#include "broker/limits.h"
#include "broker/net/limits.h"
#include "broker/net/spill_thread.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/runtime/spawn.h"
#include "broker/transport/mapped_write.h"

namespace braid::broker {

using protocol::ByteView;
using protocol::Result;

struct ResponseWriter::Spilled {
  std::deque<SpilledExtent> extents;  // by rising position
  protocol::RecycledBytes loaded;     // the first of them, but only while the socket takes bytes
};

namespace {

/// The extents of a block must be adjacent.
template <class Extents>
void release_spilled(SpillThread& spill, const Extents& extents) {
  std::vector<std::uint32_t> blocks;
  for (const SpilledExtent& extent : extents)
    if (blocks.empty() || blocks.back() != extent.block) blocks.push_back(extent.block);
  spill.run([released = std::move(blocks)](SpillFile& file) {
    for (const std::uint32_t block : released) file.release(block);
  });
}

}  // namespace

ResponseWriter::ResponseWriter(Stream& stream, RequestPipeline& pipeline, const ConnectionContext& context)
    : stream_(stream), pipeline_(pipeline), context_(context) {}

ResponseWriter::~ResponseWriter() = default;

void ResponseWriter::set_owner(std::weak_ptr<Owner> owner) { owner_ = std::move(owner); }

Result<std::size_t> ResponseWriter::write() {
  if (!stream_.is_open() || !read_failure_.empty())
    return boost::system::error_code(boost::asio::error::operation_aborted);
  if (awaits_disk()) return std::size_t{0};
  const ReplyQueue& replies = pipeline_.replies();
  const bool is_spilled = spilled_ && spilled_->extents.front().position <= position_;
  TRY(const std::size_t bytes, is_spilled                      ? write_spilled()
                               : replies.first_files().empty() ? write_from_memory()
                                                               : write_from_files());
  position_ += bytes;
  if (bytes >= replies.first_unsent_bytes()) {
    unlink();
  } else if (bytes == 0 && !awaits_disk() && replies.fetch_memory_bytes() > kStalledFetchBytesIgnored) {
    context_.stalled.add(*this);
  }
  return bytes;
}

std::span<const ByteView> ResponseWriter::gather(std::span<ByteView> pieces) const {
  pieces = pieces.first(pipeline_.replies().gather(pieces));
  std::uint64_t left_bytes = spilled_ ? spilled_->extents.front().position - position_ : UINT64_MAX;
  if (stream_.channel().is_encrypted() && context_.stalled.is_memory_scarce())
    left_bytes = std::min<std::uint64_t>(left_bytes, kScarceTlsWriteBytesMax);
  if (left_bytes == UINT64_MAX) return pieces;
  for (std::size_t index = 0; index < pieces.size(); ++index) {
    if (pieces[index].size() >= left_bytes) {
      pieces[index] = pieces[index].first(left_bytes);
      return pieces.first(index + 1);
    }
    left_bytes -= pieces[index].size();
  }
  return pieces;
}

Result<std::size_t> ResponseWriter::write_from_memory() {
  std::array<ByteView, kGatheredRepliesMax> pieces;
  return stream_.try_write(gather(pieces));
}

Result<std::size_t> ResponseWriter::write_from_files() {
  std::array<ByteView, kMappedPiecesMax> pieces;
  const storage::MappingSet& files = pipeline_.replies().first_files();
  const bool is_reloaded = std::exchange(disk_, Disk::kUnused) == Disk::kReloaded;
  const Residency residency = is_reloaded ? Residency::kAssumed : residency_of(files, context_.clock.now());
  SentBytes& counters = context_.dispatcher.node().mapped_reads.fetch_bytes();
  const Result<MappedWrite> written = write_mapped(stream_.channel(), gather(pieces), files, residency, counters);
  if (written.has_error()) {
    if (is_unreadable(written.error())) read_failure_ = written.error().message();
    return written.error();
  }
  if (written->needs_reload) reload();
  return written->bytes;
}

Result<std::size_t> ResponseWriter::write_spilled() {
  if (spilled_->loaded.empty()) {
    load_spilled();
    return std::size_t{0};
  }
  const SpilledExtent extent = spilled_->extents.front();
  const ByteView rest = ByteView(spilled_->loaded).subspan(position_ - extent.position);
  TRY(const std::size_t bytes, stream_.try_write({&rest, 1}));
  if (bytes == 0 || bytes == rest.size()) spilled_->loaded = protocol::RecycledBytes();
  if (bytes < rest.size()) return bytes;
  spilled_->extents.pop_front();
  if (spilled_->extents.empty()) spilled_.reset();
  if (!spilled_ || spilled_->extents.front().block != extent.block)
    release_spilled(context_.stalled.spill(), std::array{extent});
  return bytes;
}

void ResponseWriter::await_disk() {
  disk_ = Disk::kAwaited;
  unlink();
}

bool ResponseWriter::resume(Owner& owner, Disk next) {
  if (disk_ == Disk::kClosed) return false;
  disk_ = next;
  owner.resume_writing();
  return true;
}

void ResponseWriter::reload() {
  await_disk();
  const auto done = [this, weak = owner_](bool is_intact) {
    const std::shared_ptr<Owner> owner = weak.lock();
    if (owner && resume(*owner, Disk::kReloaded) && !is_intact) read_failure_ = "a batch is corrupt or unreadable";
  };
  const ReplyQueue& replies = pipeline_.replies();
  MappedReads& reads = context_.dispatcher.node().mapped_reads;
  reads.reload(replies.first_files(), replies.next_holes(kMappedWriteBytesMax), context_.loop, done);
}

void ResponseWriter::load_spilled() {
  await_disk();
  auto done = [this, weak = owner_](Result<protocol::RecycledBytes> bytes) {
    const std::shared_ptr<Owner> owner = weak.lock();
    if (!owner || !resume(*owner, Disk::kUnused)) return;
    if (bytes.has_value()) {
      spilled_->loaded = *std::move(bytes);
    } else {
      read_failure_ = "the temporary file of a slow client's responses: " + bytes.error().message();
    }
  };
  context_.stalled.spill().run([&loop = context_.loop, extent = spilled_->extents.front(), done](SpillFile& file) {
    post_to(loop, [done, bytes = file.read(extent)]() mutable { done(std::move(bytes)); });
  });
}

bool ResponseWriter::release_memory() {
  const std::size_t reply_count = pipeline_.replies().sendable_count();
  std::vector<UnsentPiece> pieces;
  pipeline_.replies().for_each_copied_piece(
      [&](std::size_t offset, ByteView bytes) { pieces.push_back({position_ + offset, bytes}); });
  if (pieces.empty()) {
    pipeline_.release_copies(reply_count);
    return false;
  }
  await_disk();
  // It keeps the owner, and so the pieces, alive. The spill thread moves it back, so that it ends on the loop.
  auto done = [this, owner = owner_.lock(), reply_count](const Result<std::vector<SpilledExtent>>& extents) {
    const bool is_open = resume(*owner, Disk::kUnused);
    if (extents.has_value() && is_open) {
      if (!spilled_) spilled_ = std::make_unique<Spilled>();
      spilled_->extents.insert(spilled_->extents.end(), extents->begin(), extents->end());
      pipeline_.release_copies(reply_count);
    } else if (extents.has_value()) {
      release_spilled(context_.stalled.spill(), *extents);
    }
    context_.stalled.spilled(owner->peer(), extents.error());
  };
  context_.stalled.spill().run(
      [&loop = context_.loop, unsent = std::move(pieces), then = std::move(done)](SpillFile& file) mutable {
        post_to(loop, [finish = std::move(then), extents = file.write(unsent)] { finish(extents); });
      });
  return true;
}

void ResponseWriter::close() {
  disk_ = Disk::kClosed;
  unlink();
  if (const std::unique_ptr<Spilled> spilled = std::move(spilled_))
    release_spilled(context_.stalled.spill(), spilled->extents);
}

}  // namespace braid::broker
