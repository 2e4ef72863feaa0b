#include "broker/replication/testing/log_contents.h"

#include <algorithm>
#include <utility>

namespace braid::broker {
namespace {

using Kind = BatchContent::Kind;

enum class BatchFate : std::uint8_t { kVisible, kAborted, kOpen, kMarker };

/// A transactional batch belongs to the next marker of its producer.
std::vector<BatchFate> fates_of(std::span<const SimulatedBatch> batches) {
  std::array<BatchFate, kSimulatedProducers + 1> by_producer{};
  std::ranges::fill(by_producer, BatchFate::kOpen);
  by_producer[0] = BatchFate::kVisible;
  std::vector<BatchFate> fates(batches.size(), BatchFate::kMarker);
  for (std::size_t i = batches.size(); i-- > 0;) {
    const BatchContent& content = batches[i].content;
    if (content.is_marker()) {
      by_producer[content.producer] = content.kind == Kind::kCommitMarker ? BatchFate::kVisible : BatchFate::kAborted;
    } else {
      fates[i] = by_producer[content.producer];
    }
  }
  return fates;
}

std::span<const SimulatedBatch>::iterator first_ending_above(std::span<const SimulatedBatch> batches,
                                                             storage::Offset offset) {
  return std::ranges::upper_bound(batches, offset, {}, &SimulatedBatch::end);
}

}  // namespace

CommittedView read_committed(std::span<const SimulatedBatch> batches, storage::Offset start, storage::Offset end) {
  const std::span read(first_ending_above(batches, start), first_ending_above(batches, std::max(start, end)));
  const std::vector<BatchFate> fates = fates_of(read);
  CommittedView view;
  for (std::size_t i = 0; i < read.size(); ++i) {
    const BatchContent& content = read[i].content;
    if (fates[i] == BatchFate::kOpen && !view.first_open_transaction) view.first_open_transaction = read[i].base;
    if (fates[i] == BatchFate::kVisible)
      view.latest_values[content.key] = content.kind == Kind::kValue ? std::optional(content.id) : std::nullopt;
  }
  return view;
}

CompactionOutcome compact(std::span<const SimulatedBatch> batches, storage::Offset compacted_end, CompactionPass pass) {
  const std::vector<BatchFate> fates = fates_of({batches.begin(), first_ending_above(batches, pass.end)});
  const auto stable_count = static_cast<std::size_t>(std::ranges::find(fates, BatchFate::kOpen) - fates.begin());
  std::array<std::size_t, kSimulatedKeys> latest{};
  for (std::size_t i = 0; i < stable_count; ++i)
    if (fates[i] == BatchFate::kVisible) latest[batches[i].content.key] = i;

  CompactionOutcome outcome{{}, {}, compacted_end};
  std::array<bool, kSimulatedProducers + 1> has_batches{};
  for (std::size_t i = 0; i < stable_count; ++i) {
    const BatchContent& content = batches[i].content;
    const bool expired = batches[i].end <= std::min(compacted_end, pass.purge_limit);
    bool stays = false;
    if (content.is_marker()) {
      stays = std::exchange(has_batches[content.producer], false) || !expired;
    } else {
      stays = fates[i] == BatchFate::kVisible && latest[content.key] == i && (content.kind == Kind::kValue || !expired);
      if (stays) has_batches[content.producer] = true;
    }
    if (stays) {
      outcome.kept.push_back(batches[i]);
    } else {
      outcome.removed_ids.push_back(content.id);
    }
    outcome.compacted_end = std::max(outcome.compacted_end, batches[i].end);
  }
  const auto rest = batches.subspan(stable_count);
  outcome.kept.insert(outcome.kept.end(), rest.begin(), rest.end());
  return outcome;
}

}  // namespace braid::broker
