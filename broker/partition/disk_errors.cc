#include "broker/partition/disk_errors.h"

#include <atomic>
#include <chrono>
#include <utility>

#include "broker/logging/log.h"
#include "storage/env/reporting_file_system.h"

namespace braid::broker {

std::unique_ptr<storage::FileSystem> log_disk_errors(std::unique_ptr<storage::FileSystem> files,
                                                     const std::string& directory, const protocol::Clock& clock) {
  const auto quiet_until = std::make_shared<std::atomic<protocol::Instant>>();
  const auto report = [directory, &clock, quiet_until](const storage::WriteFailure& failure) {
    // A failed fsync can be fatal whatever its errno, so it is never suppressed.
    const bool is_full = storage::is_disk_full(failure.error) && failure.operation != "fsync";
    if (is_full && clock.now() < quiet_until->load()) return;
    if (is_full) quiet_until->store(clock.now() + std::chrono::minutes(1));
    const std::string message = std::string(failure.operation) + " failed: " + failure.error.message();
    log(is_full ? LogLevel::kWarning : LogLevel::kError, "storage", is_full ? "the disk is full; " + message : message,
        {{"file", directory + "/" + std::string(failure.path)}, {"errno", std::to_string(failure.error.value())}});
  };
  return storage::report_write_failures(std::move(files), report);
}

}  // namespace braid::broker
