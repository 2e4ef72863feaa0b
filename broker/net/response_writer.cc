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

struct ResponseWriter::Spilled : SpillUser {
  std::deque<SpilledBlock> blocks;
  std::size_t sent_bytes = 0;       // of the first block's pieces
  std::vector<LoadedBlock> loaded;  // the first blocks, but only while the socket takes bytes
  std::size_t load_count = 1;       // of the next read

  /// The first block's pieces that are not wholly sent, and what is sent of the first of them.
  std::pair<std::span<const ByteView>, std::size_t> unsent() const {
    std::span<const ByteView> pieces = loaded.front().pieces;
    std::size_t skipped_bytes = sent_bytes;
    for (; skipped_bytes >= pieces.front().size(); pieces = pieces.subspan(1)) skipped_bytes -= pieces.front().size();
    return {pieces, skipped_bytes};
  }

  /// Like ReplyQueue::next_holes().
  std::vector<ByteView> next_pieces(std::size_t bytes) const {
    std::vector<ByteView> next;
    for (const ByteView piece : unsent().first) {
      if (!next.empty()) bytes -= std::min(bytes, piece.size());
      next.push_back(piece);
      if (bytes == 0) break;
    }
    return next;
  }
};

namespace {

std::span<ByteView> cut_pieces(std::span<ByteView> pieces, std::size_t bytes_max) {
  for (std::size_t index = 0; index < pieces.size(); ++index) {
    if (pieces[index].size() >= bytes_max) {
      pieces[index] = pieces[index].first(bytes_max);
      return pieces.first(index + 1);
    }
    bytes_max -= pieces[index].size();
  }
  return pieces;
}

}  // namespace

ResponseWriter::ResponseWriter(Stream& stream, RequestPipeline& pipeline, const ConnectionContext& context)
    : stream_(stream), pipeline_(pipeline), context_(context) {}

ResponseWriter::~ResponseWriter() = default;

void ResponseWriter::set_owner(std::weak_ptr<Owner> owner) { owner_ = std::move(owner); }

Result<std::size_t> ResponseWriter::write() {
  if (!stream_.is_open() || !read_failure_.empty())
    return boost::system::error_code(boost::asio::error::operation_aborted);
  const ReplyQueue& replies = pipeline_.replies();
  std::size_t bytes = 0;
  if (!awaits_disk()) {
    TRY(bytes, spilled_ ? write_spilled() : replies.first_files().empty() ? write_from_memory() : write_from_files());
  }
  sent_since_stall_bytes += bytes;
  if (awaits_disk()) {
    pipeline_.trim_replies();  // the disk may hang, and StalledResponses does not list this writer meanwhile
  } else if (bytes >= replies.first_unsent_bytes()) {
    unlink();
    context_.stalled.note_returned(replies.first_fetch_memory_bytes());
  } else if (bytes == 0 && replies.fetch_memory_bytes() > kStalledFetchBytesIgnored) {
    context_.stalled.add(*this);
  }
  return bytes;
}

Result<std::size_t> ResponseWriter::write_from_memory() {
  std::array<ByteView, kGatheredRepliesMax> pieces;
  return write_pieces(std::span(pieces).first(pipeline_.replies().gather(pieces)));
}

Result<std::size_t> ResponseWriter::write_from_files() {
  std::array<ByteView, kMappedPiecesMax> pieces;
  return write_pieces(std::span(pieces).first(pipeline_.replies().gather(pieces)));
}

Result<std::size_t> ResponseWriter::write_spilled() {
  Spilled& spilled = *spilled_;
  if (spilled.loaded.empty()) {
    load_spilled();
    return std::size_t{0};
  }
  const auto [unsent, skipped_bytes] = spilled.unsent();
  std::array<ByteView, kMappedPiecesMax> buffer;
  const std::span<ByteView> pieces = std::span(buffer).first(std::min(unsent.size(), buffer.size()));
  std::ranges::copy(unsent.first(pieces.size()), pieces.begin());
  pieces.front() = pieces.front().subspan(skipped_bytes);
  TRY(const std::size_t bytes, write_pieces(cut_pieces(pieces, pipeline_.replies().first_unsent_bytes())));
  if (bytes == 0) {
    spilled.loaded.resize(awaits_disk() ? 1 : 0);  // the write that follows a reload must not wait again
    spilled.load_count = 1;
  }
  spilled.sent_bytes += bytes;
  if (spilled.sent_bytes < spilled.blocks.front().output_bytes) return bytes;
  context_.stalled.spill().release({spilled.blocks.front()});
  spilled.blocks.pop_front();
  spilled.loaded.erase(spilled.loaded.begin());
  spilled.sent_bytes = 0;
  if (spilled.blocks.empty()) spilled_.reset();
  return bytes;
}

Result<std::size_t> ResponseWriter::write_pieces(std::span<ByteView> pieces) {
  if (stream_.channel().is_encrypted() && context_.stalled.is_memory_scarce())
    pieces = cut_pieces(pieces, kScarceTlsWriteBytesMax);
  const storage::MappingSet& files = pipeline_.replies().first_files();
  if (files.empty()) return stream_.try_write(pieces);
  const bool is_reloaded = std::exchange(disk_, Disk::kUnused) == Disk::kReloaded;
  const Residency residency = is_reloaded ? Residency::kAssumed : residency_of(files, context_.clock.now());
  SentBytes& counters = context_.dispatcher.node().mapped_reads.fetch_bytes();
  const Result<MappedWrite> written = write_mapped(stream_.channel(), pieces, files, residency, counters);
  if (written.has_error()) {
    if (is_unreadable(written.error())) read_failure_ = written.error().message();
    return written.error();
  }
  if (written->needs_reload) reload();
  return written->bytes;
}

void ResponseWriter::await_disk(Disk work) {
  disk_ = work;
  unlink();
}

bool ResponseWriter::resume(Owner& owner, Disk next) {
  if (disk_ == Disk::kClosed) return false;
  disk_ = next;
  owner.resume_writing();
  return true;
}

void ResponseWriter::reload() {
  await_disk(Disk::kLoading);
  const auto done = [this, weak = owner_](bool is_intact) {
    const std::shared_ptr<Owner> owner = weak.lock();
    if (owner && resume(*owner, Disk::kReloaded) && !is_intact) read_failure_ = "a batch is corrupt or unreadable";
  };
  const ReplyQueue& replies = pipeline_.replies();
  MappedReads& reads = context_.dispatcher.node().mapped_reads;
  std::vector<ByteView> pieces =
      spilled_ ? spilled_->next_pieces(kMappedWriteBytesMax) : replies.next_holes(kMappedWriteBytesMax);
  reads.reload(replies.first_files(), std::move(pieces), context_.loop, done);
}

void ResponseWriter::load_spilled() {
  await_disk(Disk::kLoading);
  auto done = [this, weak = owner_](Result<std::vector<LoadedBlock>> loaded) {
    const std::shared_ptr<Owner> owner = weak.lock();
    if (!owner || !resume(*owner, Disk::kUnused)) return;
    if (loaded.has_value()) {
      spilled_->loaded = *std::move(loaded);
    } else {
      read_failure_ = "the temporary file of a slow client's responses: " + loaded.error().message();
    }
  };
  std::vector<SpilledBlock> next(std::min(spilled_->load_count, spilled_->blocks.size()));
  std::copy_n(spilled_->blocks.begin(), next.size(), next.begin());
  spilled_->load_count = std::min(2 * spilled_->load_count, kSpillLoadedBlocksMax);
  context_.stalled.spill().run([&loop = context_.loop, blocks = std::move(next), done](SpillFile& file) {
    post_to(loop, [done, loaded = file.read(blocks)] mutable { done(std::move(loaded)); });
  });
}

bool ResponseWriter::trim() {
  pipeline_.trim_replies();
  return pipeline_.replies().fetch_memory_bytes() > kStalledFetchBytesIgnored;
}

void ResponseWriter::spill() {
  UnsavedOutput output = pipeline_.replies().unsaved_output();
  await_disk(Disk::kSpilling);
  // It keeps the owner, and so the pieces, alive. The spill thread moves it back, so that it ends on the loop.
  auto done = [this, owner = owner_.lock(), sent_bytes = output.sent_bytes,
               reply_count = output.reply_count](const Result<std::vector<SpilledBlock>>& blocks) {
    const bool is_open = resume(*owner, Disk::kUnused);
    if (blocks.has_value() && is_open) {
      if (!spilled_) spilled_ = std::make_unique<Spilled>();
      spilled_->blocks.insert(spilled_->blocks.end(), blocks->begin(), blocks->end());
      spilled_->sent_bytes += sent_bytes;
      spilled_->disconnect = [this] { disconnect("the log needs the space of the client's unread responses"); };
      context_.stalled.space_watch().add(*spilled_);
    } else if (blocks.has_value()) {
      context_.stalled.spill().release(*blocks);
    }
    if (blocks.has_value() || !is_open) pipeline_.release_replies(reply_count);
    context_.stalled.spilled(owner->peer(), blocks.error());
  };
  context_.stalled.spill().run(
      [&loop = context_.loop, pieces = std::move(output.pieces), then = std::move(done)](SpillFile& file) mutable {
        post_to(loop, [finish = std::move(then), blocks = file.write(pieces)] { finish(blocks); });
      });
}

void ResponseWriter::disconnect(const char* reason) {
  const std::shared_ptr<Owner> owner = owner_.lock();
  context_.stalled.note_disconnected(owner->peer());
  owner->disconnect(reason);
  close();
}

void ResponseWriter::close() {
  if (disk_ == Disk::kClosed) return;
  // The socket may linger for long. A spill that is under way releases its replies itself.
  if (std::exchange(disk_, Disk::kClosed) != Disk::kSpilling)
    pipeline_.release_replies(pipeline_.replies().sendable_count());
  unlink();
  if (const std::unique_ptr<Spilled> spilled = std::move(spilled_))
    context_.stalled.spill().release({spilled->blocks.begin(), spilled->blocks.end()});
}

}  // namespace braid::broker
