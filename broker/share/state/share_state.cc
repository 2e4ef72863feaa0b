#include "broker/share/state/share_state.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <limits>
#include <tuple>

namespace braid::broker {
namespace {

constexpr std::int64_t kOffsetMax = std::numeric_limits<std::int64_t>::max();

auto progress_of(const StateBatch& batch) {
  return std::tuple(is_complete(batch.state), batch.state == DeliveryState::kArchiving, batch.delivery_count);
}

void append_batch(std::vector<StateBatch>& batches, const StateBatch& next) {
  StateBatch* const last = batches.empty() ? nullptr : &batches.back();
  if (last != nullptr && last->last + 1 == next.first && last->state == next.state &&
      last->delivery_count == next.delivery_count) {
    last->last = next.last;
  } else {
    batches.push_back(next);
  }
}

/// The first batch that ends at or after `offset`, or one beyond all offsets.
StateBatch batch_from(std::span<const StateBatch>& batches, std::int64_t offset) {
  while (!batches.empty() && batches.front().last < offset) batches = batches.subspan(1);
  return batches.empty() ? StateBatch{kOffsetMax, kOffsetMax} : batches.front();
}

}  // namespace

std::string ShareKey::coordinator_key() const {
  return std::string(group).append(":").append(to_text(topic)).append(":").append(std::to_string(partition));
}

bool is_share_coordinator_key(std::string_view text) {
  constexpr std::size_t kIdLength = 22;
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || colon < kIdLength + 2 || text[colon - kIdLength - 1] != ':') return false;
  std::int32_t partition = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + colon + 1, end, partition);
  return parsed.ec == std::errc() && parsed.ptr == end &&
         std::ranges::all_of(text.substr(colon - kIdLength, kIdLength),
                             [](unsigned char each) { return std::isalnum(each) != 0 || each == '-' || each == '_'; });
}

bool are_well_formed(std::span<const StateBatch> batches) {
  std::int64_t previous_last = -1;
  for (const StateBatch& batch : batches) {
    const bool has_known_state = batch.state >= DeliveryState::kAvailable && batch.state <= DeliveryState::kArchived;
    if (batch.first <= previous_last || batch.last < batch.first || batch.last == kOffsetMax || !has_known_state ||
        batch.delivery_count < 0)
      return false;
    previous_last = batch.last;
  }
  return true;
}

void ShareState::merge(const ShareState& change) {
  leader_epoch = std::max(leader_epoch, change.leader_epoch);
  if (change.start_offset >= start_offset) complete_count = change.complete_count;
  start_offset = std::max(start_offset, change.start_offset);

  std::vector<StateBatch> merged;
  std::span<const StateBatch> old_rest = batches;
  std::span<const StateBatch> new_rest = change.batches;
  for (std::int64_t at = start_offset;;) {
    const StateBatch old_batch = batch_from(old_rest, at);
    const StateBatch new_batch = batch_from(new_rest, at);
    at = std::max(at, std::min(old_batch.first, new_batch.first));
    if (at == kOffsetMax) break;
    const auto edge = [at](const StateBatch& batch) { return batch.first > at ? batch.first : batch.last + 1; };
    const bool old_wins =
        new_batch.first > at || (old_batch.first <= at && progress_of(old_batch) > progress_of(new_batch));
    const StateBatch& winner = old_wins ? old_batch : new_batch;
    const std::int64_t end = std::min(edge(old_batch), edge(new_batch));
    append_batch(merged, {at, end - 1, winner.state, winner.delivery_count});
    at = end;
  }
  batches = std::move(merged);
}

std::int64_t ShareState::lag(std::int64_t end_offset) const {
  if (start_offset < 0 || complete_count < 0 || end_offset < 0) return -1;
  return std::max<std::int64_t>(0, std::max<std::int64_t>(0, end_offset - start_offset) - complete_count);
}

}  // namespace braid::broker
