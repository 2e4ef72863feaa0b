#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <memory>

#include "broker/runtime/recycled.h"

namespace braid::broker {

/// An operation that waits for callbacks on the lane, such as a response that waits for an fsync.
class PendingOperation : public boost::intrusive::list_base_hook<boost::intrusive::tag<struct PendingOperationList>>,
                         public Recycled {
 public:
  PendingOperation() = default;
  virtual ~PendingOperation() = default;
  PendingOperation(const PendingOperation&) = delete;
  PendingOperation& operator=(const PendingOperation&) = delete;
};

/// Owns the pending operations of the lane, like Kafka's purgatory. Those that are left when the broker stops are
/// destroyed with it. Lane only.
class PendingOperations {
 public:
  PendingOperations() = default;
  ~PendingOperations() { operations_.clear_and_dispose(std::default_delete<PendingOperation>()); }
  PendingOperations(const PendingOperations&) = delete;
  PendingOperations& operator=(const PendingOperations&) = delete;

  /// The result is valid until it is removed.
  template <class Operation>
  Operation& add(std::unique_ptr<Operation> operation) {
    Operation& added = *operation.release();
    operations_.push_back(added);
    return added;
  }
  /// Destroys the operation. Nothing that cannot be cancelled may still refer to it.
  void remove(PendingOperation& operation) {
    operations_.erase_and_dispose(operations_.iterator_to(operation), std::default_delete<PendingOperation>());
  }
  std::size_t size() const { return operations_.size(); }

 private:
  using Hook = boost::intrusive::list_base_hook<boost::intrusive::tag<PendingOperationList>>;

  boost::intrusive::list<PendingOperation, boost::intrusive::base_hook<Hook>> operations_;
};

}  // namespace braid::broker
