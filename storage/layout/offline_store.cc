#include "storage/layout/offline_store.h"

#include <memory>
#include <utility>

#include "storage/threads/background_work.h"

namespace braid::storage {

Result<Step> OfflineStore::work() {
  for (Step result = Step::kIdle;; result = Step::kWorked) {
    TRY(const Step written, store_.background().write_out({}));
    if (store_.progress().waits_for_space) return make_error_code(StorageErrc::disk_full);
    if (std::unique_ptr<Chore> task = store_.background().next_chore({})) {
      task->run();
      TRY_DO(store_.background().finish(std::move(task)));
    } else if (written == Step::kIdle) {
      return result;
    }
  }
}

Result<ReadBatches> OfflineStore::read(PartitionId partition, Offset from, std::size_t bytes_max) {
  auto batches = retry([&] -> Result<ReadBatches> {
    TRY(const ReadPlan plan, store_.plan_read(partition, {from, store_.view(partition).end, bytes_max}));
    return store_.read(plan);
  });
  if (batches.has_value() && batches->batches.empty()) return make_error_code(StorageErrc::corrupt);
  return batches;
}

}  // namespace braid::storage
