#include "broker/metadata/topics/tiering_rules.h"

#include <fmt/format.h>

#include "broker/config/value.h"
#include "broker/metadata/features.h"

namespace braid::broker {
namespace {

/// A topic's values, with the broker's defaults.
struct TieringValues {
  const OwnConfigs& own;
  const Config& broker;

  std::string text(std::string_view key) const {
    return value_in_force(*find_resource_key(ConfigResource::kTopic, key), own, broker).value_or("");
  }
  std::int64_t number(std::string_view key) const { return parse_integer(text(key)).value_or(0); }
  bool is_true(std::string_view key) const { return parse_boolean(text(key)).value_or(false); }
};

/// `unit` is "ms" or "bytes".
std::optional<std::string> local_limit_error(const TieringValues& values, std::string_view unit) {
  constexpr std::int64_t kAsTotal = -2;
  const std::int64_t total = values.number(fmt::format("retention.{}", unit));
  const std::int64_t given = values.number(fmt::format("local.retention.{}", unit));
  const std::int64_t local = given == kAsTotal ? total : given;
  if (total >= 0 && (local < 0 || local > total))
    return fmt::format("local.retention.{0} ({1}) must be -2, or from 0 to retention.{0} ({2}).", unit, local, total);
  if (values.is_true("remote.log.copy.disable") && local != total)
    return fmt::format(
        "With remote.log.copy.disable=true, local.retention.{0} must be -2 or equal to retention.{0}, because new "
        "records exist only on the local disks.",
        unit);
  const std::int64_t lag = values.number(fmt::format("remote.copy.lag.{}", unit));
  if (local >= 0 && lag > local)
    return fmt::format("remote.copy.lag.{} ({}) must not exceed the local retention ({}).", unit, lag, local);
  return std::nullopt;
}

std::optional<std::string> tiering_start_error(const MetadataImage& image) {
  if (!parse_boolean(image.broker->text("remote.log.storage.system.enable")).value_or(false) ||
      trimmed(image.broker->text("remote.storage.url")).empty())
    return "A topic can be tiered only if the brokers have remote.log.storage.system.enable=true and a "
           "remote.storage.url.";
  return std::nullopt;
}

}  // namespace

std::optional<std::string> tiering_config_error(const MetadataImage& image, std::string_view name,
                                                const OwnConfigs& configs) {
  const TieringValues values{configs, *image.broker};
  const bool is_wanted = values.is_true("remote.storage.enable");
  const bool has_own_key = configs.contains("remote.upload.bytes") || configs.contains("remote.upload.ms");
  if ((is_wanted || has_own_key) && !all_brokers_support(image, FeatureLevel::kTiering))
    return "Tiered storage needs feature level 4, which the cluster reaches once every broker has been upgraded. An "
           "older broker would delete local records before their upload.";
  const TopicImage* const existing = image.find(name);
  const bool is_tiered = existing != nullptr && existing->settings->tiering != nullptr;
  if (!is_wanted) {
    if (!is_tiered || values.is_true("remote.log.delete.on.disable")) return std::nullopt;
    return "Switching remote.storage.enable off deletes the topic's remote records. Set "
           "remote.log.delete.on.disable=true to confirm that, or keep them and stop the uploads with "
           "remote.log.copy.disable=true.";
  }
  return is_tiered ? std::nullopt : tiering_start_error(image);
}

std::optional<std::string> tiering_limits_error(const TopicDefinition& topic) {
  if (!is_of_kind(topic, TopicKind::kTiered)) return std::nullopt;
  const TieringValues values{topic.configs, topic.defaults};
  if (auto error = local_limit_error(values, "ms")) return error;
  return local_limit_error(values, "bytes");
}

}  // namespace braid::broker
