#include "tools/bench/client/consumers.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "protocol/messages/01_fetch.h"
#include "protocol/records/record_batch_iterator.h"

namespace braid::bench {

class Consumers::Consumer final : public Dialogue {
 public:
  Consumer(Consumers& group, std::vector<std::int32_t> partitions)
      : group_(group), partitions_(std::move(partitions)) {}

  PreparedRequest next() override {
    const std::int32_t wait_ms = sent_at_ == 0 ? 0 : kFetchWaitMs;  // the first fetch opens the session without delay
    sent_at_ = seconds_now();
    group_.begin_ = std::min(group_.begin_, sent_at_);
    wanted_.clear();
    for (const std::int32_t partition : session_id_ == 0 ? partitions_ : advanced_)
      wanted_.push_back({.partition = partition,
                         .fetch_offset = group_.positions_[static_cast<std::size_t>(partition)],
                         .partition_max_bytes = kPartitionFetchBytes});
    const protocol::FetchRequest::FetchTopic topic{.topic = group_.topic_.name, .partitions = wanted_};
    protocol::FetchRequest request{.max_wait_ms = wait_ms,
                                   .min_bytes = 1,
                                   .max_bytes = kFetchBytes,
                                   .isolation_level = static_cast<std::int8_t>(group_.shape_.committed_only),
                                   .session_id = session_id_,
                                   .session_epoch = session_epoch_};
    if (!wanted_.empty()) request.topics = {&topic, 1};
    return prepare(request, group_.topic_.fetch_version);
  }

  Outcome<> complete(ByteView frame) override {
    const double now = seconds_now();
    group_.arena_.reset();
    TRY(const auto response,
        decode_response<protocol::FetchResponse>(frame, group_.topic_.fetch_version, group_.arena_));
    const bool evicted = response.error_code == protocol::ErrorCode::kFetchSessionIdNotFound ||
                         response.error_code == protocol::ErrorCode::kInvalidFetchSessionEpoch;
    if (!evicted) {
      TRY_DO(require_no_error("fetch", response.error_code));
    }
    session_id_ = evicted ? 0 : response.session_id;
    session_epoch_ = session_id_ == 0 ? 0 : session_epoch_ + 1;
    TRY_DO(take_partitions(response, now));
    ++group_.transfer_.requests;
    group_.transfer_.latencies.add(now - sent_at_);
    group_.transfer_.seconds = now - group_.begin_;
    return {};
  }

 private:
  Outcome<> take_partitions(const protocol::FetchResponse& response, double now) {
    advanced_.clear();
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partitions) {
        TRY_DO(require_no_error("fetch", partition.error_code));
        if (partition.aborted_transactions && !partition.aborted_transactions->empty())
          return Failure{"verification failed: a committed transaction is reported as aborted"};
        if (!partition.records || partition.records->empty()) continue;
        TRY_DO(group_.take_batches(partition.partition_index, *partition.records, now));
        advanced_.push_back(partition.partition_index);
      }
    }
    // Without a session the broker serves partitions in request order, and the last ones could starve.
    if (session_id_ == 0)
      std::ranges::rotate(partitions_, partitions_.begin() + std::ssize(advanced_) % std::ssize(partitions_));
    return {};
  }

  Consumers& group_;
  std::vector<std::int32_t> partitions_;
  std::vector<std::int32_t> advanced_;  // by the last response: an incremental fetch lists only these
  std::vector<protocol::FetchRequest::FetchPartition> wanted_;
  std::int32_t session_id_ = 0;
  std::int32_t session_epoch_ = 0;
  double sent_at_ = 0;
};

Consumers::Consumers(const Topic& topic, const ConsumeShape& shape, const Ledger& written, EndToEnd* end_to_end)
    : topic_(topic),
      shape_(shape),
      written_(written),
      end_to_end_(end_to_end),
      read_(written.begin_offsets()),
      positions_(written.begin_offsets()) {}

Consumers::~Consumers() = default;

Outcome<> Consumers::connect(Load& load, std::uint64_t expected_bytes, const Deadline& deadline) {
  constexpr std::size_t kPartitionHeaderBytes = 64;
  consumers_.clear();
  for (const Leader& leader : topic_.leaders) {
    for (std::size_t first = 0; first < shape_.connections; ++first) {
      std::vector<std::int32_t> share;
      for (std::size_t i = first; i < leader.partitions.size(); i += shape_.connections)
        if (reads(leader.partitions[i])) share.push_back(leader.partitions[i]);
      if (share.empty()) continue;
      const auto record_bytes = std::min<std::uint64_t>(
          {expected_bytes / shape_.connections, share.size() * kPartitionFetchBytes, kFetchBytes});
      const ConnectionOptions options{.inbox_bytes = kInboxBytes + share.size() * kPartitionHeaderBytes + record_bytes};
      consumers_.push_back(std::make_unique<Consumer>(*this, std::move(share)));
      TRY_DO(load.connect(leader.address, *consumers_.back(), options, deadline));
    }
  }
  return {};
}

bool Consumers::caught_up() const {
  if (written_.unacknowledged() == 0)
    return records_seen_ >= (shape_.only_partition ? written_.records(*shape_.only_partition) : written_.records());
  for (std::int32_t partition = 0; partition < topic_.partition_count; ++partition)
    if (reads(partition) && positions_[static_cast<std::size_t>(partition)] < written_.end_offset(partition))
      return false;
  return true;
}

void Consumers::reset_transfer() {
  begin_ = seconds_now();
  transfer_ = {};
}

Outcome<> Consumers::verify() const {
  if (shape_.verify && unacknowledged_seen_ > written_.unacknowledged())
    return Failure{"verification failed: the topic has more batches than were sent"};
  for (std::int32_t partition = 0; shape_.verify && partition < topic_.partition_count; ++partition) {
    if (!reads(partition)) continue;
    TRY_DO(written_.verify(read_, partition));
  }
  return {};
}

Outcome<> Consumers::take_batches(std::int32_t partition, ByteView records, double now) {
  if (!reads(partition)) return Failure{"a Fetch response has a partition that was not requested"};
  std::int64_t& position = positions_[static_cast<std::size_t>(partition)];
  protocol::RecordBatchIterator batches(records);
  while (true) {
    const auto next = batches.next();
    if (next.has_error() && next.error() != make_error_code(protocol::Errc::truncated))
      return Failure{fmt::format("verification failed in partition {}: malformed record batch", partition)};
    if (next.has_error() || !next->has_value()) return {};  // Kafka cuts the last batch at the size limit
    const protocol::RecordBatch& batch = **next;
    if (batch.base_offset() != position)
      return Failure{fmt::format("verification failed in partition {}: expected offset {}, received {}", partition,
                                 position, batch.base_offset())};
    position = batch.next_offset();
    if (batch.control()) continue;
    const Fingerprint fingerprint = shape_.verify
                                        ? fingerprint_of(batch)
                                        : Fingerprint{.records = static_cast<std::uint32_t>(batch.record_count()),
                                                      .size_bytes = static_cast<std::uint32_t>(batch.bytes().size())};
    if (written_.unacknowledged() == 0 || written_.covers(partition, batch.base_offset())) {
      read_.add(partition, batch.base_offset(), fingerprint);
    } else {
      ++unacknowledged_seen_;
    }
    records_seen_ += fingerprint.records;
    transfer_.records += fingerprint.records;
    transfer_.bytes += fingerprint.size_bytes;
    if (end_to_end_ == nullptr) continue;
    TRY_DO(end_to_end_->report(partition, batch.base_offset(), now));
  }
}

}  // namespace braid::bench
