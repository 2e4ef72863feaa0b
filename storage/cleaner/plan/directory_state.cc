#include "storage/cleaner/plan/directory_state.h"

namespace braid::storage {

std::vector<FileUse> measure_files(const Survey& survey, std::span<const SharedFile> files) {
  std::vector<FileUse> uses;
  uses.reserve(files.size());
  for (const FileSums& sums : sum_by_file(survey, files)) uses.push_back({sums, files[uses.size()]});
  return uses;
}

}  // namespace braid::storage
