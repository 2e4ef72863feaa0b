#include "tools/bench/client/consumers.h"

#include <algorithm>
#include <utility>

namespace braid::bench {

class Consumers::Consumer final : public Fetcher {
 public:
  Consumer(Consumers& group, std::vector<FetchCursor*> cursors)
      : Fetcher(std::move(cursors), {.committed_only = group.shape_.committed_only}), group_(group) {}

 private:
  Outcome<> take_batch(FetchCursor& cursor, const protocol::RecordBatch& batch, double now) override {
    return group_.take_batch(cursor.partition, batch, now);
  }

  void finish_response(double sent_at, double now) override {
    if (!group_.was_reset_) group_.begin_ = std::min(group_.begin_, sent_at);
    ++group_.transfer_.requests;
    group_.transfer_.latencies.add(now - sent_at);
    group_.transfer_.seconds = now - group_.begin_;
  }

  Consumers& group_;
};

Consumers::Consumers(const Topic& topic, const ConsumeShape& shape, const Ledger& written, EndToEnd* end_to_end)
    : topic_(topic), shape_(shape), written_(written), end_to_end_(end_to_end), read_(written.begin_offsets()) {
  for (const std::int64_t offset : written.begin_offsets())
    cursors_.push_back({&topic, static_cast<std::int32_t>(cursors_.size()), offset});
}

Consumers::~Consumers() = default;

Outcome<> Consumers::connect(Load& load, std::uint64_t expected_bytes, const Deadline& deadline) {
  consumers_.clear();
  for (const Leader& leader : topic_.leaders) {
    for (std::size_t first = 0; first < shape_.connections; ++first) {
      std::vector<FetchCursor*> share;
      for (std::size_t i = first; i < leader.partitions.size(); i += shape_.connections)
        if (reads(leader.partitions[i])) share.push_back(&cursors_[static_cast<std::size_t>(leader.partitions[i])]);
      if (share.empty()) continue;
      const auto record_bytes = std::min<std::uint64_t>(
          {expected_bytes / shape_.connections, share.size() * kPartitionFetchBytes, kFetchBytes});
      const ConnectionOptions options{.inbox_bytes =
                                          kInboxBytes + share.size() * kFetchPartitionHeaderBytes + record_bytes};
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
    if (reads(partition) && cursors_[static_cast<std::size_t>(partition)].offset < written_.end_offset(partition))
      return false;
  return true;
}

void Consumers::reset_transfer() {
  begin_ = seconds_now();
  was_reset_ = true;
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

Outcome<> Consumers::take_batch(std::int32_t partition, const protocol::RecordBatch& batch, double now) {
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
  if (end_to_end_ == nullptr) return {};
  return end_to_end_->report(partition, batch.base_offset(), now);
}

}  // namespace braid::bench
