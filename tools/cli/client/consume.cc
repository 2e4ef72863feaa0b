#include "tools/cli/client/consume.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <cstdio>
#include <deque>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "broker/client/consumer.h"
#include "broker/client/groups.h"
#include "broker/client/last_records.h"
#include "broker/config/time_text.h"
#include "tools/cli/client/group_membership.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {

using client::PartitionOffsets;

namespace {

constexpr std::size_t kOutputChunkBytes = 64 << 10;
constexpr double kStalledOutputSeconds = 1;   // how long an interrupted command waits for its reader
constexpr double kConsumerIdleSeconds = 0.1;  // between two looks for a topic or an assignment
constexpr double kLeaveGroupSeconds = 5;      // if that fails, the member's session expires
constexpr double kLastCommitSeconds = 30;     // after an interruption; Kafka's consumer closes within that time too

/// One of the command's topics.
struct ConsumedTopic {
  std::string name;
  std::int64_t timestamp = client::kEarliest;  // where it starts, as in ConsumeOptions
  bool is_awaited = false;                     // it was missing at first
  bool is_found = false;
  std::optional<RecordSelection> selection = {};
  std::optional<client::Consumer> consumer = {};  // none while there are no partitions to read
  std::set<std::int32_t> started = {};            // the partitions that have reached the start
  PartitionOffsets committed = {};
};

struct ConsumePlan {
  client::ConsumerOptions consumer;
  std::set<std::int32_t> resumed =
      {};  // the partitions that start exactly at their position, such as the group's offset
};

/// From an offset beyond the end, the group would skip the records that are produced next.
Outcome<> resume_group(ClientSession& session, const ConsumeOptions& options,
                       const std::vector<std::int32_t>& partitions, ConsumePlan& plan) {
  const std::string& group = *options.group;
  const std::string& topic = plan.consumer.topic;
  if (!options.joins_group) TRY_DO(client::require_inactive(session.cluster, group, session.deadline()));
  TRY(client::GroupOffsets committed, client::committed_offsets(session.cluster, group, session.deadline()));
  TRY(const PartitionOffsets ends,
      client::list_offsets(session.cluster, topic, partitions, {.timestamp = client::kLatest, .read_committed = false},
                           session.deadline()));
  for (const auto& [partition, offset] : committed[topic]) {
    if (!ends.contains(partition)) continue;
    if (offset > ends.at(partition) && options.joins_group) continue;  // a member resets it, like any consumer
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
                             plan.consumer.topic, partition, end, options.follow ? "; waiting for it" : ""));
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

/// Seeking ends at `limits`. Records that arrive later are fetched as they come, and --until must see its first late
/// one.
void apply_selection(RecordSelection& selection, PartitionOffsets limits, client::ConsumerOptions& consumer) {
  consumer.filter = [&selection](const protocol::Record& record) { return selection.matches(record); };
  consumer.seek = [&selection, limits = std::move(limits)](std::int32_t leader, std::int32_t partition,
                                                           std::int64_t position) {
    const auto limit = limits.find(partition);
    if (limit == limits.end() || position >= limit->second) return position;
    return std::min(selection.seek(leader, partition, position), limit->second);
  };
}

Outcome<ConsumePlan> plan_consumption(ClientSession& session, const ConsumeOptions& options, ConsumedTopic& topic,
                                      const std::vector<std::int32_t>& partitions) {
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic.name, partitions, {timestamp, options.read_committed},
                                session.deadline());
  };
  ConsumePlan plan;
  plan.consumer.topic = topic.name;
  plan.consumer.read_committed = options.read_committed;
  plan.consumer.reads_new_partitions = options.follow && !options.partition && !options.joins_group;
  TRY(plan.consumer.positions, list(topic.timestamp));
  TRY(PartitionOffsets ends, list(client::kLatest));
  if (options.offset) {
    // A partition that is shorter than that has nothing to print, but may get records.
    for (auto& [partition, position] : plan.consumer.positions) position = std::min(*options.offset, ends[partition]);
  }
  if (options.group) {
    TRY_DO(resume_group(session, options, partitions, plan));
  }
  if (options.offset) warn_of_offset_beyond_ends(session, options, plan, ends);
  plan.consumer.timestamp_max = options.until.value_or(INT64_MAX);
  if (topic.selection) {
    PartitionOffsets limits = ends;
    if (plan.consumer.timestamp_max < INT64_MAX) {
      TRY(limits, list(plan.consumer.timestamp_max + 1));
    }
    apply_selection(*topic.selection, std::move(limits), plan.consumer);
  }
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

/// A group commits what was printed, and the count is printed last.
bool catches_interrupts(const ConsumeOptions& options) { return options.group || options.prints_count; }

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
  RecordPrinter(const ClientSession& session, const ConsumeOptions& options)
      : session_(session),
        options_(options),
        format_(options.format.value_or(format_of_fields(options.fields, options.separator.value_or("\t")))),
        style_{::isatty(STDOUT_FILENO) == 1, options.has_iso_times} {}

  /// Returns whether more records are wanted.
  bool print(ConsumedTopic& topic, std::int32_t partition, const protocol::Record& record) {
    if (!topic.started.contains(partition) && is_before_start(record)) return true;
    topic.started.insert(partition);
    style_.is_append_time = topic.consumer && topic.consumer->is_append_time();
    buffer_ += session_.options.json ? record_as_json(topic.name, partition, record, style_)
                                     : record_as_text(topic.name, partition, record, format_, style_);
    if (buffer_.size() >= kOutputChunkBytes && flush().has_error()) return false;
    ++count_;
    return wants_more();
  }

  bool wants_more() const {
    return count_ < options_.records_max && written_.has_value() && client::interrupt_signal() == 0;
  }
  std::int64_t count() const { return count_; }

  /// Once it has failed, it keeps failing.
  Outcome<> flush() {
    if (written_.has_value())
      written_ = catches_interrupts(options_) ? write_interruptibly(buffer_) : write_output(buffer_);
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
  const RecordFormat format_;
  RecordStyle style_;
  std::string buffer_;
  std::int64_t count_ = 0;
  Outcome<> written_;
};

/// One run of the command.
class Consumption {
 public:
  Consumption(ClientSession& session, const ConsumeOptions& options)
      : session_(session), options_(options), printer_(session, options) {
    for (const std::string& name : options.topics) {
      ConsumedTopic& topic = topics_.emplace_back();
      topic.name = name;
      topic.timestamp = options.timestamp;
    }
  }

  std::int64_t count() const { return printer_.count(); }

  Outcome<> run() {
    if (catches_interrupts(options_)) client::catch_interrupts();
    Outcome<> consumed = consume();
    const Outcome<> left =
        member_ ? member_->leave(client::Deadline(kLeaveGroupSeconds).uninterruptible()) : Outcome<>();
    if (left.has_error()) session_.note("warning: " + left.error().message);
    if (consumed.has_value() && printer_.count() == 0 && !options_.group) note_empty_period(session_, options_);
    return consumed;
  }

 private:
  bool has_timed_out() const {
    return options_.idle_timeout_ms &&
           (client::seconds_now() - active_at_) * 1000 >= static_cast<double>(*options_.idle_timeout_ms);
  }
  static void pause() { static_cast<void>(client::wait_for_events(-1, 0, kConsumerIdleSeconds)); }

  /// Nothing if the command may wait for the topic or its partition, and has to.
  Outcome<std::optional<client::TopicMetadata>> load_metadata(const ConsumedTopic& topic) {
    const client::Deadline limit = session_.deadline();
    return session_.cluster.retry(limit, [&] -> Outcome<std::optional<client::TopicMetadata>> {
      auto found = session_.cluster.topic(
          topic.name, topic.is_awaited ? client::IfMissing::kCreate : client::IfMissing::kFail, limit);
      const bool is_missing = found.has_value() ? options_.partition.value_or(0) >= found->partition_count()
                                                : found.error().code == protocol::ErrorCode::kUnknownTopicOrPartition;
      if (is_missing && options_.waits_for_topic) return std::optional<client::TopicMetadata>();
      if (found.has_error()) return found.error();
      return std::optional(*std::move(found));
    });
  }

  Outcome<> find(ConsumedTopic& topic) {
    TRY(const std::optional<client::TopicMetadata> metadata, load_metadata(topic));
    if (!metadata) {
      if (!std::exchange(topic.is_awaited, true)) session_.note("waiting for topic " + topic.name);
      if (topic.timestamp == client::kLatest) topic.timestamp = client::kEarliest;  // all its records are new
      return {};
    }
    topic.is_found = true;
    if (!options_.conditions.empty()) TRY_DO(topic.selection.emplace(session_, topic.name, options_.conditions).load());
    if (options_.joins_group) {
      if (!member_) member_.emplace(session_.cluster, *options_.group, options_.topics);
      std::vector<std::int32_t> assigned = member_->partitions(topic.name);  // perhaps of a deleted topic of that name
      std::erase_if(assigned, [&](std::int32_t index) { return index >= metadata->partition_count(); });
      return assign(topic, assigned);
    }
    TRY_DO(metadata->require_partition(options_.partition.value_or(0)));
    return assign(topic,
                  options_.partition ? std::vector<std::int32_t>{*options_.partition} : metadata->all_partitions());
  }

  Outcome<> assign(ConsumedTopic& topic, const std::vector<std::int32_t>& partitions) {
    topic.consumer.reset();
    topic.committed.clear();
    if (partitions.empty()) return {};
    TRY(ConsumePlan plan, plan_consumption(session_, options_, topic, partitions));
    topic.started = std::move(plan.resumed);
    client::Consumer::Handlers handlers{[this, &topic](std::int32_t partition, const protocol::Record& record) {
                                          return printer_.print(topic, partition, record);
                                        },
                                        [this, &topic](std::int32_t partition, std::int64_t begin, std::int64_t end) {
                                          session_.note(fmt::format("warning: offsets {} to {} of {}-{} were deleted",
                                                                    begin, end - 1, topic.name, partition));
                                        }};
    topic.consumer.emplace(session_.cluster, std::move(plan.consumer), std::move(handlers));
    return {};
  }

  /// Looks for the missing topics, and follows the group's assignment.
  Outcome<> refresh() {
    for (ConsumedTopic& topic : topics_)
      if (!topic.is_found) TRY_DO(find(topic));
    if (!member_) return {};
    TRY(const bool has_changed, member_->heartbeat(session_.deadline()));
    for (ConsumedTopic& topic : topics_)
      if (has_changed && topic.is_found) TRY_DO(assign(topic, member_->partitions(topic.name)));
    return {};
  }

  /// With --follow, all topics are read in turn. Otherwise one is read to its end before the next.
  Outcome<> poll() {
    std::vector<ConsumedTopic*> active;
    for (ConsumedTopic& topic : topics_)
      if (topic.consumer && !topic.consumer->finished() && (options_.follow || active.empty()))
        active.push_back(&topic);
    if (active.empty() && options_.follow) pause();
    // A topic without records must not hold up the backlog of another.
    const bool may_wait = std::exchange(is_idle_, true);
    for (ConsumedTopic* const topic : active) {
      if (!printer_.wants_more()) break;
      const PartitionOffsets before = topic->consumer->positions();
      const std::int32_t share_ms = std::max(client::kFetchWaitMs / static_cast<std::int32_t>(active.size()), 1);
      const Outcome<> polled = topic->consumer->poll(session_.deadline(), may_wait && is_idle_ ? share_ms : 0);
      is_idle_ = is_idle_ && topic->consumer->positions() == before;
      if (polled.has_error()) TRY_DO(await_again(*topic, polled.error()));
    }
    return {};
  }

  /// With --wait-for-topic, a deleted topic is awaited like one that never existed. Any other failure is returned.
  Outcome<> await_again(ConsumedTopic& topic, const Failure& failure) {
    using enum protocol::ErrorCode;
    if (!options_.waits_for_topic || (failure.code != kUnknownTopicOrPartition && failure.code != kUnknownTopicId) ||
        client::interrupt_signal() != 0)
      return failure;
    session_.note("warning: " + failure.message);
    topic.consumer.reset();
    topic.is_found = false;
    if (topic.timestamp == client::kLatest) topic.timestamp = client::kEarliest;
    return {};
  }

  /// An interruption ends the first attempt, which may be waiting for the end of an outage.
  Outcome<> commit(ConsumedTopic& topic) {
    if (!options_.group || !topic.consumer || topic.consumer->positions() == topic.committed) return {};
    topic.committed = topic.consumer->positions();
    const auto send = [&](const client::Deadline& limit) {
      if (member_) return member_->commit(topic.name, topic.committed, limit);
      return client::commit_offsets(session_.cluster, *options_.group, {{topic.name, topic.committed}}, limit);
    };
    Outcome<> sent = send(session_.deadline());
    if (sent.has_value() || client::interrupt_signal() == 0) return sent;
    return send(session_.deadline().within(kLastCommitSeconds).uninterruptible());
  }

  bool is_finished() const {
    return !printer_.wants_more() || std::ranges::all_of(topics_, [](const ConsumedTopic& topic) {
      return topic.consumer && topic.consumer->finished();
    });
  }

  Outcome<> consume() {
    while (true) {
      const std::int64_t count = printer_.count();
      Outcome<> polled = refresh();
      if (polled.has_error() && client::interrupt_signal() == 0) return polled;
      if (polled.has_value()) polled = poll();
      TRY_DO(printer_.flush());
      for (ConsumedTopic& topic : topics_) TRY_DO(commit(topic));
      if (printer_.count() > count || !is_idle_) active_at_ = client::seconds_now();
      if (client::interrupt_signal() != 0) return {};
      if (polled.has_error()) return polled;
      if (is_finished() || (printer_.count() == count && has_timed_out())) return {};
    }
  }

  ClientSession& session_;
  const ConsumeOptions& options_;
  RecordPrinter printer_;
  std::optional<GroupMembership> member_;
  std::deque<ConsumedTopic> topics_;  // their consumers refer to them
  bool is_idle_ = false;              // the last poll advanced no position
  double active_at_ = client::seconds_now();
};

}  // namespace

Outcome<> run_topic_consume(ClientSession& session, const ConsumeOptions& options) {
  if (options.format && session.options.json) {
    session.note("a format string excludes --format json");
    session.exit_code = kExitUsage;
    return {};
  }
  Consumption consumption(session, options);
  Outcome<> outcome = consumption.run();
  // In rpk, -f takes a format.
  if (outcome.has_error() && outcome.error().code == protocol::ErrorCode::kUnknownTopicOrPartition && options.follow &&
      std::ranges::count(options.topics, "json") + std::ranges::count(options.topics, "text") > 0)
    outcome = Failure{outcome.error().message + "; -f means --follow, and the output format is --format json or text"};
  // Scripts search for this line of Kafka's console consumer, so it has no prefix.
  if (options.prints_count)
    std::fputs(fmt::format("Processed a total of {} messages\n", consumption.count()).c_str(), stderr);
  return outcome;
}

}  // namespace braid::broker
