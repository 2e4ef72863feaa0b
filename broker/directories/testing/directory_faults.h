#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/directories/testing/simulated_site.h"

namespace braid::broker {

/// Injects faults into a site that is under load. Each fault returns with the broker running and all disks healthy, and
/// has told the history which records the operator destroyed.
class DirectoryFaults {
 public:
  /// The site must outlive this object.
  explicit DirectoryFaults(SimulatedSite& site) : site_(site) {}

  /// Without `may_destroy`, no directory is lost or restored.
  void inject_one(bool may_destroy);
  void restart();

 private:
  /// The directory of each partition, according to the metadata directory.
  using Places = std::map<NamedPartition, std::string>;
  struct Backup {
    std::unique_ptr<storage::MemoryFileSystem> files;
    protocol::Instant taken_at;
    Places places;
  };

  void fill();
  void hang();
  void fail_writes();
  void unmount();
  void mount_late();
  void stay_down();
  void suspend_machine();
  void set_wrong_clock();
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
