#include "tools/bench/client/fetcher.h"

#include <fmt/core.h>

#include <algorithm>

#include "protocol/messages/01_fetch.h"
#include "protocol/records/record_batch_iterator.h"

namespace braid::bench {

Fetcher::Fetcher(std::vector<FetchCursor*> cursors, const FetchOptions& options)
    : cursors_(std::move(cursors)), options_(options), version_(cursors_.front()->topic->fetch_version) {
  for (FetchCursor* const cursor : cursors_) by_partition_[{cursor->partition, cursor->topic->name}] = cursor;
}

PreparedRequest Fetcher::next() {
  using Request = protocol::FetchRequest;
  const std::int32_t wait_ms = sent_at_ == 0 ? 0 : kFetchWaitMs;  // the first fetch opens the session without delay
  sent_at_ = seconds_now();
  const std::vector<FetchCursor*>& listed = session_id_ == 0 ? cursors_ : advanced_;
  std::vector<Request::FetchPartition> partitions;
  partitions.reserve(listed.size());  // the topics point into it
  std::vector<Request::FetchTopic> topics;
  std::vector<std::int32_t> finished;
  finished.reserve(listed.size());  // the forgotten topics point into it
  std::vector<Request::ForgottenTopic> forgotten;
  for (const FetchCursor* const cursor : listed) {
    const std::string_view name = cursor->topic->name;
    if (cursor->finished) {
      if (session_id_ == 0) continue;
      finished.push_back(cursor->partition);
      if (forgotten.empty() || forgotten.back().topic != name) forgotten.push_back({.topic = name});
      forgotten.back().partitions = std::span(finished).last(forgotten.back().partitions.size() + 1);
      continue;
    }
    partitions.push_back(
        {.partition = cursor->partition, .fetch_offset = cursor->offset, .partition_max_bytes = cursor->bytes_max});
    if (topics.empty() || topics.back().topic != name) topics.push_back({.topic = name});
    topics.back().partitions = std::span(partitions).last(topics.back().partitions.size() + 1);
  }
  return prepare(Request{.max_wait_ms = wait_ms,
                         .min_bytes = 1,
                         .max_bytes = kFetchBytes,
                         .isolation_level = static_cast<std::int8_t>(options_.committed_only),
                         .session_id = session_id_,
                         .session_epoch = session_epoch_,
                         .topics = topics,
                         .forgotten_topics_data = forgotten},
                 version_);
}

Outcome<> Fetcher::complete(ByteView frame) {
  const double now = seconds_now();
  arena_.reset();
  TRY(const auto response, decode_response<protocol::FetchResponse>(frame, version_, arena_));
  const bool evicted = response.error_code == protocol::ErrorCode::kFetchSessionIdNotFound ||
                       response.error_code == protocol::ErrorCode::kInvalidFetchSessionEpoch;
  if (!evicted) {
    TRY_DO(require_no_error("fetch", response.error_code));
  }
  session_id_ = evicted ? 0 : response.session_id;
  session_epoch_ = session_id_ == 0 ? 0 : session_epoch_ + 1;
  advanced_.clear();
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      TRY_DO(require_no_error("fetch", partition.error_code));
      if (partition.aborted_transactions && !partition.aborted_transactions->empty())
        return Failure{"verification failed: a committed transaction is reported as aborted"};
      if (!partition.records || partition.records->empty()) continue;
      TRY_DO(take_records(topic.topic, partition.partition_index, *partition.records, now));
    }
  }
  // Without a session the broker serves partitions in request order, and the last ones could starve.
  if (session_id_ == 0) std::ranges::rotate(cursors_, cursors_.begin() + std::ssize(advanced_) % std::ssize(cursors_));
  finish_response(sent_at_, now);
  return {};
}

Outcome<> Fetcher::take_records(std::string_view topic, std::int32_t partition, ByteView records, double now) {
  const auto found = by_partition_.find({partition, topic});
  if (found == by_partition_.end()) return Failure{"a Fetch response has a partition that was not requested"};
  FetchCursor& cursor = *advanced_.emplace_back(found->second);
  protocol::RecordBatchIterator batches(records);
  while (!cursor.finished) {
    const auto next = batches.next();
    if (next.has_error() && next.error() != make_error_code(protocol::Errc::truncated))
      return Failure{fmt::format("verification failed in partition {}: malformed record batch", partition)};
    if (next.has_error() || !next->has_value()) return {};  // Kafka cuts the last batch at the size limit
    const protocol::RecordBatch& batch = **next;
    if (options_.allows_gaps ? batch.next_offset() <= cursor.offset : batch.base_offset() != cursor.offset)
      return Failure{fmt::format("verification failed in partition {}: expected offset {}, received {}", partition,
                                 cursor.offset, batch.base_offset())};
    cursor.offset = batch.next_offset();
    if (batch.control()) continue;
    TRY_DO(take_batch(cursor, batch, now));
  }
  by_partition_.erase(found);
  return {};
}

}  // namespace braid::bench
