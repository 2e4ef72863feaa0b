#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "storage/types.h"

namespace braid::storage {

/// The new boundary of each partition that moves, by its index in the survey.
using Boundaries = std::map<std::size_t, Offset>;

/// The free space of a data directory, as measured.
struct DiskPressure {
  bool eager = false;  // more than kEagerDiskPercent is used
  std::int64_t available_bytes = INT64_MAX / 2;
  std::int64_t total_bytes = INT64_MAX / 2;
  std::int64_t reserve_bytes = 0;  // can be made available in addition
  std::uint64_t total_inodes = 0;
  std::uint64_t available_inodes = 0;
  bool lacks_inodes = false;        // see is_short_of_inodes()
  bool has_inexact_blocks = false;  // see DiskSpace
};

}  // namespace braid::storage
