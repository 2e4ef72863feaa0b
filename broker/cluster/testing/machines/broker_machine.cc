#include "broker/cluster/testing/machines/broker_machine.h"

#include <string>
#include <utility>

namespace braid::broker {
namespace {

constexpr const char* kMachineDirectory = "/a";
constexpr std::uint64_t kMachineDiskBytes = std::uint64_t{1} << 36;
constexpr std::chrono::microseconds kMachineSyncLatencyMax{4000};
constexpr std::chrono::seconds kSupervisorRestartDelay{1};
constexpr std::chrono::hours kSupervisorIdleWait{1};

BrokerProperties with_identity(BrokerProperties properties, HostId id) {
  properties["node.id"] = std::to_string(id);
  properties["listeners"] = "PLAINTEXT://" + broker_address(id).text();
  properties["http.listener"] = "";
  properties["log.dirs"] = kMachineDirectory;
  properties["cluster.etcd.endpoints"] = "http://" + kEtcdAddress.text();
  return properties;
}

}  // namespace

BrokerMachine::BrokerMachine(MemoryNetwork& network, HostId id, BrokerProperties properties, std::uint64_t seed)
    : network_(network),
      id_(id),
      properties_(with_identity(std::move(properties), id)),
      random_(seed),
      volumes_({kMachineDirectory}, kMachineDiskBytes, kMachineSyncLatencyMax, random_.next()),
      supervisor_("supervisor", network, id) {
  supervisor_.start_thread([this] { supervise(); });
}

void BrokerMachine::supervise() {
  for (;; block_on(this, kSupervisorIdleWait)) {
    if (has_exited_) {
      kill();
      pass_time(kSupervisorRestartDelay);
    }
    if (state_.is_down || is_running()) continue;
    network_.power_on(id_);
    process_ = std::make_unique<BrokerProcess>(network_, id_, volumes_, properties_, [this] {
      has_exited_ = true;
      wake_threads(this);
    });
    apply_state();
  }
}

void BrokerMachine::set_state(const MachineState& state) {
  state_ = state;
  apply_state();
  wake_threads(this);
}

void BrokerMachine::apply_state() {
  if (is_running() && !has_exited_) {
    process_->is_paused = state_.is_paused;
    process_->clock_error = state_.clock_error;
  }
  FaultyDisk& disk = volumes_.disk(kMachineDirectory);
  disk.sync_delay = state_.sync_delay;
  disk.set_hung(state_.is_disk_hung);
  if (std::exchange(is_disk_filled_, state_.is_disk_full) == state_.is_disk_full) return;
  const storage::DiskSpace space = *disk.files->space();
  disk.files->set_capacity(state_.is_disk_full ? space.total_bytes - space.available_bytes : kMachineDiskBytes);
}

void BrokerMachine::stop() {
  if (is_running() && !process_->request_stop()) kill();
}

void BrokerMachine::kill() { end_process(storage::CutVariant::kKeepAll); }

void BrokerMachine::cut_power() {
  network_.power_off(id_);
  end_process(storage::kCutVariants.at(random_.below(storage::kCutVariants.size())));
}

void BrokerMachine::replace_disk() {
  kill();
  volumes_.replace(kMachineDirectory);
  is_disk_filled_ = false;
}

void BrokerMachine::end_process(storage::CutVariant variant) {
  process_.reset();
  has_exited_ = false;
  volumes_.restart(variant);
  wake_threads(this);
}

}  // namespace braid::broker
