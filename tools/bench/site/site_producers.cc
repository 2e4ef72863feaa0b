#include "tools/bench/site/site_producers.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/client/produce_messages.h"

namespace braid::bench {
namespace {

constexpr double kSiteLingerSeconds = 0.005;
constexpr std::uint64_t kSiteKeysPerPartition = 1000;
/// The backlog's records that are scheduled and not acknowledged.
constexpr std::size_t kBacklogWindowRecords = 32'768;
constexpr std::size_t kLargeRequestRecords = 2048;
constexpr std::uint64_t kLargeBatchRecordsMax = 256;

}  // namespace

/// The connection of one producer to one leader.
class SiteProducers::Sender final : public Dialogue {
 public:
  explicit Sender(SiteProducers& group) : group_(group), version_(group.topics_.front().produce_version) {}

  std::deque<Arrival>& arrivals() { return arrivals_; }

  /// Takes over a partition, and resends its unacknowledged batches.
  void adopt(std::size_t number) {
    Partition& partition = group_.partitions_[number];
    partition.sender = this;
    partition.unsent.splice(partition.unsent.begin(), partition.in_flight);
    if (!partition.unsent.empty()) ready_.insert(number);
  }

  double due() const override {
    if (!ready_.empty()) return 0;
    if (arrivals_.empty()) return kNever;
    if (!group_.is_writing_backlog()) return group_.due_time(arrivals_.front().number) + kSiteLingerSeconds;
    // A connection that is ahead of the others waits for a full request.
    const bool is_ahead = arrivals_.front().number > group_.oldest_ + kBacklogWindowRecords / 2;
    return is_ahead && arrivals_.size() < group_.backlog_records_per_request() ? kNever : 0;
  }

  PreparedRequest next() override {
    if (ready_.empty()) fill_batches();
    std::vector<client::PartitionBatch> batches;
    batches.reserve(ready_.size());
    std::set<std::size_t>& sent = in_flight_.emplace_back();
    std::size_t bytes = 0;
    for (auto each = ready_.begin(); each != ready_.end() && bytes < kProduceBytesMax;) {
      Partition& partition = group_.partitions_[*each];
      partition.in_flight.splice(partition.in_flight.end(), partition.unsent, partition.unsent.begin());
      Batch& batch = partition.in_flight.back();
      if (batch.bytes.empty()) group_.encode_batch(partition, batch);
      bytes += batch.bytes.size();
      const bool begins_run = sent.empty() || group_.partitions_[*sent.rbegin()].topic != partition.topic;
      if (begins_run && (group_.is_writing_backlog() || group_.options_.backlog_bytes == 0)) ++group_.runs_;
      batches.push_back({partition.index, ByteView(batch.bytes), group_.topics_[partition.topic].name});
      sent.insert(*each);
      each = partition.unsent.empty() ? ready_.erase(each) : std::next(each);
    }
    return client::prepare_produce({.batches = batches}, version_, kClientId);
  }

  Outcome<> complete(ByteView frame) override {
    const double now = seconds_now();
    TRY(const auto results, client::decode_produce(frame, version_, arena_, group_.topics_.size()));
    for (const client::ProduceResult& result : results) {
      const auto known = group_.topic_numbers_.find(result.topic);
      if (known == group_.topic_numbers_.end()) return Failure{"a Produce response has an unknown topic"};
      // The broker's message might quote a sampled record.
      TRY_DO(require_no_error("produce", result.error_code, group_.replay_ ? std::nullopt : result.error_message));
      const std::size_t number = group_.first_partitions_[known->second] + static_cast<std::size_t>(result.index);
      if (in_flight_.front().erase(number) == 0) return Failure{"a Produce response has an unknown partition"};
      TRY_DO(group_.acknowledge(group_.partitions_[number], result.base_offset, now));
    }
    if (!in_flight_.front().empty()) return Failure{"a Produce response omits a partition"};
    in_flight_.pop_front();
    ++group_.requests_;
    return {};
  }

 private:
  /// Batches the arrivals that are due. All earlier batches have been sent.
  void fill_batches() {
    const double now = seconds_now();
    const auto is_due = [&](std::size_t taken) {
      return group_.is_writing_backlog() ? taken < group_.backlog_records_per_request()
                                         : group_.due_time(arrivals_.front().number) <= now;
    };
    for (std::size_t taken = 0; !arrivals_.empty() && is_due(taken); ++taken, arrivals_.pop_front()) {
      const Arrival& arrival = arrivals_.front();
      std::list<Batch>& unsent = group_.partitions_[arrival.partition].unsent;
      if (unsent.empty() || arrival.sampled != nullptr || unsent.back().arrivals.size() == kSiteBatchRecordsMax)
        unsent.push_back({.sampled = arrival.sampled});
      unsent.back().arrivals.push_back(arrival.number);
      ready_.insert(arrival.partition);
    }
  }

  SiteProducers& group_;
  const std::int16_t version_;
  std::deque<Arrival> arrivals_;                 // in the order in which they become due
  std::set<std::size_t> ready_;                  // the partitions with unsent batches
  std::deque<std::set<std::size_t>> in_flight_;  // the partitions of each request
  protocol::Arena arena_;
};

SiteProducers::SiteProducers(std::vector<Topic> topics, const SiteOptions& options)
    : options_(options),
      rate_(options.records_per_second),
      topics_(std::move(topics)),
      windows_(3 * static_cast<std::size_t>(options.rounds) + 1) {
  for (std::size_t topic = 0; topic < topics_.size(); ++topic) {
    topic_numbers_[topics_[topic].name] = topic;
    first_partitions_.push_back(partitions_.size());
    for (std::int32_t index = 0; index < topics_[topic].partition_count; ++index) {
      partitions_.emplace_back().topic = topic;
      partitions_.back().index = index;
    }
  }
  for (std::size_t i = 0; i < partitions_.size(); ++i)
    partitions_[i].producer = i * identities_.size() / partitions_.size();
  if (options.sample == nullptr) return;

  // Sampled batches cannot be merged, so the busiest partition gets at most one in each linger period.
  replay_.emplace(*options.sample, Mix::kTraffic);
  arrival_bytes_ = options.sample->mean_batch_bytes(Mix::kTraffic);
  double all = 0;
  double busiest = 0;
  for (const PartitionShare& share : options.sample->shares(Mix::kTraffic)) {
    all += share.batches;
    busiest = std::max(busiest, share.batches);
  }
  rate_ = std::min({rate_, rate_ * kSiteRecordBytes / arrival_bytes_, all / busiest / kSiteLingerSeconds});
}

SiteProducers::~SiteProducers() = default;

Outcome<> SiteProducers::initialize(const Deadline& deadline) {
  TRY_DO(admin_.connect(topics_.front().leaders.front().address, deadline));
  for (ProducerIdentity& identity : identities_) {
    TRY(identity, admin_.new_producer(deadline));
  }
  return {};
}

Outcome<> SiteProducers::write_backlog(const Deadline& deadline) {
  backlog_records_ = (options_.backlog_bytes + kSiteRecordBytes - 1) / kSiteRecordBytes;
  Outcome<> written = run(deadline);
  backlog_records_ = 0;
  acknowledged_until_ = 0;  // the backlog was ahead of its schedule
  return written;
}

Outcome<> SiteProducers::run(const Deadline& deadline) {
  begin_ = seconds_now() - static_cast<double>(oldest_) / rate_;
  const auto seconds_left = [&] { return due_time(oldest_) + options_.timeout_seconds - seconds_now(); };
  const auto done = [&] {
    schedule_arrivals();
    return seconds_left() <= 0 || (has_scheduled_all() && acknowledged_.empty());
  };
  const auto session = [&](Load& load) -> Outcome<> {
    if (seconds_left() > 0) {
      TRY_DO(connect(load, deadline.within(seconds_left())));
      TRY_DO(load.run_until(done, deadline));
    }
    if (has_scheduled_all() && acknowledged_.empty()) return {};
    return Failure{
        fmt::format("{} {} s; lower the rate or raise --timeout", kSiteLagFailure, options_.timeout_seconds)};
  };
  return retry_in_cluster(admin_.is_cluster(), reconnects_, session);
}

Outcome<> SiteProducers::connect(Load& load, const Deadline& deadline) {
  TRY_DO(admin_.refresh_cluster_leaders(topics_, deadline));
  std::vector<Arrival> waiting;
  for (const auto& sender : senders_)
    waiting.insert(waiting.end(), sender->arrivals().begin(), sender->arrivals().end());
  std::ranges::sort(waiting, {}, &Arrival::number);
  senders_.clear();
  std::map<std::pair<std::string, std::size_t>, Sender*> by_route;
  std::vector<Address> addresses;  // by sender
  for (std::size_t topic = 0; topic < topics_.size(); ++topic) {
    for (const Leader& leader : topics_[topic].leaders) {
      for (const std::int32_t index : leader.partitions) {
        const std::size_t number = first_partitions_[topic] + static_cast<std::size_t>(index);
        Sender*& sender = by_route[{leader.address.text(), connection_of(number)}];
        if (sender == nullptr) {
          sender = senders_.emplace_back(std::make_unique<Sender>(*this)).get();
          addresses.push_back(leader.address);
        }
        sender->adopt(number);
      }
    }
  }
  for (const Arrival& arrival : waiting) partitions_[arrival.partition].sender->arrivals().push_back(arrival);
  for (std::size_t i = 0; i < senders_.size(); ++i) {
    TRY_DO(load.connect(addresses[i], *senders_[i], {.in_flight_max = kIdempotentInFlightMax}, deadline));
  }
  return {};
}

std::size_t SiteProducers::backlog_records_per_request() const {
  if (options_.has_large_backlog_batches) return kLargeRequestRecords;
  // A steady request has the record that began the linger, and those that became due during it.
  return 1 + static_cast<std::size_t>(rate_ * kSiteLingerSeconds) / senders_.size();
}

std::size_t SiteProducers::connection_of(std::size_t partition) const {
  // The backlog's requests arrive in bursts from one connection. If that had only a producer's few topics, their
  // batches would lie close together in a shared log, and read several times faster than steady traffic does.
  if (is_writing_backlog() && !options_.has_large_backlog_batches) return partition % identities_.size();
  return partitions_[partition].producer;
}

std::size_t SiteProducers::partition_of(std::uint64_t number) {
  if (!is_writing_backlog() || !options_.has_large_backlog_batches) return placement_.below(partitions_.size());
  // The partitions take turns, and each gets the same number of them.
  const std::uint64_t turns = partitions_.size() * (1 + backlog_records_ / partitions_.size() / kLargeBatchRecordsMax);
  return number * turns / backlog_records_ % partitions_.size();
}

void SiteProducers::schedule_arrivals() {
  const double horizon = seconds_now() + kWaitSliceSeconds;  // the Load may sleep for that long
  const auto has_room = [&] {
    if (is_writing_backlog()) return acknowledged_.size() < kBacklogWindowRecords;
    return acknowledged_.size() < kSiteArrivalsMax && due_time(oldest_ + acknowledged_.size()) < horizon;
  };
  while (!has_scheduled_all() && has_room()) {
    const std::uint64_t number = oldest_ + acknowledged_.size();
    Arrival arrival{number, partition_of(number), nullptr};
    if (replay_) {
      const ReplaySchedule::Entry entry = replay_->next();
      arrival.partition = first_partitions_[entry.topic] + static_cast<std::size_t>(entry.partition);
      arrival.sampled = entry.batch;
    }
    partitions_[arrival.partition].sender->arrivals().push_back(arrival);
    acknowledged_.push_back(false);
  }
}

void SiteProducers::encode_batch(Partition& partition, Batch& batch) {
  const ProducerIdentity& identity = identities_[partition.producer];
  const std::int32_t sequence = site_sequence(partition.encoded_records);
  if (batch.sampled != nullptr) {
    batch.bytes = batch.sampled->bytes;
    protocol::Writer header(protocol::MutableBytes(batch.bytes).subspan(protocol::batch_layout::kProducerId));
    header.i64(identity.id);
    header.i16(identity.epoch);
    header.i32(sequence);
    protocol::renew_crc(batch.bytes);
  } else {
    builder_.start({.producer_id = identity.id, .producer_epoch = identity.epoch, .base_sequence = sequence});
    std::array<std::uint64_t, kSiteRecordBytes / sizeof(std::uint64_t)> value{};
    for (const std::uint64_t number : batch.arrivals) {
      storage::SplitMix random(number);
      std::generate_n(value.begin(), value.size() / 2, [&] { return random.next(); });
      const std::string key = fmt::format("key-{}-{}", partition.index, random.below(kSiteKeysPerPartition));
      builder_.add({.timestamp = wall_time_ms(),
                    .key = protocol::as_bytes(key),
                    .value = ByteView(std::as_bytes(std::span(value)))});
    }
    protocol::check(builder_.finish(compressor_, batch.bytes, kProduceBytesMax).has_value(), "a batch is bounded");
  }
  partition.encoded_records += protocol::RecordBatch(batch.bytes).record_count();
}

Outcome<> SiteProducers::acknowledge(Partition& partition, std::int64_t base_offset, double now) {
  if (options_.verify && base_offset != partition.end_offset)
    return Failure{fmt::format("verification failed in partition {}: offset {} was acknowledged instead of {}",
                               partition.index, base_offset, partition.end_offset.load())};
  const Batch& batch = partition.in_flight.front();
  for (const std::uint64_t number : batch.arrivals) {
    acknowledged_[number - oldest_] = true;
    const double due = due_time(number);
    if (due < windows_.front().begin) continue;  // the warm-up
    const auto second = static_cast<std::size_t>(due - windows_.front().begin);
    if (second >= timeline_.size()) timeline_.resize(second + 1);
    timeline_[second].add(now - due);
    for (Window& window : windows_)
      if (due >= window.begin && due < window.end) window.latencies.add(now - due);
  }
  partition.bytes += batch.bytes.size();
  partition.end_offset += protocol::RecordBatch(batch.bytes).record_count();
  bytes_ += batch.bytes.size();
  ++batches_;
  partition.in_flight.pop_front();
  for (; !acknowledged_.empty() && acknowledged_.front(); ++oldest_) acknowledged_.pop_front();
  acknowledged_until_ = due_time(oldest_);
  return {};
}

PartitionEnds SiteProducers::ends() const {
  PartitionEnds ends(first_partitions_.size());
  for (const Partition& partition : partitions_)
    ends[partition.topic].push_back({partition.end_offset, partition.bytes});
  return ends;
}

void SiteProducers::report(SiteResult& result) const {
  for (std::size_t i = 0; i < result.phases.size(); ++i) result.phases[i].writes = windows_[i].latencies;
  result.timeline = timeline_;
  result.offered_per_second = rate_;
  result.requests = requests_;
  result.batches = batches_;
  result.run_bytes = ratio(options_.backlog_bytes > 0 ? result.backlog_bytes : bytes_.load(), runs_);
  result.topics = topics_.size();
  result.bytes = bytes_;
  result.reconnects += reconnects_;
}

}  // namespace braid::bench
