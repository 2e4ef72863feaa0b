#include "storage/cleaner/erasure/hole_support.h"

#include <boost/system/errc.hpp>
#include <utility>

#include "storage/env/mapping_registry.h"
#include "storage/errors.h"

namespace braid::storage {

bool HoleSupport::is_supported() {
  if (is_supported_) return *is_supported_;
  const auto file = access_.store().relocated_files().file_system().open("identity", {.mode = OpenMode::kWrite});
  if (file.has_error()) return false;
  is_supported_ = can_punch_holes(**file);
  return *is_supported_;
}

Result<void> HoleSupport::handle(const boost::system::error_code& error) {
  if (error == boost::system::errc::operation_not_supported) {
    is_supported_ = false;
    return protocol::ok();
  }
  // A copy-on-write file system needs space for the headers, which the next attempt then finds.
  if (is_disk_full(error)) TRY_DO(access_.store().layout().release_reserve());
  return is_missing(error) || error == make_error_code(StorageErrc::stale_read) ? protocol::ok() : error;
}

bool HoleSupport::is_held(const std::string& path) {
  const auto file = access_.store().relocated_files().file_system().open(path, {.mode = OpenMode::kWrite});
  return file.has_value() && !may_overwrite(**file, 0);  // the next attempt reports an error
}

void HoleSupport::report_held(const std::string& path) {
  if (!std::exchange(has_warned_, !path.empty()) && has_warned_)
    access_.host().report(CleanerHost::Severity::kWarning,
                          "freeing the deleted records in " + path +
                              " is late, because consumers are reading that file; the rest is freed once they have "
                              "received their responses or have disconnected");
}

}  // namespace braid::storage
