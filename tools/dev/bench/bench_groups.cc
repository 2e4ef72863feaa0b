// Group requests on the load generator of `braid bench`, for ./dev bench. The broker may be Braid or Kafka. The
// result is printed as JSON.
//
// usage: bench_groups share PORT MILLISECONDS PARTITIONS CONSUMERS RECORDS
//          fills a new topic, and lets share consumers accept its records until the time is over
//        bench_groups commit PORT MILLISECONDS GROUPS COMMITS_PER_SECOND
//          commits offsets for the groups group-0, group-1 and so on, on a fixed schedule. Each commit is for the
//          next of the 10 partitions of the topic t

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/client/share_groups.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/78_share_fetch.h"
#include "tools/bench/workload/workload.h"

namespace braid::bench {
namespace {

using CommitRequest = protocol::OffsetCommitRequest;
using Request = protocol::ShareFetchRequest;

constexpr std::int16_t kCommitVersion = 9;  // the last that names topics
constexpr std::int16_t kShareFetchVersion = 2;
constexpr std::int64_t kCommitPartitions = 10;
constexpr std::size_t kRecordBytes = 100;
constexpr double kSecondsMax = 300;

struct ShareRun {
  std::string group;
  protocol::Uuid topic_id;
  protocol::Arena arena = {};
  std::uint64_t confirmed = 0;
};

/// Fetches like Kafka's Java consumer with its default sizes. Each request accepts the records of the one before.
class ShareConsumer final : public Dialogue {
 public:
  ShareConsumer(ShareRun& run, std::int32_t number, const std::vector<std::int32_t>& partitions)
      : run_(run), member_id_(fmt::format("member-{}", number)) {
    for (const std::int32_t partition : partitions) held_[partition];
  }

  PreparedRequest next() override {
    std::vector<Request::FetchPartition> partitions;
    for (const auto& [index, batches] : held_)
      if (epoch_ == 0 || !batches.empty()) partitions.push_back({index, batches});
    const Request::FetchTopic topic{run_.topic_id, partitions};
    Request request{.group_id = run_.group,
                    .member_id = member_id_,
                    .share_session_epoch = epoch_++,
                    .max_wait_ms = 10,  // the last acknowledgements must not wait for records that never come
                    .min_bytes = 1,
                    .max_bytes = kFetchBytes,
                    .max_records = 500,
                    .batch_size = 500};
    if (!partitions.empty()) request.topics = {&topic, 1};
    return prepare(request, kShareFetchVersion);
  }

  Outcome<> complete(ByteView frame) override {
    static constexpr std::int8_t kAccept = 1;
    run_.arena.reset();
    TRY(const auto response, decode_response<protocol::ShareFetchResponse>(frame, kShareFetchVersion, run_.arena));
    TRY_DO(require_no_error("fetch", response.error_code));
    for (auto& [index, batches] : held_) {
      for (const auto& batch : batches)
        run_.confirmed += static_cast<std::uint64_t>(batch.last_offset - batch.first_offset + 1);
      batches.clear();
    }
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partitions) {
        TRY_DO(require_no_error("fetch", partition.error_code));
        TRY_DO(require_no_error("acknowledge", partition.acknowledge_error_code));
        for (const auto& range : partition.acquired_records) {
          if (range.delivery_count != 1) return Failure{"verification failed: a record was delivered twice"};
          held_[partition.partition_index].push_back({range.first_offset, range.last_offset, {&kAccept, 1}});
        }
      }
    }
    return {};
  }

 private:
  ShareRun& run_;
  const std::string member_id_;
  std::int32_t epoch_ = 0;
  std::map<std::int32_t, std::vector<Request::AcknowledgementBatch>> held_;
};

Outcome<double> consume(const Address& address, const Topic& topic, double seconds, std::int32_t consumer_count,
                        std::uint64_t record_count, const Deadline& deadline) {
  client::Cluster cluster;
  TRY_DO(cluster.connect({&address, 1}, deadline));
  TRY(const client::TopicMetadata metadata, cluster.topic(topic.name, client::IfMissing::kFail, deadline));
  ShareRun run{topic.name, metadata.id};
  client::GroupOffsets starts;
  for (const std::int32_t index : metadata.all_partitions()) starts[topic.name][index] = 0;
  TRY_DO(client::alter_share_offsets(cluster, run.group, starts, deadline));

  std::deque<ShareConsumer> consumers;
  Load load;
  for (std::int32_t number = 0; number < consumer_count; ++number) {
    std::vector<std::int32_t> partitions;  // as the assignor would choose them
    for (std::int32_t slot = number; slot < std::max(consumer_count, topic.partition_count); slot += consumer_count)
      partitions.push_back(slot % topic.partition_count);
    TRY_DO(load.connect(address, consumers.emplace_back(run, number, partitions), {}, deadline));
  }
  // The first tenth is not timed, because the broker loads the state of each partition meanwhile.
  TRY_DO(load.run_until([&] { return run.confirmed >= record_count / 10; }, deadline));
  const std::uint64_t untimed = run.confirmed;
  const double begin = seconds_now();
  TRY_DO(load.run_until([&] { return run.confirmed >= record_count || seconds_now() > begin + seconds; }, deadline));
  if (run.confirmed > record_count) return Failure{"verification failed: more records were delivered than written"};
  return static_cast<double>(run.confirmed - untimed) / (seconds_now() - begin);
}

Outcome<std::string> measure_share(const Address& address, double seconds, std::int32_t partitions,
                                   std::int32_t consumers, std::uint64_t records) {
  const Deadline deadline(kSecondsMax);
  Admin admin;
  TRY_DO(admin.connect(address, deadline));
  TRY(const Topic topic, admin.create_topic({fmt::format("share-{}", client::wall_time_ms()), partitions}, deadline));
  TRY(Traffic traffic, Traffic::begin(admin, topic, deadline));
  ProduceShape shape;
  shape.batch.record_bytes = kRecordBytes;
  TRY(const Transfer written, traffic.produce(shape, {.bytes = records * kRecordBytes}, deadline));
  TRY(const double rate, consume(address, topic, seconds, consumers, written.records, deadline));
  TRY_DO(admin.delete_own_topic(topic.name, deadline));
  return fmt::format(R"({{"records_per_second": {}}})", rate);
}

struct CommitRun {
  double begin = kNever;
  double seconds = 0;
  double period_seconds = 0;  // between two commits of one group
  std::uint64_t in_flight = 0;
  std::uint64_t completed = 0;
  Latencies latencies = {};
  protocol::Arena arena = {};
};

/// One group's commits. Latency counts from when a commit was due, not from when it could be sent.
class Committer final : public Dialogue {
 public:
  Committer(CommitRun& run, std::int32_t number, std::int32_t count)
      : run_(run), group_(fmt::format("group-{}", number)), phase_(static_cast<double>(number) / count) {}

  double due() const override { return elapsed_at(sent_) < run_.seconds ? run_.begin + elapsed_at(sent_) : kNever; }

  PreparedRequest next() override {
    const CommitRequest::Partition partition{.partition_index = static_cast<std::int32_t>(sent_ % kCommitPartitions),
                                             .committed_offset = sent_};
    ++sent_;
    const CommitRequest::Topic topic{.name = "t", .partitions = {&partition, 1}};
    ++run_.in_flight;
    return prepare(CommitRequest{.group_id = group_, .topics = {&topic, 1}}, kCommitVersion);
  }

  Outcome<> complete(ByteView frame) override {
    run_.latencies.add(seconds_now() - run_.begin - elapsed_at(completed_++));
    --run_.in_flight;
    ++run_.completed;
    run_.arena.reset();
    TRY(const auto response, decode_response<protocol::OffsetCommitResponse>(frame, kCommitVersion, run_.arena));
    for (const auto& topic : response.topics)
      for (const auto& partition : topic.partitions) TRY_DO(require_no_error("commit", partition.error_code));
    return {};
  }

 private:
  /// In whole milliseconds, so that the generator does not wake up for each commit.
  double elapsed_at(std::int64_t commit) const {
    const double seconds = (static_cast<double>(commit) + phase_) * run_.period_seconds;
    return std::floor(seconds * kMillisecondsPerSecond) / kMillisecondsPerSecond;
  }

  CommitRun& run_;
  const std::string group_;
  const double phase_;
  std::int64_t sent_ = 0;
  std::int64_t completed_ = 0;
};

Outcome<std::string> measure_commits(const Address& address, double seconds, std::int32_t groups, std::int32_t rate) {
  const Deadline deadline(kSecondsMax);
  CommitRun run{.seconds = seconds, .period_seconds = static_cast<double>(groups) / rate};
  std::deque<Committer> committers;
  Load load;
  for (std::int32_t number = 0; number < groups; ++number)
    TRY_DO(load.connect(address, committers.emplace_back(run, number, groups), {.in_flight_max = 64}, deadline));
  run.begin = seconds_now();
  TRY_DO(load.run_until([&] { return seconds_now() > run.begin + seconds && run.in_flight == 0; }, deadline));
  return fmt::format(R"({{"p50": {}, "p99": {}, "commits": {}}})", run.latencies.percentile_ms(50),
                     run.latencies.percentile_ms(99), run.completed);
}

int run(int count, char** words) {
  std::vector<std::int32_t> numbers;
  for (int i = 2; i < count; ++i) numbers.push_back(static_cast<std::int32_t>(std::strtol(words[i], nullptr, 10)));
  const bool shares = numbers.size() == 5 && std::string_view(words[1]) == "share";
  const bool commits = numbers.size() == 4 && std::string_view(words[1]) == "commit";
  if ((!shares && !commits) || std::ranges::min(numbers) <= 0) {
    std::fputs(
        "usage: bench_groups share PORT MILLISECONDS PARTITIONS CONSUMERS RECORDS\n"
        "       bench_groups commit PORT MILLISECONDS GROUPS COMMITS_PER_SECOND\n",
        stderr);
    return 2;
  }
  Address address;
  address.host = "127.0.0.1";
  address.port = static_cast<std::uint16_t>(numbers[0]);
  const double seconds = numbers[1] / kMillisecondsPerSecond;
  const Outcome<std::string> result =
      shares ? measure_share(address, seconds, numbers[2], numbers[3], static_cast<std::uint64_t>(numbers[4]))
             : measure_commits(address, seconds, numbers[2], numbers[3]);
  if (result.has_error()) {
    std::fprintf(stderr, "bench_groups: %s\n", result.error().message.c_str());
    return 1;
  }
  std::puts(result->c_str());
  return 0;
}

}  // namespace
}  // namespace braid::bench

int main(int count, char** words) { return braid::bench::run(count, words); }
