#pragma once

#include <cstdint>
#include <optional>

#include "storage/statistics/counted_histogram.h"
#include "storage/types.h"

namespace braid::storage {

/// What a log takes on the disk, and what reads have taken from there; for those who watch it.
struct LogFootprint {
  std::int64_t bytes = 0;                                   // of the files that are kept, up to the log's end
  LogPosition checkpoint = {};                              // after a kill, a start reads the log from here on
  std::uint64_t read_bytes = 0;                             // from the log's files, since the start
  std::uint64_t asked_bytes = 0;                            // of the entries that these reads were for
  std::optional<DurationHistogram::Counts> fsyncs_us = {};  // each fsync, in a layout where a group needs several
  std::int64_t file_bytes = 0;  // at which a shared file is closed; less than its range of positions on a small volume
};

}  // namespace braid::storage
