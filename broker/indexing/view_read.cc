#include "broker/indexing/view_read.h"

#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <functional>
#include <utility>

#include "broker/indexing/limits.h"
#include "broker/indexing/scan_index.h"
#include "broker/indexing/view_batches.h"
#include "broker/partition/read/partition_scan.h"

namespace braid::broker {
namespace {

struct ViewQuery {
  storage::IndexedId id;
  storage::TagFilter filter;
  bool uses_queues = true;
  bool read_committed = false;
  protocol::Instant deadline;
};

boost::asio::awaitable<VisibleReader::Outcome> read_view(Indexer& indexer, ViewQuery query,
                                                         storage::ReadRequest request, storage::ReadBudget budget) {
  VisibleReader::Outcome outcome;
  const bool is_late = !budget.first_batch_exempt && indexer.lane().clock().now() >= query.deadline;
  if (is_late || budget.exhausted()) co_return outcome;

  ViewBatches batches(query.filter, request, budget);
  ScanIndex candidates(indexer, {nullptr, &query.filter, query.uses_queues});
  PartitionScan scan(indexer.registry(), candidates,
                     {query.id.topic, query.id.queue.value, {request.from, request.end}, query.deadline},
                     [&](const protocol::RecordBatch& batch) { return batches.add(batch); });
  const auto scanned = co_await scan.run();
  if (!scan.stopped()) batches.skip_to(scan.next(), query.read_committed);
  outcome.batches = batches.take();
  outcome.remote = scan.take_remote_aborts();
  outcome.has_more = scan.next() < request.end || outcome.batches.bytes() == 0;
  if (outcome.batches.bytes() == 0) outcome.error = scanned.error();  // otherwise the next Fetch meets the error
  co_return outcome;
}

}  // namespace

VisibleReader::FilteredRead view_read(Indexer& indexer, const ViewSettings& view, const Partition& source,
                                      Isolation isolation) {
  ViewQuery prepared{{source.topic().id, storage::QueueId{source.place().index}},
                     {source.settings().tag_header, view.tags},
                     view.uses_queues,
                     isolation == Isolation::kReadCommitted,
                     indexer.lane().clock().now() + kScanTimeMax};
  return [&indexer, query = std::move(prepared)](const storage::ReadRequest& request, storage::ReadBudget budget,
                                                 std::function<void(VisibleReader::Outcome)> done) {
    boost::asio::co_spawn(indexer.lane().loop(), read_view(indexer, query, request, budget),
                          [finish = std::move(done)](const std::exception_ptr& thrown, VisibleReader::Outcome outcome) {
                            if (thrown) std::rethrow_exception(thrown);
                            finish(std::move(outcome));
                          });
  };
}

}  // namespace braid::broker
