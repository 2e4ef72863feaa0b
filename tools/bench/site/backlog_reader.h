#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "tools/bench/client/fetcher.h"
#include "tools/bench/site/site_producers.h"

namespace braid::bench {

/// One consumer that reads topics of the site from their start up to given ends, and nothing beyond those.
class BacklogReader {
 public:
  /// The arguments must outlive this object.
  BacklogReader(Admin& admin, std::span<Topic> topics, const SiteOptions& options)
      : admin_(admin), topics_(topics), options_(options) {}

  /// Finds the start offsets. `ends` has one element for each topic.
  Outcome<> seek(std::span<const std::vector<PartitionEnd>> ends, const Deadline& deadline);
  /// Reads until the ends or until `phase` has read for `seconds`, and adds to its totals. Calls `on_start` once it is
  /// connected.
  Outcome<> read(SitePhase& phase, double seconds, const std::function<void()>& on_start, const Deadline& deadline);
  std::uint64_t reconnects() const { return reconnects_; }
  /// Whether a response came without an incremental fetch session.
  bool lacked_session() const { return lacked_session_; }

 private:
  class Session;
  struct Cursor : FetchCursor {
    std::int64_t end_offset = 0;
    std::uint64_t bytes_left = 0;

    /// Limits the next fetch to what remains.
    void update();
  };

  Admin& admin_;
  const std::span<Topic> topics_;
  const SiteOptions& options_;
  std::vector<std::vector<Cursor>> cursors_;  // by topic and partition
  std::size_t unfinished_ = 0;
  std::uint64_t reconnects_ = 0;
  bool lacked_session_ = false;
  double begin_ = kNever;
};

}  // namespace braid::bench
