#include "broker/http/explorer/entry_search.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/http/explorer/limits.h"
#include "broker/runtime/pacer.h"
#include "storage/commitlog/commit_log_store.h"

namespace braid::broker {
namespace {

/// Finds, for falling bounds, the last entry of the chosen partitions below each. It is only a shortcut: where the
/// queues cannot tell, because of a read error or the limit on lookups, the caller goes on reading the log.
class QueueCursors {
 public:
  explicit QueueCursors(HostedStore& hosted) : hosted_(hosted), store_(*commit_log_of(hosted)) {}

  boost::asio::awaitable<void> add_partitions(const TopicChoice& choice) {
    const auto& partitions = store_.state().partitions();
    Pacer pacer;
    for (auto next = partitions.begin(); next != partitions.end();) {
      const storage::PartitionId id = next->first;
      if (!next->second.slices.empty() && choice.includes(next->second.identity->name))
        cursors_.push_back({.partition = id});
      ++next;
      if (!pacer.due()) continue;
      co_await pacer.yield();
      next = partitions.upper_bound(id);
    }
  }

  /// Whether the log has no batch of the chosen topics at all.
  bool is_empty() const { return cursors_.empty(); }

  boost::asio::awaitable<std::optional<storage::LogPosition>> last_below(storage::LogPosition bound) {
    std::vector<FlushedUnits> flushed;
    Pacer pacer;
    for (Cursor& cursor : cursors_) {
      if (!is_usable_) co_return std::nullopt;
      if (cursor.position < bound.value) continue;
      search_memory(cursor, bound, flushed);
      if (pacer.due()) co_await pacer.yield();
    }
    if (!flushed.empty()) {
      const storage::LogBrowser browser = store_.browser();
      bool is_complete = false;
      const auto search = [&] {
        is_complete =
            std::ranges::all_of(flushed, [&](const FlushedUnits& each) { return search_files(browser, each, bound); });
      };
      const boost::system::error_code error = co_await hosted_.disk().finish(search);
      is_usable_ = !error && is_complete;
    }
    std::int64_t last = kNone;
    for (const Cursor& cursor : cursors_) last = std::max(last, cursor.position);
    if (!is_usable_ || last == kNone) co_return std::nullopt;
    co_return storage::LogPosition{last};
  }

 private:
  static constexpr std::int64_t kNone = -1;

  struct Cursor {
    storage::PartitionId partition;
    std::int64_t position = INT64_MAX;  // of its last entry below the previous bound
  };
  struct FlushedUnits {
    Cursor* cursor;
    std::shared_ptr<const storage::PartitionIdentity> identity;
    storage::Offset begin;
    storage::Offset end;
  };

  /// Adds the partition to `flushed` if the entry can only be among the units in its files.
  void search_memory(Cursor& cursor, storage::LogPosition bound, std::vector<FlushedUnits>& flushed) const {
    cursor.position = kNone;
    const storage::ShardPartition* const partition = store_.state().partition(cursor.partition);
    if (partition == nullptr) return;  // it was deleted during the search
    const storage::ConsumeQueue& queue = partition->queue;
    std::uint32_t low = 0;
    for (std::uint32_t high = queue.run_count(); low < high;) {
      const std::uint32_t middle = low + (high - low) / 2;
      if (queue.run(middle).run.position < bound)
        low = middle + 1;
      else
        high = middle;
    }
    if (low > 0)
      cursor.position = queue.run(low - 1).run.position.value;
    else if (queue.begin() < queue.written_end())
      flushed.push_back({&cursor, partition->identity, queue.begin(), queue.written_end()});
  }

  /// A binary search that tries the last unit first, which settles it for an idle partition. Runs on a worker.
  bool search_files(const storage::LogBrowser& browser, const FlushedUnits& units, storage::LogPosition bound) {
    std::int64_t low = units.begin.value;
    std::int64_t high = units.end.value;
    for (std::int64_t probe = high - 1; low < high; probe = low + (high - low) / 2) {
      if (++lookups_ > kQueueLookupsMax) return false;
      const auto unit = browser.flushed_unit(*units.identity, storage::Offset{probe});
      if (unit.has_error() || unit->position <= 0) return false;  // the unit of a gap has no position
      if (unit->position < bound.value) {
        units.cursor->position = unit->position;
        low = probe + 1;
      } else {
        high = probe;
      }
    }
    return true;
  }

  HostedStore& hosted_;
  storage::CommitLogStore& store_;
  std::vector<Cursor> cursors_;
  std::size_t lookups_ = 0;
  bool is_usable_ = true;
};

bool is_chosen_entry(const storage::ShardState& state, const TopicChoice& choice, const storage::EntryHeader& header) {
  if (choice.is_everything()) return true;
  const auto id = header.type == storage::EntryType::kBatch ? state.find(header.topic, header.queue) : std::nullopt;
  return id && choice.includes(state.partition(*id)->identity->name);
}

}  // namespace

boost::asio::awaitable<protocol::Result<storage::LogBrowser::Entries>> search_entries(HostedStore& hosted,
                                                                                      const TopicChoice& choice,
                                                                                      storage::LogPosition before,
                                                                                      std::size_t entries_max) {
  using Browser = storage::LogBrowser;
  storage::CommitLogStore& store = *commit_log_of(hosted);
  const Browser browser = store.browser();
  // A limit of one byte ends each read after the browser's first step.
  Browser::Search search{store.state().files(), store.progress().written, before, SIZE_MAX, 1};
  std::optional<QueueCursors> queues;
  Browser::Entries found;
  for (std::size_t step = 0; step < kEntrySearchStepsMax; ++step) {
    protocol::Result<Browser::Entries> older = Browser::Entries{};
    const auto read = [&] { older = browser.entries(search); };
    const boost::system::error_code error = co_await hosted.disk().finish(read);
    if (error) co_return error;
    if (older.has_error()) co_return older.error();
    const std::size_t others = std::erase_if(older->headers, [&](const storage::EntryHeader& header) {
      return !is_chosen_entry(store.state(), choice, header);
    });
    found.headers.insert(found.headers.begin(), older->headers.begin(), older->headers.end());
    found.next = older->next;
    if (found.headers.size() > entries_max) {
      found.headers.erase(found.headers.begin(), found.headers.end() - static_cast<std::ptrdiff_t>(entries_max));
      found.next = found.headers.front().position;
      break;
    }
    if (!found.next) break;
    if (!queues && older->headers.empty() && others > 0) co_await queues.emplace(hosted).add_partitions(choice);
    if (queues) {
      if (queues->is_empty()) co_return Browser::Entries{};
      const std::optional<storage::LogPosition> last = co_await queues->last_below(*found.next);
      if (last) found.next = storage::LogPosition{last->value + 1};
    }
    search.before = *found.next;
  }
  co_return found;
}

}  // namespace braid::broker
