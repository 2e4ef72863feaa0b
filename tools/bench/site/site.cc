#include "tools/bench/site/site.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <future>
#include <utility>

#include "tools/bench/host/memory_peak.h"
#include "tools/bench/host/page_cache_limit.h"
#include "tools/bench/site/backlog_reader.h"

namespace braid::bench {
namespace {

/// A phase with a shorter read lasts this long, so that it has some writes.
constexpr double kSitePhaseSecondsMin = 0.1;

/// The topics of the lagging consumer and of the cold one. Of a sample, they are the two busiest.
std::pair<std::size_t, std::size_t> site_topics_to_read(std::size_t count, const TrafficSample* sample) {
  if (sample == nullptr) return {0, count / 2};
  std::vector<double> bytes(count);
  for (const PartitionShare& share : sample->shares(Mix::kTraffic)) bytes[share.topic] += share.bytes;
  const auto busiest = [&] { return static_cast<std::size_t>(std::ranges::max_element(bytes) - bytes.begin()); };
  const std::size_t first = busiest();
  const double most = std::exchange(bytes[first], 0);
  return {first, bytes[busiest()] >= most / 10 ? busiest() : first};
}

class SiteRun {
 public:
  SiteRun(Admin& admin, std::vector<Topic> topics, const SiteOptions& options, const Deadline& deadline,
          const Notify& notify)
      : admin_(admin),
        topics_(std::move(topics)),
        options_(options),
        deadline_(deadline.seconds_left(), &ended_),
        notify_(notify),
        producers_(topics_, options) {}

  Outcome<SiteResult> run() {
    const MemoryPeak memory(options_.process);
    TRY_DO(producers_.initialize(step()));
    TRY_DO(write_backlog());
    TRY_DO(sync());
    // The producers get a thread of their own, or checking a large Fetch response would count as their latency.
    std::future<Outcome<>> writing = std::async(std::launch::async, [this] {
      Outcome<> written = producers_.run(deadline_);
      if (written.has_error() && !ended_.exchange(true)) return written;
      return Outcome<>();  // the first failure is the cause of the other
    });
    const Outcome<> phases = run_phases();
    if (phases.has_error()) ended_ = true;
    producers_.stop();
    TRY_DO(writing.get());
    if (phases.has_error()) return phases.error();
    TRY_DO(verify_ends());
    producers_.report(result_);
    result_.anonymous_bytes_max = memory.anonymous_bytes();
    if (!is_local())
      note(
          "The disk was not measured and no file was evicted from the page cache. Both need --data and a local "
          "broker.");
    else if (!result_.phases.front().disk)
      note("The data directory is not on a single block device, so disk operations were not counted.");
    if (result_.phases.front().disk && !result_.bytes_are_own)
      note("The bytes on the disk include those of other programs, because the broker's process was not inspected.");
    return result_;
  }

 private:
  struct Counters {
    IoCounters io;
    std::uint64_t acknowledged_bytes = 0;
  };

  bool is_local() const { return !options_.data_directory.empty(); }
  Deadline step(double seconds = 0) const { return deadline_.within(seconds + options_.timeout_seconds); }
  Outcome<> sync() const { return is_local() ? sync_file_system(options_.data_directory) : Outcome<>(); }

  void note(const std::string& text) {
    if (std::ranges::count(result_.notes, text) == 0) result_.notes.push_back(text);
  }

  Counters read_counters() const {
    return {IoCounters::read(options_.data_directory, options_.process), producers_.acknowledged_bytes()};
  }

  /// The best count of the broker's bytes.
  std::optional<OwnIo> bytes_of(const IoCounters& io) const {
    if (!io.device || (io.own && !options_.has_own_device)) return io.own;
    return OwnIo{io.device->read_bytes, io.device->written_bytes};
  }

  Outcome<> write_backlog() {
    if (options_.backlog_bytes == 0) return {};
    notify_(fmt::format("writing a backlog of {:.0f} MiB", to_mib(options_.backlog_bytes)));
    const double begin = seconds_now();
    TRY_DO(producers_.write_backlog(deadline_));
    result_.backlog_seconds = seconds_now() - begin;
    result_.backlog_bytes = producers_.acknowledged_bytes();
    backlog_ends_ = producers_.ends();
    return {};
  }

  Outcome<> run_phases() {
    if (backlog_ends_ && options_.await_background_work) {
      TRY(const bool has_ended, options_.await_background_work(deadline_));
      if (!has_ended) note("The broker was still relocating the backlog when the steady phase began.");
    }
    TRY_DO(settle(options_.warm_up_seconds));
    if (!options_.watch) {  // a rate that is too high would pile up meanwhile, with nothing to end the run
      TRY_DO(sync());       // or the writes of the warm-up would be counted later
      TRY_DO(await_writes());
    }
    const Counters at_start = read_counters();
    result_.started_at_ms = wall_time_ms();
    notify_("measuring");
    for (int round = 0; round < options_.rounds; ++round) {
      TRY_DO(run_steady());
    }
    const auto [lagging, cold] = site_topics_to_read(topics_.size(), options_.sample);
    if (!options_.steady_only && !backlog_ends_) {
      SitePhase phase{.name = kLaggingPhase};
      TRY_DO(read(phase, lagging, 1, producers_.ends()));
      TRY_DO(end_phase(std::move(phase)));
    }
    // The cold reads end here, and wait until newer records have displaced these from the broker's own memory. Earlier
    // ends would save that wait, but would waste the read-ahead of a log per partition on records beyond them.
    const PartitionEnds ends = backlog_ends_ ? *backlog_ends_ : producers_.ends();
    if (!options_.steady_only) {
      const std::uint64_t newer_bytes = backlog_ends_ ? producers_.acknowledged_bytes() - result_.backlog_bytes : 0;
      const std::uint64_t missing_bytes = options_.memory_bytes - std::min(options_.memory_bytes, newer_bytes);
      const double seconds = static_cast<double>(missing_bytes) / producers_.offered_bytes_per_second();
      TRY_DO(keep_writing_until(seconds_now() + std::min(seconds, result_.phases.front().seconds)));
    }
    // A broker that does not fsync has yet to write much of what it has acknowledged.
    TRY_DO(sync());
    const Counters synced = read_counters();
    if (const std::optional<OwnIo> bytes = bytes_of(synced.io.since(at_start.io)))
      result_.write_amplification =
          ratio(bytes->written_bytes, synced.acknowledged_bytes - at_start.acknowledged_bytes);
    result_.bytes_are_own = options_.has_own_device || synced.io.own.has_value();
    for (int round = 0; round < options_.rounds && !options_.steady_only; ++round) {
      TRY_DO(run_cold_reads(cold, ends));
    }
    return await_writes();
  }

  Outcome<> run_steady() {
    constexpr int kWatchesPerPhase = 45;
    begin_phase();
    if (result_.phases.empty()) origin_ = phase_begin_;
    if (!options_.watch) {
      TRY_DO(keep_writing_until(phase_begin_ + options_.steady_seconds, options_.until_input ? STDIN_FILENO : -1));
    }
    for (int watch = 1; options_.watch && watch <= kWatchesPerPhase; ++watch) {
      TRY_DO(keep_writing_until(phase_begin_ + options_.steady_seconds * watch / kWatchesPerPhase));
      const SiteProgress progress{seconds_now() - producers_.acknowledged_until(), producers_.acknowledged_bytes()};
      TRY(const bool goes_on, options_.watch(progress));
      if (goes_on) continue;
      producers_.stop();
      is_abandoned_ = true;
      break;
    }
    return end_phase({.name = kSteadyPhase});
  }

  Outcome<> run_cold_reads(std::size_t first_topic, const PartitionEnds& ends) {
    TRY_DO(evict());
    SitePhase one{.name = kColdOnePhase};
    const std::size_t topics_max = options_.has_long_reads ? topics_.size() : 1;
    for (std::size_t i = 0; i < topics_max && one.read_seconds < options_.read_seconds; ++i) {
      TRY_DO(read(one, (first_topic + i) % topics_.size(), 1, ends));
    }
    TRY_DO(end_phase(std::move(one)));
    TRY_DO(evict());
    SitePhase all{.name = kColdAllPhase};
    TRY_DO(read(all, 0, topics_.size(), ends));
    return end_phase(std::move(all));
  }

  /// The first read of a phase begins that phase.
  Outcome<> read(SitePhase& phase, std::size_t first, std::size_t count, const PartitionEnds& ends) {
    notify_(fmt::format("{}: reading {} topic(s)", phase.name, count));
    BacklogReader reader(admin_, std::span(topics_).subspan(first, count), options_);
    TRY_DO(reader.seek(std::span(ends).subspan(first, count), step()));
    const auto on_start = [&] {
      if (phase.read_bytes == 0) begin_phase();
    };
    const double seconds = phase.name == kColdAllPhase ? options_.replay_seconds() : options_.read_seconds;
    TRY_DO(reader.read(phase, seconds, on_start, step(seconds)));
    result_.reconnects += reader.reconnects();
    if (reader.lacked_session())
      note("The broker declined a fetch session, so each request listed all its partitions.");
    return {};
  }

  void begin_phase() {
    before_ = read_counters();
    phase_begin_ = producers_.begin_phase(result_.phases.size());
  }

  Outcome<> end_phase(SitePhase phase) {
    TRY_DO(keep_writing_until(phase_begin_ + kSitePhaseSecondsMin));
    phase.begin_seconds = phase_begin_ - origin_;
    phase.seconds = producers_.end_phase(result_.phases.size()) - phase_begin_;
    const Counters after = read_counters();
    const IoCounters io = after.io.since(before_.io);
    phase.written_bytes = after.acknowledged_bytes - before_.acknowledged_bytes;
    phase.disk = io.device;
    phase.disk_reads_are_own = options_.has_own_device || io.reads_are_own();
    phase.disk_writes_are_own = options_.has_own_device || io.writes_are_own();
    if (const std::optional<OwnIo> bytes = bytes_of(io); bytes && phase.read_bytes > 0)
      phase.read_amplification = ratio(bytes->read_bytes, phase.read_bytes);
    result_.phases.push_back(std::move(phase));
    return await_writes();  // or the next step would delay writes of this phase
  }

  /// Empties the page cache of the broker's files, and lets the disk and the producers recover from that.
  Outcome<> evict() {
    constexpr double kUnmapSecondsMax = 15;
    if (!is_local()) return {};
    notify_("evicting the broker's files from the page cache");
    Outcome<> unmapped = options_.process == 0 ? Outcome<>(Failure{"--pid was not given"})
                                               : page_out_mappings(options_.process, options_.data_directory);
    if (unmapped.has_error() && options_.await_unmapped)
      unmapped = options_.await_unmapped(deadline_.within(kUnmapSecondsMax));
    if (unmapped.has_error())
      note(fmt::format("Pages that the broker has mapped were not evicted: {}.", unmapped.error().message));
    TRY_DO(evict_from_page_cache(options_.data_directory));
    TRY_DO(await_write_back(options_.data_directory));
    return settle(std::min(1.0, options_.steady_seconds / 10));
  }

  Outcome<> await_writes() const {
    if (is_abandoned_) return {};  // run() waits for the rest
    const double now = seconds_now();
    return deadline_.poll("acknowledgements",
                          [&] { return producers_.acknowledged_until() >= now; });  // the producers time out
  }

  Outcome<> settle(double seconds) {
    TRY_DO(await_writes());
    return keep_writing_until(seconds_now() + seconds);
  }

  /// Returns early once the descriptor `input` is readable.
  Outcome<> keep_writing_until(double end, int input = -1) {
    constexpr double kProgressSeconds = 10;
    while (seconds_now() < end) {
      TRY_DO(deadline_.check("the end of the phase"));
      if (wait_for_events(input, POLLIN, std::clamp(end - seconds_now(), 0.0, kWaitSliceSeconds))) break;
      if (seconds_now() < reported_at_ + kProgressSeconds) continue;
      reported_at_ = seconds_now();
      notify_(fmt::format("produced {:.1f} MiB", to_mib(producers_.acknowledged_bytes())));
    }
    return {};
  }

  Outcome<> verify_ends() {
    const PartitionEnds ends = producers_.ends();
    for (std::size_t topic = 0; options_.verify && topic < topics_.size(); ++topic) {
      TRY(const Offsets found, admin_.offsets(topics_[topic], Admin::Position::kLatest, step()));
      for (std::size_t i = 0; i < found.size(); ++i)
        if (found[i] != ends[topic][i].offset)
          return Failure{
              fmt::format("verification failed in partition {}: {} records were acknowledged, and it ends at offset {}",
                          i, ends[topic][i].offset, found[i])};
    }
    return {};
  }

  Admin& admin_;
  std::vector<Topic> topics_;
  const SiteOptions& options_;
  std::atomic<bool> ended_{false};  // one of the two threads has failed
  const Deadline deadline_;
  const Notify& notify_;
  SiteProducers producers_;
  SiteResult result_;
  std::optional<PartitionEnds> backlog_ends_;
  bool is_abandoned_ = false;  // SiteOptions::watch has stopped the producers
  double origin_ = 0;
  double reported_at_ = seconds_now();
  double phase_begin_ = 0;
  Counters before_;
};

}  // namespace

std::vector<std::int32_t> site_partition_counts(std::int32_t partitions, std::int32_t topics) {
  std::vector<std::int32_t> counts(static_cast<std::size_t>(std::min(partitions, topics)));
  for (std::size_t i = 0; i < static_cast<std::size_t>(partitions); ++i) ++counts[i % counts.size()];
  return counts;
}

bool enables_compaction(const Settings& topic_configs) {
  const auto policy = topic_configs.find("cleanup.policy");
  return policy != topic_configs.end() && policy->second.find("compact") != std::string::npos;
}

Outcome<SiteResult> run_site(Admin& admin, std::vector<Topic> topics, const SiteOptions& options,
                             const Deadline& deadline, const Notify& notify) {
  return SiteRun(admin, std::move(topics), options, deadline, notify).run();
}

Outcome<SiteResult> run_site_benchmark(const BenchOptions& options, const SiteOptions& site, const Notify& notify) {
  SiteResult result;
  const auto run = [&](Admin& admin, const NewTopic& pattern) -> Outcome<> {
    std::vector<Topic> topics;
    for (const std::int32_t count : site_partition_counts(pattern.partitions, site.topics)) {
      const NewTopic wanted{fmt::format("{}-{}", pattern.name, topics.size()), count, pattern.configs,
                            pattern.replication_factor};
      TRY(topics.emplace_back(), admin.create_topic(wanted, Deadline(options.timeout_seconds)));
      notify(fmt::format("created topic {} with {} partition(s)", wanted.name, count));
    }
    TRY(result, run_site(admin, std::move(topics), site, Deadline(kNever), notify));  // each step has a timeout
    return {};
  };
  TRY_DO(with_temporary_topics(options, notify, run));
  return result;
}

}  // namespace braid::bench
