#pragma once

#include <chrono>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "broker/directories/testing/clients/simulated_admin.h"
#include "broker/directories/testing/clients/simulated_consumer.h"
#include "broker/directories/testing/clients/simulated_groups.h"
#include "broker/directories/testing/machine/calendar.h"
#include "broker/directories/testing/machine/faulty_volumes.h"

namespace braid::broker {

/// The interval of retention checks and of compaction.
inline constexpr std::chrono::milliseconds kSimulatedCheckInterval{2000};
/// Longer than a transaction's timeout, and than the pauses between attempts to open a directory.
inline constexpr std::chrono::seconds kRecoveryPatience{90};

/// The topic of the quiet partitions.
inline constexpr const char* kQuietTopic = "quiet";
/// About what each takes in a snapshot, with its producers.
inline constexpr std::int64_t kStateBytesPerQuietPartition = 512;

/// What a seed decides for its whole run.
struct SiteScenario {
  static SiteScenario draw(std::string layout, std::int32_t quiet_partition_count, storage::SplitMix& random);
  std::string text() const;

  std::string layout;
  bool relocates_scattered = false;  // otherwise commitlog.relocate is space
  bool has_small_volumes = false;
  bool cleans_topics = false;  // otherwise only the operator deletes records
  bool uses_zero_copy = true;
  bool destroys_directories = false;
  std::uint64_t volume_bytes = std::uint64_t{1} << 40;
  std::int64_t file_bytes = 128 << 10;
  std::int64_t segment_bytes = 256 << 10;
  std::int64_t grace_ms = 0;
  std::int64_t stall_timeout_ms = 500;
  std::uint64_t stalls_per_episode = 0;
  std::chrono::microseconds sync_latency_max{6000};
  std::int32_t quiet_partition_count = 0;
  bool has_room_to_erase = true;  // otherwise no topic has a short segment.ms
  std::int64_t moving_ms = 0;     // what a short segment.ms allows for moving the quiet partitions
};

/// Everything in a simulated run except its producers.
struct SimulatedSite {
  SimulatedSite(std::uint64_t seed, std::string layout, std::int32_t quiet_partition_count);

  /// `lost` is the value of log.dirs.lost.
  void start_broker(const std::string& lost = {});
  /// Takes effect by the end of the next successful SimulatedAdmin::apply().
  void add_topic(std::int32_t partition_count);
  /// Lets a random time of up to `duration_max` pass.
  void pause(std::chrono::milliseconds duration_max);
  template <class Container>
  typename Container::value_type choose(const Container& from) {
    return *std::next(from.begin(), static_cast<std::ptrdiff_t>(random.below(from.size())));
  }

  const std::vector<std::string> paths = {"/a", "/b", "/c"};  // the first holds the metadata
  storage::SplitMix random;
  const SiteScenario scenario;
  FaultyVolumes volumes;
  Calendar calendar{scenario.grace_ms};
  SimulatedBroker broker{volumes};
  History history{calendar};
  SimulatedAdmin admin{broker, history};
  SimulatedConsumer consumer{broker};
  SimulatedGroups groups{broker, history, admin.partitions()};
  std::set<NamedPartition> quiet_partitions;  // they are not among the operator's, and never move
  bool has_restored = false;                  // since the last audit, so that partitions may be missing for good
};

}  // namespace braid::broker
