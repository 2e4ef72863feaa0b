// The newest-first search. Logs can only be read forwards, so each partition is scanned in growing steps from its end.
// The merge keeps only the offsets and timestamps of matches, and the selected records are read again at the end.
#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/indexing/limits.h"
#include "broker/indexing/record_finder.h"
#include "broker/indexing/record_search.h"
#include "broker/partition/read/partition_scan.h"
#include "broker/partition/read/visibility.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::Result;
using storage::Offset;
using storage::StorageErrc;
using storage::Visit;

/// Steps grow until one reads this many bytes, because a step that the deadline interrupts is lost.
constexpr std::size_t kBackwardStepBytes = 512 << 10;
constexpr std::int64_t kBackwardStepGrowth = 4;
constexpr std::int64_t kBackwardStepOffsetsMax = std::int64_t{1} << 40;
/// Reads of a selected record, which fail while its segment is being replaced.
constexpr int kSelectedReadsMax = 3;
/// Partitions whose newest remote records are requested before their turn.
constexpr std::size_t kPrefetchedPartitionsMax = 32;

struct TimedMatch {
  std::int64_t offset = 0;
  std::int64_t timestamp = 0;
};

/// The progress of the search in one partition.
struct BackwardCursor {
  std::int32_t index = 0;
  std::int64_t begin = 0;  // [begin, end) has not been scanned
  std::int64_t end = 0;
  std::int64_t step = 1;
  std::int64_t scanned_timestamp = INT64_MAX;  // of the oldest batch seen
  std::deque<TimedMatch> matches = {};         // not selected yet, oldest first

  bool is_done() const { return matches.empty() && end <= begin; }
  std::int64_t unselected_end() const { return matches.empty() ? end : matches.back().offset + 1; }
  /// The highest rank goes next. At the same timestamp, a match comes before more scanning.
  std::tuple<bool, std::int64_t, bool> rank() const {
    return {!is_done(), matches.empty() ? scanned_timestamp : matches.back().timestamp, !matches.empty()};
  }
};

class NewestRun {
 public:
  NewestRun(Indexer& indexer, const RecordSearch& search, const TopicImage& topic, const TopicImage& stored,
            const NewestRange& range)
      : finder_(indexer, search, topic, stored), registry_(indexer.registry()), limit_(range.limit) {
    const std::int32_t last = std::min(search.partition_last, stored.partition_count - 1);
    for (std::int32_t index = search.from.partition; index <= last; ++index) {
      const auto own = [place = cursors_.size()](const PartitionOffsets& offsets) -> std::int64_t {
        return place < offsets.size() ? offsets[place] : 0;
      };
      const Partition* const partition = finder_.partition(index);
      const std::int64_t begin = own(range.begins);
      const std::int64_t watermark =
          partition == nullptr ? begin : visible_end(*partition, Isolation::kReadUncommitted).value;
      result_.high_watermarks.push_back(watermark);
      cursors_.push_back({index, begin, range.ends ? std::min(own(*range.ends), watermark) : watermark});
    }
  }

  boost::asio::awaitable<Result<NewestPage>> run() {
    if (!finder_.can_match() || std::ranges::all_of(cursors_, &BackwardCursor::is_done)) co_return result_;
    co_await finder_.look_up_key();
    const Result<void> merged = co_await merge();
    if (merged.has_error()) co_return merged.error();
    const Result<void> loaded = co_await load_selected();
    if (loaded.has_error()) co_return loaded.error();
    result_.found = std::move(finder_.page());
    std::ranges::sort(result_.found.records, {},
                      [&](const FoundRecord& record) { return selected_.at({record.partition, record.offset}); });
    if (std::ranges::all_of(cursors_, &BackwardCursor::is_done)) co_return result_;
    PartitionOffsets& ends = result_.older.emplace();
    for (const BackwardCursor& cursor : cursors_) ends.push_back(cursor.unselected_end());
    co_return result_;
  }

 private:
  using Place = std::pair<std::int32_t, std::int64_t>;  // partition and offset

  /// The first step in each partition ignores the deadline, so that every page makes progress.
  boost::asio::awaitable<Result<void>> merge() {
    for (std::span<BackwardCursor> rest = cursors_; !rest.empty(); rest = rest.subspan(1)) {
      prefetch(rest.first(std::min(rest.size(), kPrefetchedPartitionsMax)));
      const Result<Visit> stepped = co_await step_back(rest.front(), finder_.now());
      if (stepped.has_error()) co_return stepped.error();
    }
    const protocol::Instant deadline = finder_.now() + kScanTimeMax;
    while (selected_.size() < limit_) {
      BackwardCursor& cursor = *std::ranges::max_element(cursors_, {}, &BackwardCursor::rank);
      if (!cursor.matches.empty()) {
        selected_.emplace(Place{cursor.index, cursor.matches.back().offset}, selected_.size());
        cursor.matches.pop_back();
        continue;
      }
      if (cursor.is_done() || finder_.now() >= deadline) break;
      const Result<Visit> stepped = co_await step_back(cursor, deadline);
      if (stepped.has_error()) co_return stepped.error();
      if (*stepped == Visit::kStop) break;
    }
    co_return protocol::ok();
  }

  void prefetch(std::span<const BackwardCursor> cursors) {
    for (const BackwardCursor& cursor : cursors) {
      const Partition* const partition = cursor.is_done() ? nullptr : finder_.partition(cursor.index);
      if (partition != nullptr) prefetch_for_scan(registry_, *partition, {Offset{cursor.end - 1}, Offset{cursor.end}});
    }
  }

  /// Scans the offsets just below the cursor. Returns kStop, and leaves the cursor, if the scan was interrupted.
  boost::asio::awaitable<Result<Visit>> step_back(BackwardCursor& cursor, protocol::Instant deadline) {
    const Partition* const partition = finder_.partition(cursor.index);
    cursor.begin = partition == nullptr ? cursor.end : std::max(cursor.begin, partition->log_start().value);
    if (cursor.end <= cursor.begin) co_return Visit::kContinue;

    BackwardCursor after = cursor;
    after.end = std::max(cursor.begin, cursor.end - cursor.step);
    const storage::OffsetSpan span{Offset{after.end}, Offset{cursor.end}};
    const auto take = [&](const protocol::Record& record) {
      if (after.end <= record.offset && record.offset < cursor.end)
        after.matches.push_back({record.offset, record.timestamp});
      if (after.matches.size() > limit_) after.matches.pop_front();
      return true;
    };
    bool is_first = true;
    const auto visit = [&](const protocol::RecordBatch& batch) -> Result<Visit> {
      if (std::exchange(is_first, false)) {
        after.end = std::clamp(batch.base_offset(), cursor.begin, after.end);
        after.scanned_timestamp = batch.max_timestamp();
      }
      TRY_DO(finder_.for_each_match(batch, take));
      return Visit::kContinue;
    };
    const std::size_t earlier_bytes = finder_.page().read_bytes;
    auto scanning = finder_.scan(cursor.index, span, deadline, visit);
    const Result<Offset> reached = co_await std::move(scanning);
    if (reached.has_error()) co_return reached.error();
    if (*reached < span.end) co_return Visit::kStop;

    after.step = std::min(cursor.end - after.end, kBackwardStepOffsetsMax);
    if (finder_.page().read_bytes - earlier_bytes < kBackwardStepBytes) after.step *= kBackwardStepGrowth;
    if (after.matches.size() == limit_) after.end = after.matches.front().offset;  // older ones may have been dropped
    cursor = std::move(after);
    co_return Visit::kContinue;
  }

  /// Reads each batch with selected records once. Records that were removed in the meantime are left out.
  boost::asio::awaitable<Result<void>> load_selected() {
    Place loaded_end{-1, 0};
    for (const auto& entry : selected_) {
      const Place place = entry.first;
      const auto visit = [&](const protocol::RecordBatch& batch) -> Result<Visit> {
        const auto take = [&](const protocol::Record& record) {
          const Place found{place.first, record.offset};
          if (found >= place && selected_.contains(found)) finder_.add(place.first, batch, record);
          return true;
        };
        TRY_DO(finder_.for_each_match(batch, take));
        return Visit::kContinue;
      };
      const storage::OffsetSpan span{Offset{place.second}, Offset{place.second + 1}};
      for (int reads = 0; loaded_end <= place; ++reads) {
        const Partition* const partition = finder_.partition(place.first);
        if (partition == nullptr || span.begin < partition->log_start()) break;
        if (reads == kSelectedReadsMax) co_return make_error_code(StorageErrc::stale_read);
        auto scanning = finder_.scan(place.first, span, finder_.now(), visit);
        const Result<Offset> reached = co_await std::move(scanning);
        if (reached.has_error()) co_return reached.error();
        loaded_end = {place.first, reached->value};
      }
    }
    co_return protocol::ok();
  }

  RecordFinder finder_;
  const PartitionRegistry& registry_;
  const std::size_t limit_;
  std::vector<BackwardCursor> cursors_;
  std::map<Place, std::size_t> selected_;  // with the position in the results
  NewestPage result_;
};

}  // namespace

boost::asio::awaitable<Result<NewestPage>> search_newest_records(Indexer& indexer, RecordSearch search,
                                                                 NewestRange range) {
  const auto image = indexer.metadata().image();
  const TopicImage* const topic = image->find(search.topic);
  if (topic == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
  NewestRun newest_run(indexer, search, *topic, image->stored_topic(*topic), range);
  const Result<NewestPage> page = co_await newest_run.run();
  co_return page;
}

}  // namespace braid::broker
