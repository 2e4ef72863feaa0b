#pragma once

#include <algorithm>
#include <boost/circular_buffer.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/api/reply.h"
#include "broker/metrics/request_counters.h"
#include "broker/net/spill_file.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

/// What must be saved so that the replies of a queue can return their fetch memory.
struct UnsavedOutput {
  std::vector<UnsentPiece> pieces;
  std::size_t sent_bytes = 0;   // of the first piece: a mapped one stays whole, because it consists of whole batches
  std::size_t reply_count = 0;  // for ReplyQueue::release()
};

/// Replies of one connection leave in the order of its requests, whatever the order in which they become ready. A pure
/// state machine: whoever owns the socket sends what gather() shows. One thread.
class ReplyQueue {
 public:
  /// `counters` outlive it: each request is counted when it is over.
  explicit ReplyQueue(RequestCounters& counters) : counters_(counters) {}

  /// In the order in which requests arrive.
  ReplySlot reserve(const RequestTrack& track = {});
  /// The handler of the request has returned; its reply may have left already.
  void handled(ReplySlot slot, protocol::Instant now);
  /// The request holds this much memory until its slot is fulfilled. Returns false if that has already happened.
  bool hold(ReplySlot slot, std::size_t bytes);
  /// Once a slot, in any order.
  void fulfil(ReplySlot slot, Reply reply, protocol::Instant now = {});
  /// The request has no reply.
  void skip(ReplySlot slot, protocol::Instant now = {});

  /// Bytes that may leave now, in order, as at most `out.size()` buffers; how many were set. Valid until the next call
  /// that is not const. A reply with mapped files is gathered alone. The first reply must not have been released.
  std::size_t gather(std::span<protocol::ByteView> out) const;
  /// So many bytes have left. Returns how many replies are now complete.
  std::size_t sent(std::size_t bytes, protocol::Instant now = {});

  /// The files of the first reply. Requires has_output().
  const storage::MappingSet& first_files() const { return slots_.front().reply.files; }
  /// That reply's first hole that is not wholly sent, and those that begin within `bytes` after it.
  std::vector<protocol::ByteView> next_holes(std::size_t bytes) const;

  /// Returns the fetch memory that the replies have reserved beyond what they own. The page tables of mapped records
  /// belong to their mappings, which have their own limit.
  void trim();
  /// The output behind the released replies, up to the last reply that holds fetch memory and may leave. The pieces are
  /// valid until their reply is sent or released.
  UnsavedOutput unsaved_output() const;
  /// The first `count` replies free their bytes and their fetch memory, and keep only their size and their files.
  void release(std::size_t count);
  /// How many replies at the front are ready.
  std::size_t sendable_count() const;

  /// Whether `test` is true for the files of any reply that is not wholly sent.
  template <class Test>
  bool any_files(const Test& test) const {
    return std::ranges::any_of(slots_, [&](const Slot& slot) { return test(slot.reply.files); });
  }

  bool has_output() const;
  /// What is left of the first reply. Requires has_output().
  std::size_t first_unsent_bytes() const { return slots_.front().size_bytes - sent_of_first_; }
  /// The part of fetch.memory.bytes that the first reply holds, and that all ready replies hold.
  std::size_t first_fetch_memory_bytes() const { return slots_.front().reply.share.bytes(); }
  std::size_t fetch_memory_bytes() const { return fetch_memory_bytes_; }
  std::size_t in_flight() const { return slots_.size(); }         // reserved and not yet sent whole
  std::size_t unfulfilled() const { return unfulfilled_count_; }  // of them, not ready
  std::size_t queued_bytes() const { return queued_bytes_; }      // of replies that are ready
  /// The memory of the replies that are ready, and of all requests in flight, with kRequestOverheadBytes for each.
  std::size_t ready_memory_bytes() const;
  std::size_t memory_bytes() const;
  std::size_t slot_capacity() const { return slots_.capacity(); }

 private:
  struct Slot {
    bool ready = false;
    Reply reply;
    std::size_t size_bytes = 0;  // of the reply, or 0 if there is none; until that is ready, what the request holds
    RequestTrack track;
  };

  void pop(protocol::Instant now);
  /// The first in line is another one: what is skipped is passed over.
  void look_at_first(protocol::Instant now);

  RequestCounters& counters_;

  // Grows and shrinks with what is in flight, and holds no memory before the first request.
  boost::circular_buffer<Slot> slots_;
  std::uint64_t first_slot_ = 0;   // number of slots_.front()
  std::size_t sent_of_first_ = 0;  // bytes
  SentHoles sent_holes_of_first_;
  std::size_t released_count_ = 0;  // of the slots at the front
  std::size_t unfulfilled_count_ = 0;
  std::size_t queued_bytes_ = 0;
  std::size_t fetch_memory_bytes_ = 0;
  std::size_t held_bytes_ = 0;  // by unfulfilled requests
};

}  // namespace braid::broker
