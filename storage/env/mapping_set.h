#pragma once

#include <memory>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::storage {

class MappedFile;

/// Keeps the mappings alive that some byte views point into, and tells those views from views of ordinary memory.
class MappingSet {
 public:
  bool empty() const { return files_.empty(); }
  /// `resident_at` is when the bytes that are viewed in this file were known to be in the page cache.
  void add(const std::shared_ptr<MappedFile>& file, protocol::Instant resident_at);
  void add(const MappingSet& other);
  /// The mapping that holds these bytes, or null.
  MappedFile* find(protocol::ByteView bytes) const;
  /// The earliest of the times given to add().
  protocol::Instant resident_at() const { return resident_at_; }

 private:
  std::vector<std::shared_ptr<MappedFile>> files_;  // by rising address
  protocol::Instant resident_at_ = protocol::Instant::max();
};

}  // namespace braid::storage
