#include "storage/files/store_lock.h"

#include <boost/system/errc.hpp>

#include "storage/errors.h"

namespace braid::storage {

Result<std::unique_ptr<FileLock>> lock_store(FileSystem& files) {
  auto lock = files.lock("lock");
  if (lock.has_error() && lock.error() == boost::system::errc::resource_unavailable_try_again)
    return make_error_code(StorageErrc::in_use);
  return lock;
}

}  // namespace braid::storage
