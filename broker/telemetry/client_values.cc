#include "broker/telemetry/client_values.h"

#include <algorithm>
#include <cmath>

#include "broker/telemetry/limits.h"
#include "broker/telemetry/otlp.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

/// A tree node, the allocator's headers, and the instance id that each line of the metrics page repeats.
constexpr std::size_t kSeriesOverheadBytes = 160;
constexpr std::size_t kLabelOverheadBytes = 2 * sizeof(std::string);

/// Labels that the broker or Prometheus adds or interprets.
constexpr std::array<std::string_view, 8> kReservedClientLabels = {
    "client_id", "client_instance_id", "client_software_name", "client_software_version", "instance", "job", "le",
    "quantile"};

struct IndicatorSource {
  std::string_view suffix;
  ClientIndicator indicator;
};

/// The suffixes exclude the per-topic variants of the counters, which would count everything twice. Failed rebalances
/// are not errors, because a Java consumer counts the regular MEMBER_ID_REQUIRED response to its first join as one.
constexpr std::array kIndicatorSources = {
    IndicatorSource{"_request_latency_avg", ClientIndicator::kLatencyAverage},
    IndicatorSource{"_fetch_latency_avg", ClientIndicator::kLatencyAverage},
    IndicatorSource{"_request_latency_max", ClientIndicator::kLatencyMax},
    IndicatorSource{"_fetch_latency_max", ClientIndicator::kLatencyMax},
    IndicatorSource{"_producer_record_error_total", ClientIndicator::kErrors},
    IndicatorSource{"_failed_authentication_total", ClientIndicator::kErrors},
    IndicatorSource{"_failed_reauthentication_total", ClientIndicator::kErrors},
    IndicatorSource{"_producer_record_retry_total", ClientIndicator::kRetries},
    IndicatorSource{"_coordinator_rebalance_total", ClientIndicator::kRebalances},
    IndicatorSource{"_coordinator_rebalance_latency_total", ClientIndicator::kRebalanceTime},
};

bool is_bounded_name(std::string_view text) { return !text.empty() && text.size() <= kTelemetryTextBytesMax; }

bool is_ascii_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

std::string with_underscores(std::string_view text) {
  std::string name(text);
  std::ranges::replace_if(name, [](char c) { return !is_ascii_letter(c) && (c < '0' || c > '9'); }, '_');
  return name;
}

std::string exposed_metric_name(const OtlpPoint& point) {
  std::string name = with_underscores(point.name);
  if (!name.starts_with("org_apache_kafka_")) name.insert(0, "client_");
  if (point.is_monotonic != name.ends_with("_total")) name += point.is_monotonic ? "_total" : "_value";
  return name;
}

std::string exposed_label_name(std::string_view key) {
  std::string name = with_underscores(key);
  if (!is_ascii_letter(name.front()) || std::ranges::count(kReservedClientLabels, name) > 0)
    name.insert(0, "attribute_");
  return name;
}

std::string exposed_label_value(std::string_view text) {
  std::string value = protocol::to_valid_utf8(text, kTelemetryTextBytesMax);
  std::ranges::replace_if(value, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }, ' ');
  return value;
}

bool is_bounded_attribute(const OtlpAttribute& attribute) {
  return is_bounded_name(attribute.key) && attribute.value.size() <= kTelemetryTextBytesMax;
}

/// The first value of a name is kept. For Prometheus an empty value is the same as no label.
void add_client_label(const OtlpAttribute& attribute, ClientLabels& labels) {
  if (attribute.value.empty()) return;
  std::string name = exposed_label_name(attribute.key);
  const auto place = std::ranges::lower_bound(labels, name, {}, &ClientLabels::value_type::first);
  if (place == labels.end() || place->first != name)
    labels.emplace(place, std::move(name), exposed_label_value(attribute.value));
}

std::size_t client_label_bytes(const ClientLabels& labels) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : labels) bytes += kLabelOverheadBytes + name.size() + value.size();
  return bytes;
}

class ClientValuesBuilder final : public OtlpVisitor {
 public:
  explicit ClientValuesBuilder(const ClientPush& push) : push_(push) {
    values_.subscription_id = push.subscription.id;
    values_.client = push.client;
    values_.client.client_id = exposed_label_value(push.client.client_id);
    values_.client.principal = exposed_label_value(push.client.principal);
  }

  void resource_attribute(const OtlpAttribute& attribute) override {
    if (is_bounded_attribute(attribute) && attributes_.size() < kTelemetryAttributesMax)
      add_client_label(attribute, attributes_);
  }

  void point(const OtlpPoint& given) override {
    if (!is_bounded_name(given.name) || given.attributes.size() > kTelemetryAttributesMax ||
        !std::ranges::all_of(given.attributes, is_bounded_attribute))
      return drop(SeriesDrop::kInvalid);
    if (!push_.subscription.requests(given.name)) return drop(SeriesDrop::kUnsubscribed);
    if (!given.value || !std::isfinite(*given.value)) return;

    ClientSeriesKey key{.name = exposed_metric_name(given)};
    key.labels.reserve(given.attributes.size());
    for (const OtlpAttribute& attribute : given.attributes) add_client_label(attribute, key.labels);
    key.labels.shrink_to_fit();
    if (values_.series.contains(key)) return drop(SeriesDrop::kDuplicate);
    const double value = *given.value + (given.is_delta ? previous_value(key) : 0);
    if (!std::isfinite(value) || (given.is_monotonic && *given.value < 0)) return drop(SeriesDrop::kInvalid);
    add(std::move(key), {value, given.is_delta});
  }

  void unsupported_metric() override { drop(SeriesDrop::kUnsupported); }

  ClientValues finish() {
    if (push_.previous != nullptr && push_.previous->subscription_id == values_.subscription_id) {
      for (const auto& [key, sample] : push_.previous->series)
        if ((sample.is_accumulated || key.is_counter()) && !values_.series.contains(key)) add(key, sample);
    }
    if (const std::size_t bytes = client_label_bytes(attributes_);
        values_.size_bytes + bytes <= push_.available_bytes) {
      values_.attributes = std::move(attributes_);
      values_.size_bytes += bytes;
    }
    return std::move(values_);
  }

 private:
  void drop(SeriesDrop reason) { ++values_.dropped[static_cast<std::size_t>(reason)]; }

  double previous_value(const ClientSeriesKey& key) const {
    if (push_.previous == nullptr) return 0;
    const auto found = push_.previous->series.find(key);
    return found == push_.previous->series.end() ? 0 : found->second.value;
  }

  /// Counters add up. Of several latencies, such as one for each broker, the highest counts.
  void update_indicators(const ClientSeriesKey& key, double value) {
    for (const IndicatorSource& source : kIndicatorSources) {
      if (!key.name.ends_with(source.suffix)) continue;
      std::optional<double>& current = values_.indicators[static_cast<std::size_t>(source.indicator)];
      const double next = key.is_counter() ? current.value_or(0) + value : std::max(current.value_or(value), value);
      if (std::isfinite(next)) current = next;
    }
  }

  void add(ClientSeriesKey key, ClientSample sample) {
    update_indicators(key, sample.value);
    const std::size_t size_bytes = values_.size_bytes + kSeriesOverheadBytes + values_.client.client_id.size() +
                                   key.name.size() + client_label_bytes(key.labels);
    if (values_.series.size() == kSeriesPerInstanceMax || size_bytes > kInstanceBytesMax)
      return drop(SeriesDrop::kInstanceLimit);
    if (size_bytes > push_.available_bytes) return drop(SeriesDrop::kMemoryLimit);
    values_.series.emplace(std::move(key), sample);
    values_.size_bytes = size_bytes;
  }

  const ClientPush& push_;
  ClientLabels attributes_;
  ClientValues values_;
};

}  // namespace

protocol::Result<ClientValues> read_client_values(const ClientPush& push) {
  ClientValuesBuilder builder(push);
  TRY_DO(decode_otlp(push.payload, builder));
  return builder.finish();
}

}  // namespace braid::broker
