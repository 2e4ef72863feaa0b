#include "storage/env/deleted_files.h"

#include "storage/env/mapping_limits.h"

namespace braid::storage {

std::set<FileId> select_abandoned(const std::map<FileId, DeletedFile>& files, const DeletedFileLimits& limits) {
  std::set<FileId> abandoned;
  std::multimap<std::uint64_t, FileId> by_size;
  for (const auto& [id, file] : files) {
    if (file.age >= limits.time) {
      abandoned.insert(id);
    } else if (file.age >= kDeletedFileGrace) {
      by_size.emplace(file.bytes, id);
    }
  }
  std::uint64_t total = 0;
  for (const auto& [bytes, id] : by_size) {
    total += bytes;
    if (total > limits.bytes) abandoned.insert(id);
  }
  return abandoned;
}

}  // namespace braid::storage
