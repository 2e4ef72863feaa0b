#pragma once

#include "storage/types.h"

namespace braid::storage {

/// A CommitLog file that has been freed, but some of whose bytes are still on the disk.
struct SpareFile {
  LogPosition position = {};  // that it had in the log
  bool is_in_log = false;     // it has been reused, and the log has not passed its end yet
};

}  // namespace braid::storage
