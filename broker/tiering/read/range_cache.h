#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "broker/tiering/read/remote_loads.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// One load of remote content, from its request until its result is evicted.
struct CachedRange : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  enum class State : std::uint8_t { kQueued, kLoading, kReady, kFailed };
  using Load = std::function<ObjectResult<RemoteContent>(ObjectStore&)>;
  using Owner = std::pair<storage::TopicId, std::int32_t>;

  std::string_view name;
  RemoteContent content;  // until it is ready, only the offsets that it is known to cover
  State state = State::kQueued;
  std::size_t bytes = 0;     // an estimate until it is ready
  bool is_reserved = false;  // its bytes count against the capacity
  bool is_spent = false;     // a reader has reached its end
  protocol::Instant used_at;

  Owner owner;  // the partition whose readers are woken
  Load load;
  UploadId manifest;             // from which the load has its keys
  bool is_awaited = false;       // a reader has asked for it before it was ready
  bool is_urgent = false;        // a response is held back for it, so it may evict any ready entry
  std::size_t window_bytes = 0;  // how far its reader reads ahead
  ObjectErrorCause failure = ObjectErrorCause::kUnavailable;
  bool is_failure_known = false;  // to a reader
};

/// How far the reader of a ready entry should read ahead. The window doubles if the reader had to wait for the entry,
/// and halves if the entry waited so long for the reader that it could have been evicted.
std::size_t next_window_bytes(const CachedRange& entry, std::size_t bytes_max, protocol::Instant now);

/// Loads and their results by name and offset, within a limit of bytes. It first evicts what has been read to its end,
/// and never what is still awaited, so a full cache delays loads instead of wasting them. It does no I/O. One thread.
class RangeCache {
 public:
  explicit RangeCache(std::size_t capacity_bytes) : capacity_bytes_(capacity_bytes) {}

  std::size_t capacity_bytes() const { return capacity_bytes_; }
  std::size_t used_bytes() const { return used_bytes_; }
  bool empty() const { return entries_.empty(); }

  /// The first entry that ends above `offset`, which may also begin above it. Null if there is none.
  CachedRange* find_next(std::string_view name, storage::Offset offset);
  /// The entry that covers `offset`, or null.
  CachedRange* find(std::string_view name, storage::Offset offset);

  /// Adds a queued entry, which takes no capacity yet. Its address does not change.
  CachedRange& add(std::string name, storage::BatchOffsets offsets, std::size_t bytes, protocol::Instant now);
  /// Makes room for this many bytes, or returns false. An empty cache has room for any size.
  bool make_room(std::size_t bytes, protocol::Instant now);
  /// The same for a load that nobody waits for, which leaves a quarter of the capacity to the others.
  bool make_room_ahead(std::size_t bytes, protocol::Instant now);
  void reserve(CachedRange& entry);
  void release(CachedRange& entry);
  /// Makes a reserved entry ready. The content may cover more offsets than the entry did.
  void fill(CachedRange& entry, RemoteContent content, protocol::Instant now);
  /// Marks a reserved entry as failed, and releases its bytes. It stays until it is erased.
  void fail(CachedRange& entry, ObjectErrorCause cause, protocol::Instant now);
  /// Records a read of a ready entry.
  void use(CachedRange& entry, bool is_spent, protocol::Instant now);
  void erase(CachedRange& entry);
  /// Erases the entries for which `is_obsolete` returns true.
  void erase_if(const std::function<bool(CachedRange&)>& is_obsolete);

 private:
  using Key = std::pair<std::string, storage::Offset>;  // the name and the end offset
  struct KeyOrder {
    using is_transparent = void;  // NOLINT(readability-identifier-naming): the standard library's name
    template <class Left, class Right>
    bool operator()(const Left& left, const Right& right) const {
      const int order = std::string_view(left.first).compare(right.first);
      return order != 0 ? order < 0 : left.second < right.second;
    }
  };
  using Entries = std::multimap<Key, CachedRange, KeyOrder>;
  using Order = boost::intrusive::list<CachedRange, boost::intrusive::constant_time_size<false>>;

  Entries::iterator position_of(const CachedRange& entry);
  /// Evicts the oldest unread entry, unless it was used after `used_until`.
  bool evict_unread(protocol::Instant used_until);

  const std::size_t capacity_bytes_;
  std::size_t used_bytes_ = 0;
  std::size_t spent_bytes_ = 0;
  Order spent_;   // ready entries, least recently used first
  Order unread_;  // the other ready entries, in the same order
  Entries entries_;
};

}  // namespace braid::broker
