#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "storage/cleaner/job/store_access.h"
#include "storage/env/hole_puncher.h"

namespace braid::storage {

/// On a disk that refuses records, unsent responses get this long before they are revoked.
inline constexpr std::int64_t kUnsentResponseWaitMs = 1000;

/// What a job that punches holes needs to know about the file system and about the readers of its files.
class HoleSupport {
 public:
  /// The argument must outlive this object.
  explicit HoleSupport(StoreAccess& access) : access_(access) {}

  /// Whether the file system can punch holes, as far as is known.
  bool is_supported();
  /// Returns the error of a punch, unless it only means that the file is gone or that there are no holes.
  Result<void> handle(const boost::system::error_code& error);
  /// Whether a response or a socket still holds the file.
  bool is_held(const std::string& path);
  /// On a disk that refuses records, warns once of a file that is held. The path is empty if there is none.
  void report_held(const std::string& path);

 private:
  StoreAccess& access_;
  std::optional<bool> is_supported_;
  bool has_warned_ = false;
};

}  // namespace braid::storage
