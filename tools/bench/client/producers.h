#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

#include "tools/bench/client/batch_pool.h"
#include "tools/bench/client/ledger.h"
#include "tools/bench/client/load.h"

namespace braid::bench {

struct ProduceShape {
  BatchShape batch = {};
  std::size_t batches_per_request = 16;  // at most; each is for a different partition
  std::int16_t acks = -1;
  std::size_t connections = 4;    // per leader
  std::size_t in_flight = 5;      // requests per connection
  double records_per_second = 0;  // 0: as fast as the broker responds
};

/// How much to produce. The first limit that is reached ends the run.
struct Quota {
  double seconds = kNever;
  std::uint64_t bytes = std::numeric_limits<std::uint64_t>::max();  // before compression
  std::uint64_t batches_min = 1;                                    // overrides `bytes`
};

/// What producers or consumers transferred in one run.
struct Transfer {
  double seconds = 0;
  std::uint64_t requests = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;           // of record batches, as they are sent and stored
  Latencies latencies = {};          // of requests
  double longest_pause_seconds = 0;  // between two acknowledgements of one partition

  double mib_per_second() const { return to_mib(bytes) / seconds; }
  double records_per_second() const { return static_cast<double>(records) / seconds; }
};

/// Connections that write to the partitions of a topic in turn, and enter each acknowledged batch in a ledger.
///
/// With a rate the load is open-loop: latency counts from when a request was due, so a stalled broker is also charged
/// for the requests that it kept from being sent.
class Producers {
 public:
  /// The topic, the ledger and `end_to_end` (which may be null) must outlive this object.
  Producers(const Topic& topic, const ProduceShape& shape, Ledger& ledger, EndToEnd* end_to_end = nullptr);
  ~Producers();
  Producers(const Producers&) = delete;
  Producers& operator=(const Producers&) = delete;

  /// Calling it again continues the run with the topic's current leaders. Unacknowledged batches are replaced by new
  /// ones.
  Outcome<> connect(Load& load, const Deadline& deadline);
  /// Begins a run, which the Load then drives. May be called again once finished() is true.
  void start(const Quota& quota);
  /// Ends the run early. The requests in flight are still awaited.
  void stop() { batches_left_ = 0; }
  bool finished() const { return !sending() && requests_sent_ == transfer_.requests; }
  const Transfer& transfer() const { return transfer_; }

 private:
  class Producer;

  bool paced() const { return shape_.records_per_second > 0; }
  bool sending() const { return batches_left_ > 0 && !out_of_time_; }

  const Topic& topic_;
  const ProduceShape shape_;
  Ledger& ledger_;
  EndToEnd* const end_to_end_;
  BatchPool pool_;
  protocol::Arena arena_;
  std::vector<std::unique_ptr<Producer>> producers_;
  std::vector<std::size_t> cursors_;     // per leader: counts through its partitions
  std::vector<double> acknowledged_at_;  // per partition

  // The current run.
  double begin_ = 0;
  double end_ = 0;
  double next_due_ = 0;
  bool out_of_time_ = false;
  std::uint64_t batches_left_ = 0;
  std::uint64_t requests_sent_ = 0;
  Transfer transfer_;
};

}  // namespace braid::bench
