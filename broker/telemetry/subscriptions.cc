#include "broker/telemetry/subscriptions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "protocol/base/bytes.h"
#include "protocol/base/crc32c.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

constexpr std::string_view kAllClientMetrics = "*";

/// As in Kafka, this is also the longest interval that a client is given. librdkafka's timer overflows at half an hour.
constexpr std::chrono::milliseconds kDefaultPushInterval{300'000};

/// franz-go takes "*" as an ordinary prefix, and would push nothing.
std::string_view all_metrics_prefix(const TelemetryClient& client) {
  return client.software_name == "kgo" ? std::string_view() : kAllClientMetrics;
}

std::string selector_value(ClientSelector selector, const TelemetryClient& client) {
  switch (selector) {
    case ClientSelector::kInstanceId:
      return protocol::to_text(client.instance_id);
    case ClientSelector::kClientId:
      return protocol::to_valid_utf8(client.client_id, SIZE_MAX);
    case ClientSelector::kSoftwareName:
      return client.software_name;
    case ClientSelector::kSoftwareVersion:
      return client.software_version;
    case ClientSelector::kAddress:
      return client.address;
    case ClientSelector::kPort:
      return std::to_string(client.port);
  }
  return {};
}

bool matches_client(const ClientMatch& match, const TelemetryClient& client) {
  return std::ranges::all_of(match, [&client](const auto& entry) {
    return entry.second.matches(selector_value(entry.first, client)).value_or(false);
  });
}

std::int32_t subscription_id_of(const ClientSubscription& subscription, const protocol::Uuid& instance_id) {
  std::string text = protocol::to_text(instance_id) + std::to_string(subscription.interval.count());
  for (const std::string& prefix : subscription.prefixes) text.append(",").append(prefix);
  return static_cast<std::int32_t>(protocol::crc32c(protocol::as_bytes(text)));
}

std::string_view subscription_value(const ResourceImage& resource, std::string_view key) {
  const auto found = resource.configs.find(key);
  return found == resource.configs.end() ? std::string_view() : trimmed(found->second);
}

}  // namespace

bool ClientSubscription::requests(std::string_view metric) const {
  return std::ranges::any_of(prefixes, [metric](const std::string& prefix) {
    return prefix == kAllClientMetrics || metric.starts_with(prefix);
  });
}

bool has_client_subscription(const MetadataImage& image) {
  const auto first = image.resources.from({ConfigResource::kClientMetrics, ""});
  return first != image.resources.end() && (*first)->type == ConfigResource::kClientMetrics;
}

void ClientSubscriptions::update(const MetadataImage& image) {
  std::vector<std::shared_ptr<const ResourceImage>> current;
  for (auto each = image.resources.from({ConfigResource::kClientMetrics, ""});
       each != image.resources.end() && (*each)->type == ConfigResource::kClientMetrics; ++each)
    current.push_back(*each);
  if (current == resources_) return;

  ++generation_;
  compiled_.clear();
  resources_ = std::move(current);
  for (const auto& resource : resources_) {
    Outcome<ClientMatch> match = parse_client_match(subscription_value(*resource, "match"));
    if (match.has_error()) {
      log(LogLevel::kWarning, "telemetry", "a client metrics subscription matches no client",
          {{"subscription", excerpt(resource->name)}, {"cause", match.error().message}});
      continue;
    }
    const std::chrono::milliseconds interval(
        parse_integer(subscription_value(*resource, "interval.ms")).value_or(kDefaultPushInterval.count()));
    compiled_.push_back({std::move(*match), interval, split_list(subscription_value(*resource, "metrics"))});
  }
}

ClientSubscription ClientSubscriptions::select(const TelemetryClient& client) const {
  std::set<std::string_view> prefixes;
  std::chrono::milliseconds interval = kDefaultPushInterval;
  for (const Compiled& each : compiled_) {
    if (!matches_client(each.match, client)) continue;
    prefixes.insert(each.prefixes.begin(), each.prefixes.end());
    interval = std::min(interval, each.interval);
  }
  if (prefixes.contains(kAllClientMetrics)) prefixes = {all_metrics_prefix(client)};

  ClientSubscription selected{.interval = interval, .generation = generation_};
  for (const std::string_view prefix : prefixes) selected.prefixes.emplace_back(prefix);
  selected.id = subscription_id_of(selected, client.instance_id);
  return selected;
}

}  // namespace braid::broker
