#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/client/access.h"
#include "broker/metadata/mirror_records.h"
#include "broker/metadata/state.h"
#include "broker/security/acl/acl.h"
#include "protocol/base/check.h"

namespace braid::broker {

/// The metadata of a single broker that mirrors, without a log.
class MirrorMetadata {
 public:
  explicit MirrorMetadata(const OwnConfigs& settings = {}) : config_(config_of(settings)), state_(config_) {}

  const Config& config() const { return config_; }
  std::shared_ptr<const MetadataImage> image() const { return state_.image(); }

  void apply(const MetadataRecord& record) { apply_all({record}); }
  /// Rebuilds the state from its live records.
  void restart() {
    const std::vector<MetadataRecord> records = state_.all_records();
    state_ = MetadataState(config_);
    apply_all(records);
  }

  void add_topic(const std::string& name) {
    apply_all(records_of_topic(protocol::uuid_from_halves(7, ++topic_count_), name, 1, {}));
  }
  void add_mirror(const std::string& name) {
    add_topic(name);
    set_state(name, {kSourceId, 1});
  }
  void promote(const std::string& name, std::int64_t end = 0) {
    MirrorState state{kSourceId, 1, MirrorPhase::kPromoted};
    state.partitions[0].end = end;
    set_state(name, state);
  }

  static constexpr protocol::Uuid kSourceId{{9}};

 private:
  static Config config_of(const OwnConfigs& settings) {
    Config config;
    for (const auto& [key, value] : settings) config.set({key, value, ConfigOrigin::kFile, {}});
    return config;
  }
  void apply_all(const std::vector<MetadataRecord>& records) {
    protocol::check(state_.replay_all(records).has_value(), "the records are valid");
  }
  void set_state(const std::string& name, const MirrorState& state) {
    std::vector<MetadataRecord> records;
    append_mirror_records(image()->find(name)->id, state, records);
    apply_all(records);
  }

  const Config config_;
  MetadataState state_;
  std::uint64_t topic_count_ = 0;
};

inline client::AclBinding allow(const std::string& user, AclOperation operation, AclResource resource) {
  const auto code = [](auto value) { return static_cast<std::int8_t>(value); };
  return {code(resource.type), code(PatternType::kLiteral), std::string(resource.name), "User:" + user, "*",
          code(operation),     code(AclPermission::kAllow)};
}

inline client::AclBinding deny(const std::string& user, AclOperation operation, AclResource resource) {
  client::AclBinding acl = allow(user, operation, resource);
  acl.permission = static_cast<std::int8_t>(AclPermission::kDeny);
  return acl;
}

inline client::AclBinding prefixed(client::AclBinding acl) {
  acl.pattern_type = static_cast<std::int8_t>(PatternType::kPrefixed);
  return acl;
}

}  // namespace braid::broker
