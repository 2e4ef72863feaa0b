#include "tools/cli/client/consume.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <set>
#include <string_view>
#include <utility>

#include "broker/client/consumer.h"
#include "broker/client/groups.h"
#include "broker/client/last_records.h"
#include "broker/config/time_text.h"

namespace braid::broker {

using client::PartitionOffsets;

namespace {

constexpr std::size_t kOutputChunkBytes = 64 << 10;
constexpr double kStalledOutputSeconds = 1;  // how long an interrupted command waits for its reader

struct ConsumePlan {
  client::ConsumerOptions consumer;
  std::set<std::int32_t> resumed =
      {};  // the partitions that start exactly at their position, such as the group's offset
};

/// From an offset beyond the end, the group would skip the records that are produced next.
Outcome<> resume_group(ClientSession& session, const std::string& group, const std::vector<std::int32_t>& partitions,
                       ConsumePlan& plan) {
  const std::string& topic = plan.consumer.topic;
  TRY_DO(client::require_inactive(session.cluster, group, session.deadline()));
  TRY(client::GroupOffsets committed, client::committed_offsets(session.cluster, group, session.deadline()));
  TRY(const PartitionOffsets ends,
      client::list_offsets(session.cluster, topic, partitions, {.timestamp = client::kLatest, .read_committed = false},
                           session.deadline()));
  for (const auto& [partition, offset] : committed[topic]) {
    if (!ends.contains(partition)) continue;
    if (offset > ends.at(partition))
      return Failure{fmt::format(
          "offset {} of group {} is beyond the end of {}-{}, which is {}; move it with `braid group reset-offsets`",
          offset, group, topic, partition, ends.at(partition))};
    plan.consumer.positions[partition] = offset;
    plan.resumed.insert(partition);
  }
  return {};
}

void warn_of_offset_beyond_ends(const ClientSession& session, const ConsumeOptions& options, const ConsumePlan& plan,
                                const PartitionOffsets& ends) {
  constexpr std::size_t kPartitionsShownMax = 5;
  std::size_t count = 0;
  for (const auto& [partition, end] : ends) {
    if (*options.offset <= end || plan.resumed.contains(partition) || ++count > kPartitionsShownMax) continue;
    session.note(fmt::format("warning: offset {} is beyond the end of {}-{}, which is {}{}", *options.offset,
                             options.topic, partition, end, options.follow ? "; waiting for it" : ""));
  }
  if (count > kPartitionsShownMax)
    session.note(fmt::format("warning: it is beyond the end of {} more partitions", count - kPartitionsShownMax));
}

/// Explains an empty output with the times as they were understood.
void note_empty_period(const ClientSession& session, const ConsumeOptions& options) {
  std::string period;
  if (options.timestamp >= 0) period += " since " + format_time_ms(options.timestamp);
  if (options.until) period += " until " + format_time_ms(*options.until);
  if (!period.empty()) session.note("no records" + period);
}

Outcome<ConsumePlan> plan_consumption(ClientSession& session, const ConsumeOptions& options) {
  TRY(const client::TopicMetadata topic, session.find_topic(options.topic));
  TRY_DO(topic.require_partition(options.partition.value_or(0)));
  const std::vector<std::int32_t> partitions =
      options.partition ? std::vector<std::int32_t>{*options.partition} : topic.all_partitions();
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic.name, partitions, {timestamp, options.read_committed},
                                session.deadline());
  };
  ConsumePlan plan;
  plan.consumer.topic = topic.name;
  plan.consumer.read_committed = options.read_committed;
  plan.consumer.reads_new_partitions = options.follow && !options.partition;
  TRY(plan.consumer.positions, list(options.timestamp));
  TRY(PartitionOffsets ends, list(client::kLatest));
  if (options.offset) {
    // A partition that is shorter than that has nothing to print, but may get records.
    for (auto& [partition, position] : plan.consumer.positions) position = std::min(*options.offset, ends[partition]);
  }
  if (options.group) {
    TRY_DO(resume_group(session, *options.group, partitions, plan));
  }
  if (options.offset) warn_of_offset_beyond_ends(session, options, plan, ends);
  plan.consumer.timestamp_max = options.until.value_or(INT64_MAX);
  plan.consumer.ends = std::move(ends);
  if (options.last) {
    TRY(plan.consumer.positions,
        client::find_last_records(session.cluster, plan.consumer, *options.last, session.options.timeout_seconds));
    for (const auto& [partition, position] : plan.consumer.positions)
      if (position < plan.consumer.ends->at(partition)) plan.resumed.insert(partition);
  }
  if (options.follow) plan.consumer.ends.reset();
  return plan;
}

/// While signals are caught, a blocked write would not end. A writable pipe takes PIPE_BUF bytes without blocking.
Outcome<> write_interruptibly(std::string_view text) {
  while (!text.empty()) {
    const bool interrupted = client::interrupt_signal() != 0;
    if (client::wait_for_events(STDOUT_FILENO, POLLOUT, kStalledOutputSeconds)) {
      const std::string_view piece = text.substr(0, PIPE_BUF);
      TRY_DO(write_output(piece));
      text.remove_prefix(piece.size());
    } else if (interrupted) {
      return Failure{"interrupted while standard output was blocked; the last records were not committed"};
    }
  }
  return {};
}

class RecordPrinter {
 public:
  RecordPrinter(const ClientSession& session, const ConsumeOptions& options, std::set<std::int32_t> resumed)
      : session_(session), options_(options), started_(std::move(resumed)) {}

  /// Returns whether more records are wanted.
  bool print(std::int32_t partition, const protocol::Record& record) {
    if (!started_.contains(partition) && is_before_start(record)) return true;
    started_.insert(partition);
    buffer_ += session_.options.json ? record_as_json(options_.topic, partition, record)
                                     : record_as_text(partition, record, options_.fields, to_terminal_);
    if (buffer_.size() >= kOutputChunkBytes && flush().has_error()) return false;
    return ++count_ < options_.records_max && client::interrupt_signal() == 0;
  }

  std::int64_t count() const { return count_; }

  /// Once it has failed, it keeps failing.
  Outcome<> flush() {
    if (written_.has_value()) written_ = options_.group ? write_interruptibly(buffer_) : write_output(buffer_);
    buffer_.clear();
    return written_;
  }

 private:
  /// With --follow, the start may lie beyond the end that a partition had at first.
  bool is_before_start(const protocol::Record& record) const {
    if (options_.offset) return record.offset < *options_.offset;
    return options_.timestamp >= 0 && record.timestamp < options_.timestamp;
  }

  const ClientSession& session_;
  const ConsumeOptions& options_;
  const bool to_terminal_ = ::isatty(STDOUT_FILENO) == 1;
  std::set<std::int32_t> started_;  // partitions
  std::string buffer_;
  std::int64_t count_ = 0;
  Outcome<> written_;
};

}  // namespace

Outcome<> run_topic_consume(ClientSession& session, const ConsumeOptions& options) {
  TRY(ConsumePlan plan, plan_consumption(session, options));
  RecordPrinter printer(session, options, std::move(plan.resumed));
  client::Consumer consumer(
      session.cluster, std::move(plan.consumer),
      {[&](std::int32_t partition, const protocol::Record& record) { return printer.print(partition, record); },
       [&](std::int32_t partition, std::int64_t begin, std::int64_t end) {
         session.note(
             fmt::format("warning: offsets {} to {} of {}-{} were deleted", begin, end - 1, options.topic, partition));
       }});
  if (options.group) client::catch_interrupts();  // to commit what was printed
  PartitionOffsets committed;
  while (true) {
    Outcome<> polled = consumer.finished() ? Outcome<>() : consumer.poll(session.deadline());
    TRY_DO(printer.flush());
    if (options.group && consumer.positions() != committed) {
      committed = consumer.positions();
      TRY_DO(client::commit_offsets(session.cluster, *options.group, {{options.topic, committed}},
                                    session.deadline().uninterruptible()));
    }
    if (client::interrupt_signal() != 0) return {};
    if (polled.has_error()) return polled;
    if (consumer.finished()) break;
  }
  if (printer.count() == 0 && !options.group) note_empty_period(session, options);
  return {};
}

}  // namespace braid::broker
