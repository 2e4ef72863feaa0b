#include "storage/relocation/layout_space.h"

#include "storage/layout/open_store.h"

namespace braid::storage {

std::unique_ptr<LayoutSpace> space_of(const OpenedStore& opened, FileSystem& files) {
  return opened.commit_log ? space_of(*opened.commit_log) : space_of(*opened.partition, files);
}

}  // namespace braid::storage
