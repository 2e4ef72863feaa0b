#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/tiering/store/object_store.h"

namespace braid::broker {

enum class ObjectCall { kPut, kGet, kRemove, kList };

enum class ObjectFault {
  kNone,
  kUnavailable,   // the call has no effect and fails
  kLostResponse,  // the call takes effect and fails
  kLate,          // a put or removal fails, and takes effect in deliver_late_calls(); other calls only fail
  kDamage,        // a get returns one wrong byte; other calls succeed
  kMissing,       // a get does not find its object; other calls succeed
};

struct ObjectCallCounts {
  std::uint64_t puts = 0;
  std::uint64_t gets = 0;
  std::uint64_t removes = 0;  // calls, not keys
  std::uint64_t lists = 0;
  std::uint64_t put_bytes = 0;
  std::uint64_t get_bytes = 0;
  std::uint64_t conflicting_puts = 0;  // puts that replaced an object with different content

  std::uint64_t requests() const { return puts + gets + removes + lists; }
};

/// A bucket in memory, which the MemoryObjectStores of several brokers share. Any thread.
class MemoryBucket {
 public:
  /// Chooses the fault of a call. A removal passes its first key, and a listing its prefix. It runs under the bucket's
  /// lock, so it may use a seeded generator but must not call the bucket.
  using FaultPlan = std::function<ObjectFault(ObjectCall call, const std::string& key)>;

  void set_fault_plan(FaultPlan plan);
  /// All calls fail with `cause` until end_outage().
  void begin_outage(ObjectErrorCause cause = ObjectErrorCause::kUnavailable);
  void end_outage();
  /// While the bucket is stalled, calls block until their store is cancelled.
  void set_stalled(bool stalled);
  /// Applies the calls that failed with kLate, in their order.
  void deliver_late_calls();
  void set_page_entries_max(std::size_t count);

  // Direct access, which is not counted and has no faults.
  std::vector<std::string> keys(const std::string& prefix = {}) const;
  std::optional<protocol::Bytes> find(const std::string& key) const;
  void set(const std::string& key, protocol::Bytes content);
  void erase(const std::string& key);
  /// Inverts one byte of a stored object.
  void damage(const std::string& key, std::uint64_t at);
  ObjectCallCounts counts() const;
  std::size_t stalled_calls() const;

 private:
  friend class MemoryObjectStore;

  void apply(const std::string& key, std::optional<protocol::Bytes> content);

  mutable std::mutex mutex_;
  std::condition_variable resumed_;
  // Guarded by mutex_.
  std::map<std::string, protocol::Bytes> objects_;
  std::vector<std::pair<std::string, std::optional<protocol::Bytes>>> late_;  // without content: a removal
  FaultPlan plan_;
  std::optional<ObjectErrorCause> outage_;
  bool stalled_ = false;
  std::size_t stalled_calls_ = 0;
  std::size_t page_entries_max_ = 1000;
  ObjectCallCounts counts_;
};

/// One broker's access to a MemoryBucket. It never retries.
class MemoryObjectStore final : public ObjectStore {
 public:
  explicit MemoryObjectStore(std::shared_ptr<MemoryBucket> bucket = std::make_shared<MemoryBucket>())
      : bucket_(std::move(bucket)) {}

  MemoryBucket& bucket() { return *bucket_; }

  ObjectResult<> put(const std::string& key, ObjectSource& source) override;
  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override;
  ObjectResult<> remove(std::span<const std::string> keys) override;
  ObjectResult<ObjectPage> list(const ObjectQuery& query) override;
  void cancel() override;
  std::string url() const override { return "memory://bucket"; }

 private:
  /// Waits while the bucket is stalled, and returns the fault of a call that reaches the bucket.
  ObjectResult<ObjectFault> admit(std::unique_lock<std::mutex>& lock, ObjectCall call, const std::string& key);

  const std::shared_ptr<MemoryBucket> bucket_;
  bool cancelled_ = false;  // guarded by the bucket's mutex
};

}  // namespace braid::broker
