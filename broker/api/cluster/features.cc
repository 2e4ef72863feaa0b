#include "broker/api/cluster/features.h"

#include <array>

namespace braid::broker {

std::span<const Feature> served_features() {
  constexpr std::int16_t kOfKafka44 = 33;  // 4.4-IV2
  static constexpr std::array kFeatures = {Feature{"metadata.version", kOfKafka44, kOfKafka44, kOfKafka44},
                                           Feature{"group.version", 1, 1, 1}, Feature{"transaction.version", 2, 2, 2}};
  return kFeatures;
}

}  // namespace braid::broker
