#include "broker/directories/testing/simulated_site.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"

namespace braid::broker {

namespace {

constexpr std::int64_t kDefaultBytes = 1 << 30;  // which the broker fits to the volume

/// Configures the site as an operator with that many partitions would have to.
void fit_to_quiet_partitions(SiteScenario& scenario, std::int32_t count, storage::SplitMix& random) {
  const bool shares_files = scenario.layout == "commitlog";
  scenario.quiet_partition_count = count;
  scenario.sync_latency_max = std::chrono::microseconds(1400);  // the mean is that of the benchmark volume
  if (shares_files) scenario.moving_ms = std::int64_t{10} * count;
  // Erasure must move all of them. On the other small volumes, that does not fit, and only holes free the shared files.
  scenario.has_room_to_erase = !shares_files || !scenario.has_small_volumes || random.chance(1, 2);
  scenario.volume_bytes += static_cast<std::uint64_t>(count) * (scenario.has_room_to_erase ? 24 << 10 : 6 << 10);
  // On a full disk, a snapshot must fit into a quarter of commitlog.file.bytes. Elsewhere one file is enough.
  const std::int64_t snapshot_bytes = kStateBytesPerQuietPartition * count;
  if (scenario.has_small_volumes && scenario.file_bytes < 4 * snapshot_bytes) scenario.file_bytes = kDefaultBytes;
  while (scenario.file_bytes < snapshot_bytes) scenario.file_bytes *= 2;
}

}  // namespace

SiteScenario SiteScenario::draw(std::string layout, std::int32_t quiet_partition_count, storage::SplitMix& random) {
  const auto one_of = [&](const std::vector<std::int64_t>& values) { return values[random.below(values.size())]; };
  SiteScenario drawn{std::move(layout)};
  drawn.relocates_scattered = random.chance(2, 3) && drawn.layout == "commitlog";
  drawn.has_small_volumes = random.chance(1, 2);
  drawn.cleans_topics = random.chance(3, 4);
  drawn.destroys_directories = random.chance(drawn.has_small_volumes ? 1 : 3, 4);
  drawn.grace_ms = one_of({0, 5000, 15'000, 86'400'000});
  if (drawn.has_small_volumes) {
    drawn.volume_bytes = static_cast<std::uint64_t>(one_of({32 << 20, 48 << 20}));
    drawn.file_bytes = one_of({1 << 20, 4 << 20, 8 << 20, kDefaultBytes});
    drawn.segment_bytes = one_of({1 << 20, kDefaultBytes});
  }
  // With the short timeout, a stall can take its directory offline, and a broker reopens that only a few times.
  const bool stalls_often = random.chance(drawn.has_small_volumes ? 2 : 1, 3);
  if (stalls_often) drawn.stall_timeout_ms = 30'000;
  drawn.stalls_per_episode = stalls_often ? 5 : random.below(2);
  drawn.uses_zero_copy = !drawn.has_small_volumes || random.chance(1, 2);
  if (quiet_partition_count > 0) fit_to_quiet_partitions(drawn, quiet_partition_count, random);
  return drawn;
}

std::string SiteScenario::text() const {
  return fmt::format(
      "{}, relocate={}, volumes of {} MiB, files of {} KiB, segments of {} KiB, grace of {} ms, {} kinds of stall in "
      "an episode, {} quiet partitions",
      layout, relocates_scattered ? "auto" : "space", volume_bytes >> 20, file_bytes >> 10, segment_bytes >> 10,
      grace_ms, stalls_per_episode, quiet_partition_count);
}

SimulatedSite::SimulatedSite(std::uint64_t seed, std::string layout, std::int32_t quiet_partition_count)
    : random(seed),
      scenario(SiteScenario::draw(std::move(layout), quiet_partition_count, random)),
      volumes(paths, scenario.volume_bytes, scenario.sync_latency_max, random.next()) {}

void SimulatedSite::start_broker(const std::string& lost) {
  // Small files and short intervals let a few seconds of load reach file reuse, relocation and timeouts.
  const std::string check_ms = std::to_string(kSimulatedCheckInterval.count());
  TestNode::Settings settings = {
      {"log.dirs", "/a,/b,/c"},
      {"storage.layout", scenario.layout},
      {"commitlog.file.bytes", std::to_string(scenario.file_bytes)},
      {"commitlog.tail.bytes", scenario.has_small_volumes ? "1048576" : "65536"},
      {"log.segment.bytes", std::to_string(scenario.segment_bytes)},
      {"fetch.zero.copy.enable", scenario.uses_zero_copy ? "true" : "false"},
      {"log.retention.ms", "-1"},
      {"log.initial.task.delay.ms", "1000"},
      {"log.retention.check.interval.ms", check_ms},
      {"log.cleaner.backoff.ms", check_ms},
      {"log.cleaner.grace.ms", std::to_string(scenario.grace_ms)},
      {"log.dir.failure.timeout.ms", "1000"},
      {"disk.stall.timeout.ms", std::to_string(scenario.stall_timeout_ms)},
      {"replica.alter.log.dirs.io.max.bytes.per.second", scenario.has_small_volumes ? "6000000" : "600000"},
      {"offsets.topic.num.partitions", "2"},
      {"offsets.retention.check.interval.ms", check_ms},
      {"transaction.state.log.num.partitions", "2"},
      {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"}};
  if (scenario.layout == "commitlog" && !scenario.relocates_scattered)
    settings.emplace_back("commitlog.relocate", "space");
  if (scenario.layout == "commitlog") settings.emplace_back("consumequeue.copy.files.max", "1000");
  if (!lost.empty()) settings.emplace_back("log.dirs.lost", lost);
  // The broker refuses to start if its metadata directory does not respond within log.dir.failure.timeout.ms.
  const bool had_stalls = volumes.stalls().set_enabled(false);
  calendar.broker_starts();
  broker.start(settings);
  calendar.broker_serves();
  volumes.stalls().set_enabled(had_stalls);
}

void SimulatedSite::add_topic(std::int32_t partition_count) {
  TopicPolicy policy = scenario.cleans_topics ? TopicPolicy::draw(random, scenario.moving_ms) : TopicPolicy();
  if (!scenario.has_room_to_erase) policy.segment_ms = TopicPolicy().segment_ms;
  admin.add_topic(partition_count, policy);
}

void SimulatedSite::pause(std::chrono::milliseconds duration_max) {
  pass_time(std::chrono::microseconds(random.below(static_cast<std::uint64_t>(duration_max.count()) * 1000)));
}

}  // namespace braid::broker
