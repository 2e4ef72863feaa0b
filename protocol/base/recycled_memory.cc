#include "protocol/base/recycled_memory.h"

#include <array>
#include <atomic>
#include <bit>
#include <new>
#include <utility>

#include "protocol/base/block_source.h"
#include "protocol/base/limits.h"

namespace braid::protocol {
namespace {

constexpr std::size_t kSmallestBytes = 64;
constexpr std::size_t kSizesInAnOctave = 8;  // a block is larger than asked for by an eighth at most

/// Where the sizes between two powers of two begin.
constexpr std::size_t octave_bytes(std::size_t octave) { return kSmallestBytes << octave; }

constexpr std::size_t class_of(std::size_t bytes) {
  if (bytes <= kSmallestBytes) return 0;
  const auto octave = static_cast<std::size_t>(std::bit_width((bytes - 1) / kSmallestBytes)) - 1;
  const std::size_t step = octave_bytes(octave) / kSizesInAnOctave;
  return 1 + kSizesInAnOctave * octave + (bytes - 1 - octave_bytes(octave)) / step;
}
constexpr std::size_t bytes_of(std::size_t block_class) {
  if (block_class == 0) return kSmallestBytes;
  const std::size_t octave = (block_class - 1) / kSizesInAnOctave;
  const std::size_t steps = 1 + (block_class - 1) % kSizesInAnOctave;
  return octave_bytes(octave) + steps * (octave_bytes(octave) / kSizesInAnOctave);
}
constexpr std::size_t kClasses = class_of(kRecycledBlockBytesMax) + 1;

constinit BlockSource block_source{[](std::size_t bytes) { return ::operator new(bytes); },
                                   [](void* block, std::size_t /*bytes*/) noexcept { ::operator delete(block); }};

struct Block {
  Block* next = nullptr;
};

/// Small blocks pass between threads in chains of this length.
constexpr std::size_t kChainBlocks = 32;
constexpr std::size_t kChainedClasses = class_of(kArenaFirstChunkBytes) + 1;

/// Returns small blocks from the threads that free them to the threads that allocate them, as from the lane to the
/// loops. It holds at most four chains of each size, so that one atomic pointer can stand for each.
class Depot {
 public:
  /// A list of kChainBlocks blocks, or null.
  Block* take(std::size_t block_class) {
    for (std::atomic<Block*>& slot : slots_[block_class]) {
      if (slot.load() == nullptr) continue;
      if (Block* const chain = slot.exchange(nullptr)) return chain;
    }
    return nullptr;
  }
  /// Takes the first kChainBlocks blocks off the list, unless there is no free slot.
  bool give(Block*& list, std::size_t block_class) noexcept {
    for (std::atomic<Block*>& slot : slots_[block_class]) {
      if (slot.load() != nullptr) continue;
      Block* last = list;
      for (std::size_t i = 1; i < kChainBlocks; ++i) last = last->next;
      Block* const rest = std::exchange(last->next, nullptr);
      if (Block* empty = nullptr; slot.compare_exchange_strong(empty, list)) {
        list = rest;
        return true;
      }
      last->next = rest;
    }
    return false;
  }

 private:
  std::array<std::array<std::atomic<Block*>, 4>, kChainedClasses> slots_{};
};

constinit Depot depot;

/// One thread's free blocks, as lists through the blocks themselves.
class FreeBlocks {
 public:
  FreeBlocks() = default;
  FreeBlocks(const FreeBlocks&) = delete;
  FreeBlocks& operator=(const FreeBlocks&) = delete;
  ~FreeBlocks() {
    for (Block* block : first_) {
      while (block != nullptr) ::operator delete(std::exchange(block, block->next));
    }
  }

  void* take(std::size_t block_class) {
    if (first_[block_class] == nullptr && !refill(block_class)) return block_source.take(bytes_of(block_class));
    bytes_ -= bytes_of(block_class);
    --counts_[block_class];
    Block* const block = first_[block_class];
    first_[block_class] = block->next;
    __builtin_prefetch(block->next, 1);  // it may be in another CPU's cache
    return block;
  }
  void give(void* memory, std::size_t block_class) noexcept {
    if (bytes_ + bytes_of(block_class) > kRecycledBytesMax) return block_source.give(memory, bytes_of(block_class));
    bytes_ += bytes_of(block_class);
    first_[block_class] = ::new (memory) Block{first_[block_class]};
    if (++counts_[block_class] < kSurplusBlocks || block_class >= kChainedClasses ||
        !depot.give(first_[block_class], block_class))
      return;
    counts_[block_class] -= kChainBlocks;
    bytes_ -= kChainBlocks * bytes_of(block_class);
  }

 private:
  /// One chain stays, so that a thread that takes and gives in turn does not visit the depot each time.
  static constexpr std::size_t kSurplusBlocks = 2 * kChainBlocks;

  bool refill(std::size_t block_class) {
    if (block_class >= kChainedClasses || bytes_ + kChainBlocks * bytes_of(block_class) > kRecycledBytesMax)
      return false;
    first_[block_class] = depot.take(block_class);
    if (first_[block_class] == nullptr) return false;
    counts_[block_class] = kChainBlocks;
    bytes_ += kChainBlocks * bytes_of(block_class);
    return true;
  }

  std::array<Block*, kClasses> first_{};
  std::array<std::size_t, kClasses> counts_{};
  std::size_t bytes_ = 0;
};

FreeBlocks& free_blocks() {
  thread_local FreeBlocks blocks;
  return blocks;
}

}  // namespace

void set_block_source(BlockSource source) { block_source = source; }

void* take_recycled(std::size_t bytes) {
  return bytes > kRecycledBlockBytesMax ? block_source.take(bytes_of(class_of(bytes)))
                                        : free_blocks().take(class_of(bytes));
}

void give_recycled(void* block, std::size_t bytes) noexcept {
  if (bytes > kRecycledBlockBytesMax) return block_source.give(block, bytes_of(class_of(bytes)));
  free_blocks().give(block, class_of(bytes));
}

}  // namespace braid::protocol
