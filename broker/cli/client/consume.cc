#include "broker/cli/client/consume.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "broker/client/consumer.h"
#include "broker/client/groups.h"

namespace braid::broker {

using client::Outcome;
using client::PartitionOffsets;

namespace {

constexpr std::size_t kOutputChunkBytes = 64 << 10;

Outcome<client::ConsumerOptions> plan_consumption(ClientSession& session, const ConsumeOptions& options) {
  TRY(const client::TopicMetadata topic, session.find_topic(options.topic));
  TRY_DO(topic.require_partition(options.partition.value_or(0)));
  const std::vector<std::int32_t> partitions =
      options.partition ? std::vector<std::int32_t>{*options.partition} : topic.all_partitions();
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic.name, partitions, {timestamp, options.read_committed},
                                session.deadline());
  };
  client::ConsumerOptions plan{.topic = topic.name,
                               .read_committed = options.read_committed,
                               .reads_new_partitions = options.follow && !options.partition};
  TRY(plan.positions, list(options.timestamp));
  TRY(PartitionOffsets ends, list(client::kLatest));
  if (options.offset) {
    // A partition that is shorter than that has nothing to print, but may get records.
    for (auto& [partition, position] : plan.positions) position = std::min(*options.offset, ends[partition]);
  }
  if (options.group) {
    TRY_DO(client::require_inactive(session.cluster, *options.group, session.deadline()));
    TRY(client::GroupOffsets committed, client::committed_offsets(session.cluster, *options.group, session.deadline()));
    for (const auto& [partition, offset] : committed[topic.name])
      if (plan.positions.contains(partition)) plan.positions[partition] = offset;
  }
  if (!options.follow) plan.ends = std::move(ends);
  return plan;
}

class RecordPrinter {
 public:
  RecordPrinter(const ClientSession& session, const ConsumeOptions& options) : session_(session), options_(options) {}

  /// Returns whether more records are wanted.
  bool print(std::int32_t partition, const protocol::Record& record) {
    if (options_.offset && !options_.group && record.offset < *options_.offset) return true;
    buffer_ += session_.options.json ? record_as_json(options_.topic, partition, record)
                                     : record_as_text(partition, record, options_.fields, to_terminal_);
    if (buffer_.size() >= kOutputChunkBytes && flush().has_error()) return false;
    return ++count_ < options_.records_max && client::interrupt_signal() == 0;
  }

  /// Once it has failed, it keeps failing.
  Outcome<> flush() {
    if (written_.has_value()) written_ = write_output(buffer_);
    buffer_.clear();
    return written_;
  }

 private:
  const ClientSession& session_;
  const ConsumeOptions& options_;
  const bool to_terminal_ = ::isatty(STDOUT_FILENO) == 1;
  std::string buffer_;
  std::int64_t count_ = 0;
  Outcome<> written_;
};

}  // namespace

Outcome<> run_topic_consume(ClientSession& session, const ConsumeOptions& options) {
  TRY(client::ConsumerOptions plan, plan_consumption(session, options));
  RecordPrinter printer(session, options);
  client::Consumer consumer(
      session.cluster, std::move(plan),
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
    if (polled.has_error() || consumer.finished()) return polled;
  }
}

}  // namespace braid::broker
