#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "tools/bench/sample/sample_replay.h"
#include "tools/bench/site/site.h"

namespace braid::bench {

/// The acknowledged records of a partition.
struct PartitionEnd {
  std::int64_t offset = 0;
  std::uint64_t bytes = 0;
};
/// By topic and partition.
using PartitionEnds = std::vector<std::vector<PartitionEnd>>;

/// Four idempotent producers with 5 ms of linger, each of which writes to a quarter of the partitions. Records become
/// due on a fixed schedule, and their latency counts from then. As in a client library, batches grow while the broker
/// is slow, and are resent after a leader change.
class SiteProducers {
 public:
  /// The options must outlive this object.
  SiteProducers(std::vector<Topic> topics, const SiteOptions& options);
  ~SiteProducers();
  SiteProducers(const SiteProducers&) = delete;
  SiteProducers& operator=(const SiteProducers&) = delete;

  /// Gets the producer ids.
  Outcome<> initialize(const Deadline& deadline);
  /// Writes SiteOptions::backlog_bytes, each request as soon as there is room for it. Only before run(). Like run(), it
  /// fails if the broker falls behind the schedule by the timeout.
  Outcome<> write_backlog(const Deadline& deadline);
  /// Writes until stop(), and then waits for the acknowledgements.
  Outcome<> run(const Deadline& deadline);
  /// Adds the latencies and totals to a result that has its phases. Only after run() has returned.
  void report(SiteResult& result) const;

  // Another thread may call these during run().
  void stop() { stopping_ = true; }
  /// Both return the current time.
  double begin_phase(std::size_t phase) { return windows_[phase].begin = seconds_now(); }
  double end_phase(std::size_t phase) { return windows_[phase].end = seconds_now(); }
  /// All records that were due before this time have been acknowledged.
  double acknowledged_until() const { return acknowledged_until_; }
  std::uint64_t acknowledged_bytes() const { return bytes_; }
  double offered_bytes_per_second() const { return rate_ * arrival_bytes_; }
  /// The bytes may include a few batches after the offset.
  PartitionEnds ends() const;

 private:
  class Sender;

  /// A record, or a sampled batch.
  struct Arrival {
    std::uint64_t number;
    std::size_t partition;
    const ReplayableBatch* sampled;
  };
  struct Batch {
    const ReplayableBatch* sampled = nullptr;
    std::vector<std::uint64_t> arrivals = {};
    protocol::Bytes bytes = {};  // empty until it is first sent
  };
  struct Partition {
    std::size_t topic = 0;
    std::int32_t index = 0;
    std::size_t producer = 0;
    Sender* sender = nullptr;
    std::list<Batch> unsent;
    std::list<Batch> in_flight;
    std::int64_t encoded_records = 0;
    std::atomic<std::int64_t> end_offset{0};
    std::atomic<std::uint64_t> bytes{0};
  };
  struct Window {
    std::atomic<double> begin{kNever};
    std::atomic<double> end{kNever};
    Latencies latencies;
  };

  double due_time(std::uint64_t number) const { return begin_ + static_cast<double>(number) / rate_; }
  Outcome<> connect(Load& load, const Deadline& deadline);
  bool is_writing_backlog() const { return backlog_records_ > 0; }
  bool has_scheduled_all() const {
    return is_writing_backlog() ? oldest_ + acknowledged_.size() == backlog_records_ : stopping_.load();
  }
  std::size_t backlog_records_per_request() const;
  std::size_t connection_of(std::size_t partition) const;
  std::size_t partition_of(std::uint64_t number);
  void schedule_arrivals();
  void encode_batch(Partition& partition, Batch& batch);
  Outcome<> acknowledge(Partition& partition, std::int64_t base_offset, double now);

  const SiteOptions& options_;
  double rate_;
  double arrival_bytes_ = kSiteRecordBytes;
  std::map<std::string, std::size_t, std::less<>> topic_numbers_;
  std::vector<std::size_t> first_partitions_;  // by topic

  // The thread of run() owns these, except for their atomic members.
  std::vector<Topic> topics_;
  Admin admin_;
  std::array<ProducerIdentity, 4> identities_;
  std::deque<Partition> partitions_;
  std::vector<std::unique_ptr<Sender>> senders_;
  std::optional<ReplaySchedule> replay_;
  storage::SplitMix placement_{1};
  protocol::RecordBatchBuilder builder_;
  protocol::Compressor compressor_;
  double begin_ = 0;
  std::uint64_t backlog_records_ = 0;  // 0 outside write_backlog()
  std::uint64_t oldest_ = 0;           // the first arrival that is not acknowledged
  std::deque<bool> acknowledged_;      // for it and all later ones that are scheduled
  std::vector<Window> windows_;        // by phase
  std::vector<Latencies> timeline_;
  std::uint64_t requests_ = 0;
  std::uint64_t batches_ = 0;
  std::uint64_t runs_ = 0;
  std::uint64_t reconnects_ = 0;

  std::atomic<bool> stopping_{false};
  std::atomic<double> acknowledged_until_{0};
  std::atomic<std::uint64_t> bytes_{0};
};

/// A partition has a single producer, so the sequence number of a batch follows from its offset.
constexpr std::int32_t site_sequence(std::int64_t offset) { return static_cast<std::int32_t>(offset & INT32_MAX); }

}  // namespace braid::bench
