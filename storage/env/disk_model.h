#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace braid::storage {

/// The limits of a simulated disk. They are round figures for a class of device, not measurements of a product.
struct DiskModel {
  std::string_view name;
  int fsync_latency_ms;
  int operations_per_second;
  std::uint64_t operation_bytes_max;  // a larger transfer counts as several operations
  int mib_per_second;
  int journal_latency_ms;  // added to the fsync of a file that has grown

  std::string description() const {
    return std::string(name) + ": " + std::to_string(fsync_latency_ms) + " ms per fsync, " +
           std::to_string(operations_per_second) + " IOPS of up to " + std::to_string(operation_bytes_max >> 10) +
           " KiB, " + std::to_string(mib_per_second) + " MiB/s";
  }
};

/// `./dev bench simulation` checks "cloud" against ext4 on a block device with such limits.
inline constexpr std::array<DiskModel, 2> kDiskModels = {
    {{"hdd", 8, 150, 1 << 20, 150, 0}, {"cloud", 1, 3000, 256 << 10, 125, 2}}};

/// Null if there is no such model.
constexpr const DiskModel* find_disk_model(std::string_view name) {
  for (const DiskModel& model : kDiskModels)
    if (model.name == name) return &model;
  return nullptr;
}

}  // namespace braid::storage
