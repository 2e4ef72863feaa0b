#pragma once

#include <cstddef>

#include "storage/errors.h"
#include "storage/log_store.h"
#include "storage/threads/background_work.h"

namespace braid::storage {

/// Drives a store from a single thread, in place of StoreThreads.
class OfflineStore {
 public:
  /// The store must outlive this object.
  explicit OfflineStore(LogStore& store) : store_(store) {}

  LogStore* operator->() const { return &store_; }

  /// Writes what was appended and runs maintenance until there is none left. kIdle if there was nothing to do.
  Result<Step> work();
  /// Repeats the operation while it fails with not_yet and the store makes progress.
  template <class Call>
  auto retry(Call operation) -> decltype(operation()) {
    while (true) {
      auto result = operation();
      if (result.has_value() || result.error() != make_error_code(StorageErrc::not_yet)) return result;
      store_.request_sync();
      TRY(const Step step, work());
      if (step == Step::kIdle) return operation();
    }
  }

  /// At least one batch, starting with the one that holds `from`, which is below the log end.
  Result<ReadBatches> read(PartitionId partition, Offset from, std::size_t bytes_max);

 private:
  LogStore& store_;
};

}  // namespace braid::storage
