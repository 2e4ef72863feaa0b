#pragma once

#include <boost/intrusive/list.hpp>
#include <boost/intrusive/set.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "storage/batches/placement.h"
#include "storage/types.h"

namespace braid::broker {

/// Orders the lagging partitions of one fetch session by the log position of their next batch, and selects those that
/// a response serves. Responses then move through a shared log in windows, so that each part of it is read once, and
/// their cost does not depend on the partitions that have to wait. It has no clock and does no I/O.
class FetchBacklog {
  using AutoUnlink = boost::intrusive::link_mode<boost::intrusive::auto_unlink>;
  using PositionHook = boost::intrusive::set_base_hook<AutoUnlink>;
  using AgeHook = boost::intrusive::list_base_hook<boost::intrusive::tag<struct BacklogAge>, AutoUnlink>;

 public:
  /// It leaves the backlog when it is destroyed.
  class Entry : public PositionHook, public AgeHook {
   public:
    bool is_in_backlog() const { return AgeHook::is_linked(); }
    void leave_backlog() {
      PositionHook::unlink();
      AgeHook::unlink();
    }

   private:
    friend class FetchBacklog;
    storage::Placement placement_;
    std::uint64_t selected_in_ = 0;
  };

  /// A partition is read up to `end`, which should yield `expected_bytes`.
  struct Window {
    Entry* entry = nullptr;
    storage::LogPosition end;
    std::size_t expected_bytes = 0;
  };
  struct Limits {
    std::size_t bytes = 0;
    std::size_t partitions = 0;
    std::size_t bytes_min = 0;  // the windows are extended until they should yield this much
  };

  /// Whether a partition has so little of the log that its portion of a response would span too much of it.
  static bool is_sparse(const storage::Placement& placement);

  bool empty() const { return by_age_.empty(); }
  /// `log` only tells apart the logs that positions refer to. The entry must not be in a backlog.
  void add(Entry& entry, const void* log, const storage::Placement& placement);
  /// Returns the windows in the order in which they should be read. The entries stay in the backlog. Those that have
  /// waited longest are always included, so that none starves.
  std::vector<Window> select(Limits limits);

 private:
  struct ByPosition {
    bool operator()(const Entry& left, const Entry& right) const {
      return left.placement_.position < right.placement_.position;
    }
  };
  using Log =
      boost::intrusive::multiset<Entry, boost::intrusive::base_hook<PositionHook>,
                                 boost::intrusive::compare<ByPosition>, boost::intrusive::constant_time_size<false>>;

  void select_from(Log& log, Limits limits, std::vector<Window>& windows) const;

  std::map<const void*, Log> logs_;
  boost::intrusive::list<Entry, boost::intrusive::base_hook<AgeHook>, boost::intrusive::constant_time_size<false>>
      by_age_;
  std::uint64_t selections_ = 0;
};

}  // namespace braid::broker
