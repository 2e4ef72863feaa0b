#include "broker/partition/producers/aborted_index.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace braid::broker {
namespace {

using storage::AbortedTransaction;
using storage::Offset;

/// About a hundred entries, which a lookup decodes in a microsecond or two.
constexpr std::size_t kAbortedBlockBytes = 512;
constexpr std::size_t kAbortedEntryBytesMax = 3 * 10;

AbortedTransaction read_aborted(protocol::Reader& in, Offset previous_marker) {
  const std::uint64_t producer_id = in.unsigned_varlong();
  const std::uint64_t marker = static_cast<std::uint64_t>(previous_marker.value) + in.unsigned_varlong();
  const std::uint64_t first = marker - in.unsigned_varlong();
  return {static_cast<std::int64_t>(producer_id), Offset{static_cast<std::int64_t>(first)},
          Offset{static_cast<std::int64_t>(marker)}};
}

}  // namespace

void AbortedIndex::add(const AbortedTransaction& aborted) {
  if (blocks_.empty() || blocks_.back().entries.size() + kAbortedEntryBytesMax > kAbortedBlockBytes) {
    if (!blocks_.empty()) blocks_.back().entries.shrink_to_fit();
    const Offset previous = std::max(last_marker(), Offset{0});
    blocks_.push_back({previous, previous, aborted.first});
  }
  Block& last = blocks_.back();
  std::array<std::byte, kAbortedEntryBytesMax> entry{};
  protocol::Writer out(entry);
  out.unsigned_varlong(static_cast<std::uint64_t>(aborted.producer_id));
  out.unsigned_varlong(static_cast<std::uint64_t>(aborted.marker.value - last.last_marker.value));
  out.unsigned_varlong(static_cast<std::uint64_t>(aborted.marker.value - aborted.first.value));
  last.entries.insert(last.entries.end(), entry.data(), entry.data() + out.position());
  last.last_marker = aborted.marker;
  for (auto block = blocks_.rbegin(); block != blocks_.rend() && block->first_min >= aborted.first; ++block)
    block->first_min = aborted.first;
  ++size_;
}

std::vector<AbortedTransaction> AbortedIndex::find(Offset begin, Offset end) const {
  std::vector<AbortedTransaction> found;
  auto block = std::ranges::lower_bound(blocks_, begin, {}, &Block::last_marker);
  for (; block != blocks_.end() && block->first_min < end; ++block) {
    protocol::Reader in(block->entries);
    for (Offset previous = block->previous_marker; in.remaining() > 0;) {
      const AbortedTransaction aborted = read_aborted(in, previous);
      if (aborted.marker >= begin && aborted.first < end) found.push_back(aborted);
      previous = aborted.marker;
    }
  }
  std::ranges::sort(found, {}, &AbortedTransaction::first);
  return found;
}

void AbortedIndex::remove_below(Offset offset) {
  auto block = blocks_.begin();
  for (; block != blocks_.end(); ++block) {
    protocol::Reader in(block->entries);
    std::size_t kept_bytes = in.remaining();
    while (kept_bytes > 0) {
      const Offset marker = read_aborted(in, block->previous_marker).marker;
      if (marker >= offset) break;
      block->previous_marker = marker;
      kept_bytes = in.remaining();
      --size_;
    }
    block->entries.erase(block->entries.begin(), block->entries.end() - static_cast<std::ptrdiff_t>(kept_bytes));
    if (kept_bytes > 0) break;
  }
  blocks_.erase(blocks_.begin(), block);
  if (blocks_.size() <= blocks_.capacity() / 4) blocks_.shrink_to_fit();
}

std::size_t AbortedIndex::encoded_bytes() const {
  std::size_t bytes = 4 + 8;
  for (const Block& block : blocks_) bytes += block.entries.size();
  return bytes;
}

void AbortedIndex::encode(protocol::Writer& out) const {
  out.u32(static_cast<std::uint32_t>(size_));
  out.i64(blocks_.empty() ? 0 : blocks_.front().previous_marker.value);
  for (const Block& block : blocks_) out.bytes(block.entries);
}

AbortedIndex AbortedIndex::decode(protocol::Reader& in) {
  AbortedIndex index;
  const std::uint32_t count = in.u32();
  Offset previous{in.i64()};
  for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
    const AbortedTransaction aborted = read_aborted(in, previous);
    if (aborted.marker <= previous || aborted.first.value < 0 || aborted.first >= aborted.marker) in.fail();
    if (in.ok()) index.add(aborted);
    previous = aborted.marker;
  }
  return index;
}

}  // namespace braid::broker
