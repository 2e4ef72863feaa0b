// The input is an uncompressed payload of PushTelemetry. It is pushed twice, so that deltas are added up.
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/telemetry/client_values.h"
#include "broker/telemetry/limits.h"
#include "protocol/base/check.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

constexpr std::size_t kFuzzedMemoryBytes = 8192;

bool is_prometheus_name(std::string_view name) {
  constexpr std::string_view kCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
  return !name.empty() && name.find_first_not_of(kCharacters) == std::string_view::npos &&
         kCharacters.find(name[0]) < 52;
}

void check_labels(const ClientLabels& labels) {
  protocol::check(labels.size() <= kTelemetryAttributesMax, "the labels are bounded");
  std::string_view last;
  for (const auto& [name, value] : labels) {
    protocol::check(is_prometheus_name(name) && name > last, "label names are valid and distinct");
    protocol::check(name != "client_id" && name != "client_instance_id",
                    "a client cannot set the labels that identify it");
    protocol::check(!value.empty() && value.size() <= kTelemetryTextBytesMax && protocol::is_utf8(value),
                    "a label value is text");
    last = name;
  }
}

void check_values(const ClientValues& values) {
  protocol::check(values.size_bytes <= kFuzzedMemoryBytes, "the memory is bounded");
  check_labels(values.attributes);
  for (const auto& [key, sample] : values.series) {
    protocol::check(is_prometheus_name(key.name), "a metric name is valid");
    protocol::check(key.name.starts_with("client_") || key.name.starts_with("org_apache_kafka_"),
                    "it is none of the broker's");
    protocol::check(std::isfinite(sample.value) && (sample.value >= 0 || !key.is_counter()),
                    "a value is valid for its type");
    check_labels(key.labels);
  }
}

void push_twice(protocol::ByteView payload) {
  const TelemetryClient client;
  const ClientSubscription everything{.prefixes = {"*"}};
  const auto first = read_client_values({client, everything, payload, nullptr, kFuzzedMemoryBytes});
  if (first.has_error()) return;
  check_values(*first);
  const auto second = read_client_values({client, everything, payload, &*first, kFuzzedMemoryBytes});
  protocol::check(second.has_value(), "earlier values do not affect the decoding");
  check_values(*second);
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::broker::push_twice({reinterpret_cast<const std::byte*>(data), size});
  return 0;
}
