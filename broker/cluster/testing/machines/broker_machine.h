#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "broker/cluster/testing/machines/broker_process.h"
#include "broker/directories/testing/machine/faulty_volumes.h"

namespace braid::broker {

/// What is wrong with a machine for a time. The default is a healthy one.
struct MachineState {
  bool is_down = false;  // nothing starts the broker; a running one is not stopped
  bool is_paused = false;
  bool is_disk_hung = false;
  bool is_disk_full = false;
  std::chrono::milliseconds sync_delay{0};
  std::chrono::milliseconds clock_error{0};
};

/// A host with a disk, and a supervisor that restarts the broker as systemd would. For deterministic threads only.
class BrokerMachine {
 public:
  /// Starts the broker. The network must outlive this object.
  BrokerMachine(MemoryNetwork& network, HostId id, BrokerProperties properties, std::uint64_t seed);

  void set_state(const MachineState& state);
  bool is_running() const { return process_ != nullptr; }

  /// SIGTERM. It returns before the broker has stopped.
  void stop();
  void kill();
  void cut_power();
  /// Kills the broker, and mounts an empty disk.
  void replace_disk();

 private:
  void supervise();
  void apply_state();
  void end_process(storage::CutVariant variant);

  MemoryNetwork& network_;
  const HostId id_;
  const BrokerProperties properties_;
  storage::SplitMix random_;
  FaultyVolumes volumes_;
  MachineState state_;
  bool is_disk_filled_ = false;
  bool has_exited_ = false;
  std::unique_ptr<BrokerProcess> process_;
  SimulatedProcess supervisor_;
};

}  // namespace braid::broker
