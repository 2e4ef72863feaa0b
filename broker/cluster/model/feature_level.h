#pragma once

#include <cstdint>

namespace braid::broker {

/// What brokers of different releases may send to each other. Each broker announces the level of its program, and the
/// cluster's level rises once all registered brokers have announced a higher one. It never falls.
///
/// A metadata record type, a field or value in a record, or a stream message that an earlier release does not know
/// may be sent only if BrokerStatuses::has_feature() is true for its level. Receivers need no check, because their
/// metadata may be older than the sender's.
enum class FeatureLevel : std::int16_t {
  kInitial = 0,          // of a broker that announces no level
  kFaultRecovery = 1,    // safety rules 11 to 13 of docs/internals/decisions/replication.md
  kMigration = 2,        // what docs/operations/upgrading.md lists for level 2
  kScheduling = 3,       // what docs/operations/upgrading.md lists for level 3
  kTiering = 4,          // tiered storage
  kRelocation = 5,       // the key commitlog.relocate
  kScheduleRules = 6,    // what docs/operations/upgrading.md lists for level 6
  kPartialFailures = 7,  // the stream messages of docs/internals/decisions/partial_failures.md
  kBrokerUser = 8,       // the stored credentials of inter.broker.user.enable
  kManyTopics = 9,       // what docs/operations/upgrading.md lists for level 9
};

inline constexpr FeatureLevel kSupportedFeatureLevel = FeatureLevel::kManyTopics;

}  // namespace braid::broker
