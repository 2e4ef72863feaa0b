#include "broker/share/delivery/share_settings.h"

#include <cmath>

#include "broker/config/resource_key.h"
#include "broker/config/value.h"
#include "broker/coordinator/groups/metadata_environment.h"
#include "broker/metadata/features.h"

namespace braid::broker {

const ShareSettings& CachedShareSettings::get() {
  constexpr std::int16_t kDeadLettersFromLevel = 2;
  const auto image = environment_.image();
  if (const std::int64_t version = environment_.version(); version != version_) {
    version_ = version;
    const OwnConfigs* const own = image->own_configs(ConfigResource::kGroup, group_id_);
    const auto text = [&](const std::string& key) {
      return own != nullptr && own->contains(key) ? trimmed(own->at(key)) : std::string_view();
    };
    const auto number = [&](std::string_view key) { return environment_.setting(group_id_, key); };
    settings_.rules.delivery_limit = static_cast<std::int16_t>(number("share.delivery.count.limit"));
    settings_.rules.locks_max = number("share.partition.max.record.locks");
    const auto own_number = [&](std::string_view key) {  // for keys that have no broker default
      const std::string_view given = text(std::string(key));
      return parse_number(given.empty() ? *find_resource_key(ConfigResource::kGroup, key)->key.default_value : given)
          .value_or(0);
    };
    settings_.rules.backoff = {std::chrono::milliseconds(std::llround(own_number("share.redelivery.backoff.ms"))),
                               own_number("share.redelivery.backoff.multiplier"),
                               std::chrono::milliseconds(std::llround(own_number("share.redelivery.backoff.max.ms")))};
    settings_.lock_duration = std::chrono::milliseconds(number("share.record.lock.duration.ms"));
    settings_.reads_committed = text("share.isolation.level") == "read_committed";
    settings_.allows_renewal = parse_boolean(text("share.renew.acknowledge.enable")).value_or(true);
    settings_.offset_reset = text("share.auto.offset.reset");
    settings_.dead_letter_topic = text("errors.deadletterqueue.topic.name");
    settings_.copies_dead_records = parse_boolean(text("errors.deadletterqueue.copy.record.enable")).value_or(false);
  }
  settings_.rules.has_dead_letter_queue =
      !settings_.dead_letter_topic.empty() && finalized_level(*image, KafkaFeature::kShare) >= kDeadLettersFromLevel;
  return settings_;
}

}  // namespace braid::broker
