#pragma once

#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/directories/testing/faulty_volumes.h"
#include "broker/directories/testing/simulated_admin.h"
#include "broker/directories/testing/simulated_consumer.h"

namespace braid::broker {

/// Everything in a simulated run except its producers.
struct SimulatedSite {
  SimulatedSite(std::uint64_t seed, std::string storage_layout);

  /// `lost` is the value of log.dirs.lost.
  void start_broker(const std::string& lost = {});
  /// Lets a random time of up to `duration_max` pass.
  void pause(std::chrono::milliseconds duration_max);
  template <class Container>
  typename Container::value_type choose(const Container& from) {
    return *std::next(from.begin(), static_cast<std::ptrdiff_t>(random.below(from.size())));
  }

  const std::vector<std::string> paths = {"/a", "/b", "/c"};  // the first holds the metadata
  const std::string layout;
  const bool relocates_scattered;  // otherwise commitlog.relocate is space
  storage::SplitMix random;
  FaultyVolumes volumes;
  SimulatedBroker broker{volumes};
  History history;
  SimulatedAdmin admin{broker, history};
  SimulatedConsumer consumer{broker};
  bool has_restored = false;  // since the last audit, so that partitions may be missing for good
};

/// Injects faults into a site that is under load. Each fault returns with the broker running and all disks healthy, and
/// has told the history which records the operator destroyed.
class DirectoryFaults {
 public:
  /// The site must outlive this object.
  explicit DirectoryFaults(SimulatedSite& site) : site_(site) {}

  void inject_one();

 private:
  /// The directory of each partition, according to the metadata directory.
  using Places = std::map<NamedPartition, std::string>;
  struct Backup {
    std::unique_ptr<storage::MemoryFileSystem> files;
    protocol::Instant taken_at;
    Places places;
  };

  void restart();
  void fill();
  void hang();
  void fail_writes();
  void unmount();
  void mount_late();
  void lose();
  void restore_secondary();
  void restore_metadata();

  void stop_broker();
  std::string choose_secondary() { return site_.paths[1 + site_.random.below(site_.paths.size() - 1)]; }
  void begin_move_from(const std::string& path);
  void begin_move(const NamedPartition& partition, const std::string& source);
  std::optional<std::string> begin_stuck_move();
  Places places();
  Backup back_up(const std::string& path);
  void put_back(const std::string& path, Backup backup);

  SimulatedSite& site_;
  std::map<protocol::Uuid, std::string> topic_names_;  // as of the last time that the broker was seen running
};

}  // namespace braid::broker
