#include "tools/bench/site/site.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <future>
#include <utility>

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
    TRY_DO(producers_.initialize(step()));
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
    if (!is_local())
      note(
          "The disk was not measured and no file was evicted from the page cache. Both need --data and a local "
          "broker.");
    else if (!result_.phases.front().disk)
      note("The data directory is not on a single block device, so disk operations were not counted.");
    return result_;
  }

 private:
  struct Counters {
    std::optional<DiskCounters> disk;
    std::optional<std::uint64_t> read_bytes;  // of the device, or else of the process
    std::uint64_t acknowledged_bytes = 0;
  };

  bool is_local() const { return !options_.data_directory.empty(); }
  Deadline step(double seconds = 0) const { return deadline_.within(seconds + options_.timeout_seconds); }
  Outcome<> sync() const { return is_local() ? sync_file_system(options_.data_directory) : Outcome<>(); }

  void note(const std::string& text) {
    if (std::ranges::count(result_.notes, text) == 0) result_.notes.push_back(text);
  }

  Counters read_counters() const {
    Counters now{read_disk_counters(options_.data_directory), std::nullopt, producers_.acknowledged_bytes()};
    if (now.disk)
      now.read_bytes = now.disk->read_bytes;
    else if (const std::string io = read_text(fmt::format("/proc/{}/io", options_.process)); !io.empty())
      now.read_bytes = number_of(io, "\nread_bytes");
    return now;
  }

  Outcome<> run_phases() {
    TRY_DO(settle(options_.warm_up_seconds));
    const Counters at_start = read_counters();
    TRY_DO(run_steady());
    const auto [lagging, cold] = site_topics_to_read(topics_.size(), options_.sample);
    if (!options_.steady_only) {
      TRY_DO(run_read(lagging, 1, producers_.ends()));
    }
    // A broker that does not fsync has yet to write much of what it has acknowledged.
    TRY_DO(sync());
    if (const Counters now = read_counters(); now.disk && at_start.disk)
      result_.write_amplification =
          ratio(now.disk->since(*at_start.disk).written_bytes, now.acknowledged_bytes - at_start.acknowledged_bytes);
    if (!options_.steady_only) {
      TRY_DO(run_cold_read(cold, 1));
      TRY_DO(run_cold_read(0, topics_.size()));
    }
    return await_writes();
  }

  Outcome<> run_steady() {
    result_.started_at_ms = wall_time_ms();
    SitePhase phase;
    begin_phase();
    origin_ = phase_begin_;
    notify_("measuring");
    TRY_DO(keep_writing_until(origin_ + options_.steady_seconds, options_.until_input ? STDIN_FILENO : -1));
    return end_phase(std::move(phase));
  }

  /// Reads what has been written so far, once newer records have displaced it from the broker's own memory. Earlier
  /// ends would save that wait, but would waste the read-ahead of a log per partition on records beyond them.
  Outcome<> run_cold_read(std::size_t first, std::size_t count) {
    const PartitionEnds ends = producers_.ends();
    const double seconds = static_cast<double>(options_.memory_bytes) / producers_.offered_bytes_per_second();
    TRY_DO(keep_writing_until(seconds_now() + std::min(seconds, result_.phases.front().seconds)));
    TRY_DO(evict());
    return run_read(first, count, ends);
  }

  Outcome<> run_read(std::size_t first, std::size_t count, const PartitionEnds& ends) {
    notify_(fmt::format("{}: reading {} topic(s)", kSitePhaseNames[result_.phases.size()], count));
    BacklogReader reader(admin_, std::span(topics_).subspan(first, count), options_);
    TRY_DO(reader.seek(std::span(ends).subspan(first, count), step()));
    SitePhase phase;
    TRY_DO(reader.read(phase, [this] { begin_phase(); }, step(options_.read_seconds)));
    result_.reconnects += reader.reconnects();
    return end_phase(std::move(phase));
  }

  void begin_phase() {
    before_ = read_counters();
    phase_begin_ = producers_.begin_phase(result_.phases.size());
  }

  Outcome<> end_phase(SitePhase phase) {
    TRY_DO(keep_writing_until(phase_begin_ + kSitePhaseSecondsMin));
    phase.name = kSitePhaseNames[result_.phases.size()];
    phase.begin_seconds = phase_begin_ - origin_;
    phase.seconds = producers_.end_phase(result_.phases.size()) - phase_begin_;
    const Counters after = read_counters();
    phase.written_bytes = after.acknowledged_bytes - before_.acknowledged_bytes;
    if (after.disk && before_.disk) phase.disk = after.disk->since(*before_.disk);
    if (after.read_bytes && before_.read_bytes && phase.read_bytes > 0)
      phase.read_amplification = ratio(*after.read_bytes - *before_.read_bytes, phase.read_bytes);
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
