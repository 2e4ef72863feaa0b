// One measurement of ./dev bench share: fills a new topic, and lets share consumers accept all of its records.
//
// usage: bench_share PORT PARTITIONS CONSUMERS RECORDS
// Prints the acknowledged records per second. The broker may be Braid or Kafka.

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "broker/bench/workload/workload.h"
#include "broker/client/share_groups.h"
#include "protocol/messages/78_share_fetch.h"

namespace braid::bench {
namespace {

using Request = protocol::ShareFetchRequest;

constexpr std::int16_t kShareFetchVersion = 2;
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

Outcome<double> consume_all(const Address& address, const Topic& topic, std::int32_t consumer_count,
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
  const double begin = seconds_now();
  TRY_DO(load.run_until([&] { return run.confirmed >= record_count; }, deadline));
  if (run.confirmed != record_count) return Failure{"verification failed: more records were delivered than written"};
  return static_cast<double>(record_count) / (seconds_now() - begin);
}

Outcome<double> measure(const Address& address, std::int32_t partitions, std::int32_t consumers,
                        std::uint64_t records) {
  const Deadline deadline(kSecondsMax);
  Admin admin;
  TRY_DO(admin.connect(address, deadline));
  TRY(const Topic topic, admin.create_topic({fmt::format("share-{}", client::wall_time_ms()), partitions}, deadline));
  TRY(Traffic traffic, Traffic::begin(admin, topic, deadline));
  ProduceShape shape;
  shape.batch.record_bytes = kRecordBytes;
  TRY(const Transfer written, traffic.produce(shape, {.bytes = records * kRecordBytes}, deadline));
  TRY(const double rate, consume_all(address, topic, consumers, written.records, deadline));
  TRY_DO(admin.delete_own_topic(topic.name, deadline));
  return rate;
}

int run(int count, char** words) {
  std::vector<long> numbers;
  for (int i = 1; i < count; ++i) numbers.push_back(std::strtol(words[i], nullptr, 10));
  if (numbers.size() != 4 || std::ranges::min(numbers) <= 0) {
    std::fputs("usage: bench_share PORT PARTITIONS CONSUMERS RECORDS\n", stderr);
    return 2;
  }
  Address address;
  address.host = "127.0.0.1";
  address.port = static_cast<std::uint16_t>(numbers[0]);
  const Outcome<double> rate = measure(address, static_cast<std::int32_t>(numbers[1]),
                                       static_cast<std::int32_t>(numbers[2]), static_cast<std::uint64_t>(numbers[3]));
  if (rate.has_error()) {
    std::fprintf(stderr, "bench_share: %s\n", rate.error().message.c_str());
    return 1;
  }
  std::printf("%.0f\n", *rate);
  return 0;
}

}  // namespace
}  // namespace braid::bench

int main(int count, char** words) { return braid::bench::run(count, words); }
