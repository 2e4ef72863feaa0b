#include "storage/commitlog/read/batch_collector.h"

#include <cstring>
#include <utility>

namespace braid::storage {

BatchCollector::BatchCollector(const PartitionIdentity& identity, Offset from, std::span<const Extent> extents,
                               std::uint32_t seed)
    : identity_(&identity), seed_(seed), next_(from) {
  if (extents.empty()) return;
  std::int64_t bytes = kEntryHeaderBytes;
  for (const Extent& extent : extents) bytes += extent.size_bytes - kEntryHeaderBytes;
  result_.memory.resize(static_cast<std::size_t>(bytes));
  result_.batches.reserve(extents.size());
}

void BatchCollector::add(const Extent& extent, ByteView entry) {
  if (failed_) return;
  if (const auto batch = validate(extent, entry, Source::kDisk)) append(*batch);
}

ReadBatches BatchCollector::take() {
  result_.memory.resize(used_bytes_);
  return std::move(result_);
}

// The entry's header temporarily covers the end of the previous batch. The first batch has none, and is moved.
//
//     memory   | previous batch       |
//     window                 | header | batch | padding |
MutableBytes BatchCollector::open_window(const Extent& extent) {
  const std::size_t overlap = std::min(used_bytes_, overlaid_.size());
  const MutableBytes window =
      MutableBytes(result_.memory).subspan(used_bytes_ - overlap, static_cast<std::size_t>(extent.size_bytes));
  std::memcpy(overlaid_.data(), window.data(), overlap);
  return window;
}

void BatchCollector::close_window(const Extent& extent, MutableBytes window, Source source) {
  const auto batch = validate(extent, window, source);
  std::memcpy(window.data(), overlaid_.data(), std::min(used_bytes_, overlaid_.size()));
  if (batch) append(*batch);
}

std::optional<ByteView> BatchCollector::validate(const Extent& extent, ByteView entry, Source source) {
  const ReadHeader read = source == Source::kUnreadable ? ReadHeader{} : read_header(entry, seed_, extent.begin);
  const EntryHeader& header = read.header;
  // A corrupt queue unit may point to an intact entry, even one of this partition.
  suspects_queue_ = read.fault != HeaderFault::kNone || header.size_bytes != extent.size_bytes ||
                    header.topic != identity_->topic || header.queue != identity_->queue || header.base > next_ ||
                    next_.value - header.base.value >= header.count;
  failed_ = suspects_queue_ || header.type != EntryType::kBatch || (used_bytes_ > 0 && header.base != next_) ||
            (source == Source::kDisk && !payload_matches(header, entry));
  if (failed_) return std::nullopt;
  next_ = Offset{header.base.value + header.count};
  return payload_of(header, entry);
}

void BatchCollector::append(ByteView batch) {
  std::byte* const destination = result_.memory.data() + used_bytes_;
  if (batch.data() != destination) std::memmove(destination, batch.data(), batch.size());
  result_.batches.emplace_back(destination, batch.size());
  used_bytes_ += batch.size();
}

}  // namespace braid::storage
