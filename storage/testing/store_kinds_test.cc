// The implementations that the contract suite runs on.
#include <memory>
#include <vector>

#include "protocol/base/check.h"
#include "storage/commitlog/commit_log_store.h"
#include "storage/env/split_mix.h"
#include "storage/partition/partition_store.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/memory_store.h"
#include "storage/testing/queue_format_choice.h"
#include "storage/testing/small_partition_store.h"
#include "storage/testing/small_store.h"
#include "storage/testing/store_subject.h"

namespace braid::storage {

std::vector<StoreKind> store_kinds();

namespace {

class MemorySubject final : public StoreSubject {
 public:
  LogStore& store() override { return store_; }
  bool reopen() override { return false; }

 private:
  MemoryStore store_;
};

/// A CommitLogStore over a file system in memory, with everything small so that files roll and queues are written out.
class CommitLogSubject final : public StoreSubject {
 public:
  enum class Queues { kDefault, kCompact, kChanging };

  explicit CommitLogSubject(Queues queues = Queues::kDefault) : queues_(queues) { open(); }
  LogStore& store() override {
    if (queues_ == Queues::kCompact) choose_queue_formats(*store_, kAllCompact);
    const auto period = static_cast<std::uint64_t>(store_->progress().written.value / 8192);
    if (queues_ == Queues::kChanging) choose_queue_formats(*store_, SplitMix(period).next());
    return *store_;
  }
  bool reopen() override {
    protocol::check(store_->close().has_value(), "closing works");
    open();
    return true;
  }

 private:
  void open() {
    store_.reset();
    auto opened = CommitLogStore::open(files_, small_store_options(), {});
    protocol::check(opened.has_value(), "opening works");
    store_ = *std::move(opened);
    protocol::check(store_->report().findings.empty(), "nothing is found after a clean stop");
  }

  const Queues queues_;
  MemoryFileSystem files_;
  std::unique_ptr<CommitLogStore> store_;
};

class PartitionSubject final : public StoreSubject {
 public:
  PartitionSubject() { open(); }
  LogStore& store() override { return *store_; }
  bool reopen() override {
    protocol::check(store_->close().has_value(), "closing works");
    open();
    return true;
  }

 private:
  void open() {
    store_.reset();
    PartitionReport report;
    store_ = PartitionStore::open(files_, small_partition_options(), report).value();
    protocol::check(
        report.repairs.empty() && report.reindexed.empty() && report.discarded.empty() && report.scanned_bytes == 0,
        "a clean shutdown leaves nothing to recover");
  }

  MemoryFileSystem files_;
  std::unique_ptr<PartitionStore> store_;
};

}  // namespace

std::vector<StoreKind> store_kinds() {
  return {{"memory", [] { return std::make_unique<MemorySubject>(); }},
          {"commitlog", [] { return std::make_unique<CommitLogSubject>(); }},
          {"compact", [] { return std::make_unique<CommitLogSubject>(CommitLogSubject::Queues::kCompact); }},
          {"converting", [] { return std::make_unique<CommitLogSubject>(CommitLogSubject::Queues::kChanging); }},
          {"partition", [] { return std::make_unique<PartitionSubject>(); }}};
}

}  // namespace braid::storage
