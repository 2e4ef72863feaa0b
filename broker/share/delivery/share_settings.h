#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/share/delivery/in_flight_records.h"

namespace braid::broker {

class MetadataEnvironment;

/// A share group's configuration, with the broker's values as defaults.
struct ShareSettings {
  DeliveryRules rules = {};
  std::chrono::milliseconds lock_duration{};
  bool reads_committed = false;
  bool allows_renewal = true;
  std::string offset_reset = {};  // latest, earliest or by_duration:…
  std::string dead_letter_topic = {};
  bool copies_dead_records = false;
};

/// The settings of one group. They are derived again only after the metadata changed. Lane only.
class CachedShareSettings {
 public:
  /// The environment and the group id must outlive this object.
  CachedShareSettings(const MetadataEnvironment& environment, std::string_view group_id)
      : environment_(environment), group_id_(group_id) {}

  const ShareSettings& get();

 private:
  const MetadataEnvironment& environment_;
  const std::string_view group_id_;
  std::int64_t version_ = -1;
  ShareSettings settings_;
};

}  // namespace braid::broker
