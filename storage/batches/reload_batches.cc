#include "storage/batches/reload_batches.h"

#include "protocol/records/record_batch.h"
#include "storage/env/mapped_file.h"

namespace braid::storage {
namespace {

bool holds_intact_batches(ByteView piece) {
  while (piece.size() >= protocol::kBatchHeaderBytes) {
    const std::size_t size =
        protocol::kBatchPrefixBytes + static_cast<std::uint32_t>(protocol::RecordBatch(piece).batch_length());
    if (size < protocol::kBatchHeaderBytes || size > piece.size() ||
        !protocol::RecordBatch(piece.first(size)).crc_matches())
      return false;
    piece = piece.subspan(size);
  }
  return piece.empty();
}

}  // namespace

bool reload_batches(const MappingSet& files, std::span<const ByteView> pieces) {
  for (const ByteView& piece : pieces)
    if (const MappedFile* const file = files.find(piece)) file->prefetch({&piece, 1});
  for (const ByteView piece : pieces) {
    MappedFile* const file = files.find(piece);
    bool is_intact = false;
    if (file == nullptr || (access_mapped([&] { is_intact = holds_intact_batches(piece); }) && is_intact)) continue;
    file->verified().clear();
    return false;
  }
  return true;
}

}  // namespace braid::storage
