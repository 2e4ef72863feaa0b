#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include "broker/tiering/store/object_store.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Tells one object that cannot be read from an outage. If the store serves another object, but refuses this one or
/// has failed on it for `patience`, the error becomes kDamaged. A job can then go on without the object. Any thread.
class IsolatingStore final : public ObjectStore {
 public:
  /// The store and the clock must outlive this object.
  IsolatingStore(ObjectStore& store, const protocol::Clock& clock, std::chrono::milliseconds patience)
      : store_(store), clock_(clock), patience_(patience) {}

  ObjectResult<ObjectPart> get(const std::string& key, ObjectRange range) override;
  ObjectResult<> put(const std::string& key, ObjectSource& source) override { return store_.put(key, source); }
  ObjectResult<> remove(std::span<const std::string> keys) override { return store_.remove(keys); }
  ObjectResult<ObjectPage> list(const ObjectQuery& query) override;
  void cancel() override { store_.cancel(); }
  std::string url() const override { return store_.url(); }

 private:
  bool serves_other_object(const std::string& key);

  ObjectStore& store_;
  const protocol::Clock& clock_;
  const std::chrono::milliseconds patience_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::string listed_key_;                                  // the first of a listing
  std::string read_key_;                                    // the last that was read
  std::map<std::string, protocol::Instant> failing_since_;  // while others could be read
};

}  // namespace braid::broker
