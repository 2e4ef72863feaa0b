#include "broker/directories/disks/disk_simulation.h"

#include <utility>

#include "broker/logging/log.h"
#include "storage/env/simulated_disk.h"

namespace braid::broker {
namespace {

const storage::DiskModel* selected_disk_model = nullptr;

}  // namespace

void select_simulated_disk(std::string_view model) { selected_disk_model = storage::find_disk_model(model); }

std::unique_ptr<storage::FileSystem> apply_disk_simulation(std::unique_ptr<storage::FileSystem> files,
                                                           const std::string& path, const protocol::Clock& clock) {
  if (selected_disk_model == nullptr) return files;
  log(LogLevel::kWarning, "storage",
      "SIMULATED DISK (--simulate-disk): fsyncs and reads are slowed on purpose; never use this in production",
      {{"model", selected_disk_model->description()}, {"directory", path}});
  return storage::simulate_disk(std::move(files), *selected_disk_model, clock, storage::block_this_thread);
}

}  // namespace braid::broker
