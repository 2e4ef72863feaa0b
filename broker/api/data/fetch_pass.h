#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/api/data/fetch_context.h"
#include "broker/api/data/fetch_params.h"
#include "broker/api/data/fetch_result.h"
#include "broker/api/node.h"
#include "broker/api/reply.h"
#include "broker/partition/read/fetch_prefetch.h"
#include "broker/partition/read/remote_turns.h"
#include "broker/partition/read/visible_reader.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/client_scheduler.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {

class FetchValidator;

/// One attempt to fill a Fetch response from those partitions of a session that have changed.
///
/// A pass is begin(), plan_step() until that returns true, read(), and then either commit() or discard(). After
/// discard(), the object serves the next pass. It is used on the lane, and charges its work to the client for which it
/// was constructed.
class FetchPass {
 public:
  /// The arguments must outlive this object.
  FetchPass(Node& node, const FetchParams& params, const FetchContext& context);

  /// `granted` is fetch memory for which the fetch has queued.
  void begin(ByteShare granted = {});
  /// Validates some of the partitions, and selects those that have records to read. Returns true after the last. The
  /// lane may do other work between two steps.
  bool plan_step();
  /// Returns the planned remote reads that the fetch should wait for before it reads anything.
  RemoteTurns overdue_remote_reads() const;

  /// Reads the planned partitions, and then calls `done` on the lane. If no other thread is needed, that happens before
  /// this returns. `done` must keep this object alive.
  template <class Done>
  void read(Done done);
  /// Does the same as a coroutine.
  boost::asio::awaitable<void> read();

  std::span<const FetchResult> results() const { return results_; }
  std::size_t read_bytes() const { return reader_.read_bytes(); }
  /// Whether the results are worth a response before max_wait_ms has passed.
  bool is_satisfied() const;
  /// Whether there were records, but no fetch memory to read them into.
  bool lacks_memory() const { return lacks_memory_; }
  /// Whether the only records are remote ones that are still being loaded.
  bool awaits_remote() const { return reader_.awaits_remote() && reader_.read_bytes() == 0; }
  /// Returns how many more bytes must become readable before another pass is worthwhile, or 0 if it already is.
  std::size_t missing_bytes() const;
  /// Removes the batches that may not be sent before max_wait_ms has passed.
  void drop_deferred_batches();

  /// Ends the pass with a reply that was encoded from results(). The reply takes over the records and their memory,
  /// and the session and the metrics record what was sent.
  void commit(Reply& reply);
  /// Ends the pass without a response. It releases the records, so that a waiting fetch holds no memory.
  void discard();

 private:
  /// What has happened to the session's partitions since begin().
  struct Changes {
    std::size_t appended_bytes = 0;
    bool has_other = false;  // for example a new leader or log start offset
  };

  storage::ReadRequest read_request(const FetchResult& result) const;
  bool has_planned_enough() const;
  void plan_news(const FetchValidator& validator, FetchedPartition& entry);
  bool is_continued(const FetchedPartition& entry) const;
  bool defer_if_sparse(FetchedPartition& entry);
  void select_windows();
  void plan_window(const FetchValidator& validator, const FetchBacklog::Window& window);
  /// Returns false if the result needs no records.
  bool wants_records(const FetchResult& result) const;
  void plan_read(FetchResult& result);
  bool reserve_memory();
  std::size_t read_limit() const;
  template <class Done>
  void read_from_logs(Done done);
  void collect_outcomes();
  bool falls_short() const;
  void dissolve_backlog();
  bool has_deferred_batches() const;
  bool is_outdated(const FetchResult& result) const;
  void update_session(const FetchResult& result);
  void update_metrics(const FetchResult& result) const;
  void prefetch_next_response();

  Node& node_;
  const FetchParams& params_;
  FetchSession& session_;
  ClientScheduler& scheduler_;
  const SharedAccount account_;
  const bool is_full_fetch_;
  // Whether a pass may return less than the request allows: windows of the log, or a response of the preferred size.
  bool may_shorten_;

  // These belong to the current pass.
  std::uint64_t number_ = 0;
  FetchSession::News::iterator next_news_;
  bool leaves_news_ = false;                                  // the response was full before all were validated
  std::optional<std::vector<FetchBacklog::Window>> windows_;  // set after the news
  bool begins_with_backlog_ = false;                          // the first partition that has records was deferred
  bool has_remote_reads_ = false;  // they may return nothing, and must not hide the later partitions
  std::size_t next_window_ = 0;
  std::size_t first_window_read_ = 0;
  protocol::RecycledVector<FetchResult> results_;
  VisibleReader reader_;
  ByteShare memory_;                // its part of fetch.memory.bytes
  std::size_t reserved_bytes_ = 0;  // the size of memory_ before the read
  bool lacks_memory_ = false;
  bool is_read_ = false;
  bool is_shrunk_ = false;          // to the preferred size
  bool ends_with_segment_ = false;  // some result does
  Changes changes_;
};

template <class Done>
void FetchPass::read(Done done) {
  const std::shared_ptr<FetchPrefetch> prefetch = std::exchange(session_.prefetch, nullptr);
  lacks_memory_ = !reader_.empty() && !reserve_memory();
  if (reader_.empty() || lacks_memory_) {
    collect_outcomes();
    return done();
  }
  if (prefetch == nullptr || !reader_.begins_like(prefetch->reader())) return read_from_logs(std::move(done));
  prefetch->when_finished([this, later = std::move(done)](VisibleReader& prefetched) mutable {
    const WorkScope scope(scheduler_, account_);
    reader_.adopt(prefetched, read_limit());
    read_from_logs(std::move(later));
  });
}

template <class Done>
void FetchPass::read_from_logs(Done done) {
  reader_.read(read_limit(), [this, later = std::move(done)] {
    const WorkScope scope(scheduler_, account_);
    collect_outcomes();
    later();
  });
}

}  // namespace braid::broker
