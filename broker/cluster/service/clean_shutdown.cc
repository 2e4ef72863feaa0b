#include "broker/cluster/service/clean_shutdown.h"

#include <fmt/format.h>
#include <array>
#include <string_view>

#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::string_view kCleanShutdownFile = "clean_shutdown";
constexpr std::size_t kCleanShutdownDigits = 20;

}  // namespace

protocol::Result<void> record_clean_shutdown(storage::FileSystem& files, BrokerEpoch epoch) {
  TRY(const auto file, files.open(kCleanShutdownFile, {.mode = storage::OpenMode::kCreate}));
  TRY_DO(file->write(0, protocol::as_bytes(fmt::format("{:0{}}\n", epoch, kCleanShutdownDigits))));
  TRY_DO(file->sync());
  return files.sync_directory("");
}

BrokerEpoch load_clean_shutdown_epoch(storage::FileSystem& files) {
  std::array<std::byte, kCleanShutdownDigits> digits{};
  const auto file = files.open(kCleanShutdownFile, {});
  if (file.has_error() || (*file)->read(0, digits).has_error()) return 0;
  return parse_integer(protocol::as_text(digits)).value_or(0);
}

}  // namespace braid::broker
