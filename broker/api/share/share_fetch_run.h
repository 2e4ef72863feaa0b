#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "broker/api/share/acknowledgements.h"
#include "broker/partition/read/fetched_batches.h"

namespace braid::broker {

/// What a ShareFetch response says about one partition.
struct SharedPartitionResult {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  FetchedBatches batches = {};
  std::vector<AcquiredRange> ranges = {};
  const PartitionVerdicts* acknowledged = nullptr;
};
using ShareFetchResults = std::map<ConsumedPartition, SharedPartitionResult>;

struct ShareFetchLimits {
  protocol::Instant deadline{};
  std::int64_t bytes_min = 0;
  std::int64_t bytes_max = 0;
  std::int64_t records_max = 0;
  std::int64_t range_size = 0;
  bool is_record_limit_exact = false;
};

/// Acquires records from the partitions of a session, and waits while there are none, or no memory for them. A later
/// fetch of the session cancels it. Lane only.
class ShareFetchRun {
 public:
  /// The node, the permissions and the results must outlive this object.
  ShareFetchRun(Node& node, ShareSessions::Session session, const Permissions& permissions,
                const ShareFetchLimits& limits, ShareFetchResults& results);

  boost::asio::awaitable<void> run();
  std::size_t read_bytes() const { return read_bytes_; }
  /// The response's part of the memory for fetches.
  ByteShare take_memory() { return std::move(memory_); }

 private:
  struct Candidate {
    ConsumedPartition id;
    std::shared_ptr<SharePartition> partition;
    std::shared_ptr<const TopicSettings> settings;
    SharePartition::PlannedRead plan = {};
  };

  /// Finds the partitions that have something to acquire, and the errors of the others.
  void survey();
  protocol::ErrorCode survey_partition(const MetadataImage& image, const ConsumedPartition& id,
                                       ShareSession::Entry& entry);
  bool has_enough() const;
  boost::asio::awaitable<void> acquire_from_candidates();
  /// Removes the next candidates from `rest`, as many as are expected to fill the response, and plans their reads.
  std::vector<Candidate> plan_round(std::span<const Candidate>& rest) const;
  /// Reads the partitions together, and acquires their records in order. Sets lacks_memory_ if it cannot read.
  boost::asio::awaitable<void> acquire_round(std::vector<Candidate> round);
  void acquire(const Candidate& candidate, ShareRead& read, bool fits);
  std::size_t bytes_left() const;
  void wait_for_memory();
  void finish();

  Node& node_;
  const ShareSessions::Session session_;
  const Permissions& permissions_;
  const ShareFetchLimits limits_;
  ShareFetchResults& results_;
  const std::shared_ptr<bool> is_cancelled_ = std::make_shared<bool>(false);
  std::vector<Candidate> candidates_;
  std::int64_t record_count_ = 0;
  std::size_t read_bytes_ = 0;
  ByteShare memory_;                        // for the batches in the results
  ByteShare granted_;                       // after queueing, for the next round
  std::shared_ptr<ShareFetchRun*> queued_;  // exists while this fetch is in the queue for memory, which may outlive it
  bool has_attached_ = false;               // a partition is new to the session
  bool must_respond_ = false;
  bool has_looked_ = false;
  bool lacks_memory_ = false;
};

}  // namespace braid::broker
