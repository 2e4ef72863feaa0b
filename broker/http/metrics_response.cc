#include "broker/http/metrics_response.h"

#include <utility>

#include "broker/http/directory_figures.h"
#include "broker/http/limits.h"
#include "broker/http/metrics_page.h"
#include "broker/http/metrics_summary.h"
#include "broker/mirror/status/mirror_report.h"
#include "broker/runtime/process_figures.h"
#include "broker/telemetry/telemetry.h"
#include "broker/tiering/service/tiering_status.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

template <class List>
std::size_t list_bytes(const List& list) {
  return list.size() * sizeof(typename List::value_type);
}

template <class Map>
std::size_t name_map_bytes(const Map& map) {
  constexpr std::size_t kNodeAndNameBytes = 96;
  return list_bytes(map) + map.size() * kNodeAndNameBytes;
}

/// What the snapshot shares with the broker counts too, because a slow reader keeps it after it has been replaced.
std::size_t snapshot_bytes(const MetricsSnapshot& snapshot) {
  std::size_t bytes = kMetricsPageBaseBytes + list_bytes(snapshot.topics) + list_bytes(snapshot.partitions) +
                      list_bytes(snapshot.groups) + list_bytes(snapshot.group_topics) +
                      list_bytes(snapshot.group_offsets) + name_map_bytes(snapshot.share.lags);
  for (const GroupFigures& group : snapshot.groups) bytes += group.name.size();
  for (const auto& entry : snapshot.share.lags) bytes += entry.first.first.size();
  if (snapshot.cleaner != nullptr) bytes += name_map_bytes(snapshot.cleaner->space->topics);
  for (const DirectoryFigures& each : snapshot.directories)
    if (each.cleaner != nullptr && each.cleaner != snapshot.cleaner)
      bytes += name_map_bytes(each.cleaner->space->topics);
  if (snapshot.schedule != nullptr)
    bytes += name_map_bytes(snapshot.schedule->topics) + name_map_bytes(snapshot.schedule->unmatched_tombstones);
  if (snapshot.tiering != nullptr) bytes += name_map_bytes(snapshot.tiering->topics);
  if (snapshot.mirror != nullptr) {
    bytes += name_map_bytes(snapshot.mirror->topics);
    for (const auto& entry : snapshot.mirror->topics) bytes += name_map_bytes(entry.second.partitions);
  }
  if (snapshot.telemetry != nullptr && !snapshot.telemetry->clients.empty())
    bytes += snapshot.telemetry->statistics.used_bytes;
  return bytes;
}

}  // namespace

boost::asio::awaitable<void> MetricsResponse::prepare(std::shared_ptr<MetricsSnapshot> snapshot,
                                                      GrowingFigures before) {
  snapshot_ = std::move(snapshot);
  std::size_t bytes = 0;
  const auto plan = [&] {
    merge_cleaner_statuses(*snapshot_);
    if (snapshot_->detail == MetricsDetail::kSummary) summarize(*snapshot_);
    page_ = metrics_page(*snapshot_, before, process_figures());
    bytes = snapshot_bytes(*snapshot_);
  };
  co_await workers_.finish(loop_, plan);
  held_bytes_ = bytes;
  waiting_since_ = clock_.now();
}

boost::asio::awaitable<std::optional<std::string>> MetricsResponse::next_part() {
  if (!page_) co_return std::nullopt;
  past_delay_ = reader_delay();
  waiting_since_.reset();
  std::string part;
  const auto render = [&] {
    part = page_->next_part();
    if (part.empty()) release();
  };
  co_await workers_.finish(loop_, render);
  if (part.empty()) {
    held_bytes_ = 0;
  } else {
    waiting_since_ = clock_.now();
  }
  co_return part;
}

std::chrono::nanoseconds MetricsResponse::reader_delay() const {
  return waiting_since_ ? past_delay_ + (clock_.now() - *waiting_since_) : std::chrono::nanoseconds(0);
}

void MetricsResponse::abandon() {
  protocol::check(waiting_since_.has_value(), "no worker has a page that is abandoned");
  release();
  held_bytes_ = 0;
  waiting_since_.reset();
}

void MetricsResponse::release() {
  page_.reset();
  snapshot_.reset();
}

}  // namespace braid::broker
