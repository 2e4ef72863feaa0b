#include "tools/bench/client/ledger.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "protocol/base/crc32c.h"
#include "storage/env/split_mix.h"
#include "tools/bench/client/limits.h"

namespace braid::bench {

Fingerprint fingerprint_of(const protocol::RecordBatch& batch) {
  return {static_cast<std::uint32_t>(batch.record_count()), static_cast<std::uint32_t>(batch.bytes().size()),
          protocol::crc32c(batch.body())};
}

void Ledger::add(std::int32_t partition, std::int64_t base_offset, const Fingerprint& batch) {
  const std::uint64_t hash = storage::SplitMix(std::uint64_t{batch.size_bytes} << 32 | batch.body_crc).next();
  Sums& sums = sums_[static_cast<std::size_t>(partition)];
  sums.records += batch.records;
  sums.content += hash;
  sums.placement += storage::SplitMix(hash ^ static_cast<std::uint64_t>(base_offset)).next();
  records_ += batch.records;
  bytes_ += batch.size_bytes;
  if (base_offset == kUnknownOffset) {
    offsets_known_ = false;
  } else {
    cover(sums, base_offset, protocol::add_delta(base_offset, std::int64_t{batch.records}));
  }
}

void Ledger::cover(Sums& sums, std::int64_t begin, std::int64_t end) {
  if (begin > sums.end) sums.gaps.emplace(begin, sums.end);
  sums.end = std::max(sums.end, end);
  const auto gap = sums.gaps.upper_bound(begin);
  if (gap == sums.gaps.end() || gap->second > begin) return;
  if (gap->second < begin) sums.gaps.emplace(begin, gap->second);
  gap->second = end;
  if (gap->second >= gap->first) sums.gaps.erase(gap);
}

bool Ledger::covers(std::int32_t partition, std::int64_t offset) const {
  const Sums& sums = sums_[static_cast<std::size_t>(partition)];
  const auto gap = sums.gaps.upper_bound(offset);
  return offset < sums.end && (gap == sums.gaps.end() || offset < gap->second);
}

Outcome<> Ledger::verify(const Ledger& read, std::int32_t partition) const {
  const Sums& expected = sums_[static_cast<std::size_t>(partition)];
  const Sums& found = read.sums_[static_cast<std::size_t>(partition)];
  const auto failure = [partition](std::string_view why) {
    return Failure{fmt::format("verification failed in partition {}: {}", partition, why)};
  };
  if (found.records != expected.records)
    return failure(fmt::format("{} records were written and {} read", expected.records, found.records));
  if (found.content != expected.content) return failure("the bytes read differ from the bytes written");
  if (offsets_known_ && found.placement != expected.placement)
    return failure("records are not at their acknowledged offsets");
  return {};
}

std::int64_t Ledger::end_offset(std::int32_t partition) const {
  const auto index = static_cast<std::size_t>(partition);
  if (offsets_known_) return std::max(begin_[index], sums_[index].end);
  return protocol::add_delta(begin_[index], static_cast<std::int64_t>(records(partition)));
}

Outcome<> EndToEnd::report(std::int32_t partition, std::int64_t base_offset, double time) {
  const auto [entry, is_first] = unmatched_.try_emplace({partition, base_offset}, time);
  if (!is_first) {
    latencies_.add(std::abs(time - entry->second));
    unmatched_.erase(entry);
  }
  if (unmatched_.size() > kUnmatchedBatchesMax) return Failure{"the consumers cannot keep up; lower --rate"};
  return {};
}

}  // namespace braid::bench
