// How a BlockSupply gets out of a full disk: it rolls the active file early, and gives up the space that it holds.
#include <algorithm>
#include <utility>

#include "storage/commitlog/maintenance/block_supply.h"

namespace braid::storage {
namespace {

/// Allocates the first blocks of the next file, from the reserve if necessary.
class StartNextFile final : public StoreChore {
 public:
  StartNextFile(FileSystem& files, SpaceReserve* reserve, const BlockPreparation& blocks)
      : files_(files), reserve_(reserve), blocks_(blocks) {}

 private:
  Result<void> work() override {
    Result<void> allocated = allocate_blocks(files_, blocks_);
    if (!is_disk_full(allocated) || reserve_ == nullptr) return allocated;
    TRY_DO(reserve_->release());
    return allocate_blocks(files_, blocks_);
  }

  FileSystem& files_;
  SpaceReserve* const reserve_;
  const BlockPreparation blocks_;
};

}  // namespace

void BlockSupply::roll(std::function<void()> close_file) {
  rolled_file_ = options_.geometry.file_of(tail_.end());
  close_file_ = std::move(close_file);
}

std::unique_ptr<StoreChore> BlockSupply::space_chore() {
  if (reserve_.is_released()) appended_bytes_ = 0;  // preallocation grows gradually again, together with the reserve
  if (!pool_.empty() && (rolled_file_ || reserve_.is_released())) {
    const LogPosition pooled = pool_.back();
    pool_.pop_back();
    return std::make_unique<FreeSpace>([this, pooled] { return remove_tree(files_, pooled_file_path(pooled)); });
  }
  // Offset commits can use up the blocks that are kept back, and then nothing could be deleted any more.
  if (std::exchange(allocation_failed_, false) && ahead_bytes() < options_.essential_bytes / 4 &&
      reserve_.held_bytes() > 0)
    return std::make_unique<FreeSpace>([this] { return reserve_.release(); });
  return rolled_file_ ? roll_chore(*std::exchange(rolled_file_, std::nullopt)) : nullptr;
}

std::unique_ptr<StoreChore> BlockSupply::roll_chore(LogPosition file) {
  const LogPosition next = options_.geometry.next_file(file);
  if (allocated_ > next) {
    finish_roll(file, allocated_);
    return nullptr;
  }
  const BlockPreparation first =
      next_preparation(options_.geometry, next, options_.piece_bytes, options_.store, options_.seed);
  auto chore = std::make_unique<StartNextFile>(files_, reserve_.held_bytes() > 0 ? &reserve_ : nullptr, first);
  chore->then([this, file, end = first.end](bool disk_full) {
    if (!disk_full) finish_roll(file, end);
  });
  return chore;
}

void BlockSupply::finish_roll(LogPosition file, LogPosition allocated) {
  const bool is_active = tail_.end() > file && options_.geometry.file_of(tail_.end()) == file;
  if (!is_active || progress_.failed() || !room_.skip_to_next_file(allocated)) return;
  allocated_ = allocated;
  close_file_();
}

}  // namespace braid::storage
