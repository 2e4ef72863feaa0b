#pragma once

#include <array>
#include <boost/system/error_code.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/schedule/schedule_call.h"
#include "protocol/base/clock.h"
#include "protocol/records/record_scanner.h"
#include "storage/offsets/aborted_transaction.h"

/// What goes into a Scheduler's step, and what comes out.
namespace braid::broker {

/// The world at one moment.
struct ScheduleFacts {
  protocol::WallTime now = {};
  protocol::Instant steady = {};

  std::int64_t log_start = 0;
  std::int64_t stable_end = 0;
  std::int64_t high_watermark = 0;
  std::int64_t log_end = 0;
  std::int64_t first_unseen = 0;    // an earlier scheduler may have seen the records below it
  bool is_stable_end_known = true;  // false while it may be below the previous leader's
  std::int32_t leader_epoch = 0;
  std::vector<storage::EpochStart> epochs = {};

  bool target_is_writable = true;
  std::size_t target_batch_bytes_max = 0;   // for a batch of several records, without compression
  std::size_t target_stored_bytes_max = 0;  // the target refuses a larger batch

  // This partition's share of the broker's memory.
  std::size_t memory_timers_max = 0;
  std::size_t unstable_entries_max = 0;
  std::size_t round_bytes_max = 0;
  std::size_t prefetch_bytes_max = 0;
};

/// Asks for the next step after this time, or as soon as the log or the wall clock changes.
struct SchedulePause {
  std::optional<std::chrono::nanoseconds> duration = {};
};

/// Asks for the batches of these ascending ranges. The read may stop early, but must not leave a batch out.
struct ScheduleRead {
  struct Range {
    std::int64_t begin = 0;
    std::int64_t end = 0;
  };

  std::vector<Range> ranges = {};
  bool lists_aborted = false;
};

/// The result of a ScheduleRead. The batches are borrowed for the step.
struct ScheduleBatches {
  boost::system::error_code error = {};  // set if not even the first batch could be read
  std::vector<protocol::ByteView> batches = {};
  std::vector<storage::AbortedTransaction> aborted = {};
};

using ScheduleAction = std::variant<SchedulePause, ScheduleRead, ScheduleCall>;
/// The result of the previous action.
using ScheduleOutcome = std::variant<std::monostate, ScheduleBatches, ScheduleCall>;

/// Buffers that the schedulers of one thread share.
struct ScheduleTools {
  protocol::RecordScanner scanner;
  protocol::RecordBatchBuilder builder;
  protocol::Compressor compressor;
};

/// How a record stopped waiting.
enum class ScheduleFate : std::uint8_t { kDelivered, kCancelled, kRefused, kDeleted, kUnreadable, kLost };
inline constexpr std::array<std::string_view, 6> kScheduleFateNames = {"delivered", "cancelled",  "refused",
                                                                       "deleted",   "unreadable", "lost"};

/// What a scheduler has for the metrics and the log.
struct ScheduleEvents {
  std::array<std::uint64_t, kScheduleFateNames.size()> records = {};  // by ScheduleFate
  std::vector<std::int64_t> lateness_ms = {};                         // of each delivered record
  std::vector<std::string> warnings = {};
  std::uint64_t unmatched_tombstones = 0;  // they have cancelled nothing

  void count(ScheduleFate fate, std::uint64_t added) { records[static_cast<std::size_t>(fate)] += added; }
  void drop(ScheduleFate fate, std::int64_t dropped, std::string warning) {
    count(fate, static_cast<std::uint64_t>(dropped));
    warnings.push_back(std::move(warning));
  }
};

}  // namespace braid::broker
