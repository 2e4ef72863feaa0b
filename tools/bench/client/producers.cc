#include "tools/bench/client/producers.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "broker/client/produce_messages.h"

namespace braid::bench {

class Producers::Producer final : public Dialogue {
 public:
  Producer(Producers& group, std::size_t leader)
      : group_(group),
        number_(group.producers_.size()),
        partitions_(group.topic_.leaders[leader].partitions),
        cursor_(group.cursors_[leader]) {}

  double due() const override {
    const bool has_turn = !group_.paced() || group_.requests_sent_ % group_.producers_.size() == number_;
    return group_.sending() && has_turn ? group_.next_due_ : kNever;
  }

  PreparedRequest next() override {
    const double now = seconds_now();
    Pending& pending = pending_.emplace_back(Pending{.due = group_.paced() ? group_.next_due_ : now, .batches = {}});
    const auto count =
        std::min<std::uint64_t>({group_.shape_.batches_per_request, partitions_.size(), group_.batches_left_,
                                 kProduceBytesMax / group_.pool_.uncompressed_bytes() + 1});
    data_.clear();
    pending.batches.reserve(count);
    for (std::uint64_t i = 0; i < count; ++i) {
      const std::int32_t partition = partitions_[cursor_++ % partitions_.size()];
      const BatchPool::Batch& batch = group_.pool_.pick();
      data_.push_back({partition, ByteView(batch.bytes)});
      pending.batches.push_back({partition, batch.fingerprint, Ledger::kUnknownOffset});
      if (group_.paced()) group_.next_due_ += batch.fingerprint.records / group_.shape_.records_per_second;
    }
    std::ranges::sort(pending.batches, {}, &SentBatch::partition);
    group_.batches_left_ -= count;
    group_.out_of_time_ = std::max(now, group_.next_due_) >= group_.end_;
    ++group_.requests_sent_;
    return client::prepare_produce({group_.topic_.name, data_, group_.shape_.acks}, group_.topic_.produce_version,
                                   kClientId);
  }

  Outcome<> complete(ByteView frame) override {
    const double now = seconds_now();
    if (group_.shape_.acks != 0) {
      TRY_DO(read_offsets(frame, pending_.front().batches));
    }
    const Pending pending = std::move(pending_.front());
    pending_.pop_front();
    Transfer& total = group_.transfer_;
    total.seconds = std::max(now, group_.next_due_) - group_.begin_;
    total.latencies.add(now - pending.due);
    ++total.requests;
    for (const SentBatch& batch : pending.batches) {
      const double previous = std::exchange(group_.acknowledged_at_[static_cast<std::size_t>(batch.partition)], now);
      total.longest_pause_seconds = std::max(total.longest_pause_seconds, now - previous);
      total.records += batch.fingerprint.records;
      total.bytes += batch.fingerprint.size_bytes;
      group_.ledger_.add(batch.partition, batch.base_offset, batch.fingerprint);
      if (group_.end_to_end_ == nullptr) continue;
      TRY_DO(group_.end_to_end_->report(batch.partition, batch.base_offset, pending.due));
    }
    return {};
  }

  /// Gives up the requests in flight, so that their share of the quota and of the schedule is sent again.
  void abandon() {
    for (const Pending& pending : pending_) {
      --group_.requests_sent_;
      group_.out_of_time_ = false;
      for (const SentBatch& batch : pending.batches) {
        group_.ledger_.add_unacknowledged();
        ++group_.batches_left_;
        if (group_.paced()) group_.next_due_ -= batch.fingerprint.records / group_.shape_.records_per_second;
      }
    }
  }

 private:
  struct SentBatch {
    std::int32_t partition;
    Fingerprint fingerprint;
    std::int64_t base_offset;
  };
  struct Pending {
    double due;
    std::vector<SentBatch> batches;  // sorted by partition, because a response may list them in any order
  };

  Outcome<> read_offsets(ByteView frame, std::vector<SentBatch>& batches) {
    TRY(const auto results, client::decode_produce(frame, group_.topic_.produce_version, group_.arena_));
    for (const client::ProduceResult& partition : results) {
      TRY_DO(require_no_error("produce", partition.error_code, partition.error_message));
      const auto batch = std::ranges::lower_bound(batches, partition.index, {}, &SentBatch::partition);
      if (batch != batches.end() && batch->partition == partition.index) batch->base_offset = partition.base_offset;
    }
    if (std::ranges::count(batches, Ledger::kUnknownOffset, &SentBatch::base_offset) > 0)
      return Failure{"a Produce response omits a partition"};
    return {};
  }

  Producers& group_;
  const std::size_t number_;
  const std::vector<std::int32_t>& partitions_;
  std::size_t& cursor_;
  std::deque<Pending> pending_;
  std::vector<client::PartitionBatch> data_;
};

Producers::Producers(const Topic& topic, const ProduceShape& shape, Ledger& ledger, EndToEnd* end_to_end)
    : topic_(topic), shape_(shape), ledger_(ledger), end_to_end_(end_to_end), pool_(shape.batch) {}

Producers::~Producers() = default;

Outcome<> Producers::connect(Load& load, const Deadline& deadline) {
  for (const auto& producer : producers_) producer->abandon();
  producers_.clear();
  cursors_.resize(topic_.leaders.size());
  const ConnectionOptions options{.in_flight_max = shape_.in_flight, .has_responses = shape_.acks != 0};
  for (std::size_t i = 0; i < shape_.connections * topic_.leaders.size(); ++i) {
    const std::size_t leader = i % topic_.leaders.size();
    producers_.push_back(std::make_unique<Producer>(*this, leader));
    TRY_DO(load.connect(topic_.leaders[leader].address, *producers_.back(), options, deadline));
  }
  return {};
}

void Producers::start(const Quota& quota) {
  protocol::check(finished(), "the previous run has finished");
  begin_ = next_due_ = seconds_now();
  end_ = begin_ + quota.seconds;
  acknowledged_at_.assign(static_cast<std::size_t>(topic_.partition_count), begin_);
  out_of_time_ = false;
  batches_left_ = std::max<std::uint64_t>(quota.batches_min, quota.bytes / pool_.uncompressed_bytes());
  requests_sent_ = 0;
  transfer_ = {};
}

}  // namespace braid::bench
