#pragma once

#include <boost/system/error_code.hpp>
#include <functional>
#include <memory>
#include <string_view>

#include "storage/env/file_system.h"

namespace braid::storage {

/// A call that failed to change the disk. The views are valid during the report.
struct WriteFailure {
  std::string_view operation;
  std::string_view path;
  boost::system::error_code error;
};
using WriteFailureReporter = std::function<void(const WriteFailure&)>;

/// Wraps `files` so that failed modifications are reported with their path, which an error code cannot carry. Errors
/// that callers provoke on purpose, such as EEXIST from mkdir, are not reported. `report` runs on the calling thread.
std::unique_ptr<FileSystem> report_write_failures(std::unique_ptr<FileSystem> files, WriteFailureReporter report);

}  // namespace braid::storage
