#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The end offsets of one topic on the source. Partitions that could not be read are left out.
struct SourceEnds {
  protocol::Uuid id = {};
  std::map<std::int32_t, std::int64_t> ends = {};
};

/// Finds records that the source has beyond the copy of a promoted topic. It does no I/O.
class SourceGrowth {
 public:
  struct Excess {
    std::int64_t offsets = 0;
    std::optional<protocol::Instant> grew_at = {};
  };

  /// Forgets deleted topics, and returns the names of those whose source is to be watched.
  std::vector<std::string> follow(const MetadataImage& image);
  /// Returns whether a warning is due. The topic must be one of those.
  bool observe(const TopicImage& topic, const SourceEnds& source, protocol::Instant now);
  /// None if the source's topic has not been seen since the promotion.
  std::optional<Excess> excess(const protocol::Uuid& topic) const;

 private:
  struct Watched {
    /// The promotion came after the first follow(). Otherwise the first excess of a partition may be an old one.
    bool saw_promotion = false;
    bool is_observed = false;
    std::map<std::int32_t, std::int64_t> partitions = {};  // the excess of each
    Excess total = {};
    std::int64_t warned_offsets = 0;
    std::optional<protocol::Instant> warned_at = {};
  };

  std::map<protocol::Uuid, Watched> topics_;
  bool has_followed_ = false;
};

}  // namespace braid::broker
