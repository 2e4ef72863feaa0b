#pragma once

#include "storage/log_store.h"
#include "storage/threads/store_threads.h"

namespace braid::broker {

/// The write statistics of one store since it was opened.
struct LogFigures {
  storage::LogPosition appended;
  storage::Progress progress;
  storage::StoreThreads::GroupCounts groups;
  storage::DurationHistogram::Counts appends_us;
};

}  // namespace braid::broker
