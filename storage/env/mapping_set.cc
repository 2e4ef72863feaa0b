#include "storage/env/mapping_set.h"

#include <algorithm>
#include <functional>
#include <iterator>

#include "storage/env/mapped_file.h"

namespace braid::storage {
namespace {

const std::byte* first_byte_of(const std::shared_ptr<MappedFile>& file) { return file->bytes().data(); }

}  // namespace

void MappingSet::add(const std::shared_ptr<MappedFile>& file, protocol::Instant resident_at) {
  resident_at_ = std::min(resident_at_, resident_at);
  const auto place = std::ranges::lower_bound(files_, first_byte_of(file), {}, first_byte_of);
  if (place == files_.end() || *place != file) files_.insert(place, file);
}

void MappingSet::add(const MappingSet& other) {
  for (const std::shared_ptr<MappedFile>& file : other.files_) add(file, other.resident_at_);
}

MappedFile* MappingSet::find(protocol::ByteView bytes) const {
  const auto next = std::ranges::upper_bound(files_, bytes.data(), {}, first_byte_of);
  if (next == files_.begin()) return nullptr;
  MappedFile* const file = std::prev(next)->get();
  return std::less<>()(bytes.data(), file->bytes().data() + file->bytes().size()) ? file : nullptr;
}

}  // namespace braid::storage
