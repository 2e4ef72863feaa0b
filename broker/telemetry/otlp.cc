#include "broker/telemetry/otlp.h"

#include <fmt/core.h>

#include <cstdint>
#include <protozero/pbf_reader.hpp>

#include "broker/telemetry/limits.h"
#include "protocol/base/errc.h"

namespace braid::broker {
namespace {
namespace otlp {

using protozero::pbf_reader;
using protozero::pbf_wire_type;

constexpr std::uint32_t nested(std::uint32_t number) {
  return protozero::tag_and_type(number, pbf_wire_type::length_delimited);
}
constexpr std::uint32_t varint(std::uint32_t number) { return protozero::tag_and_type(number, pbf_wire_type::varint); }
constexpr std::uint32_t fixed64(std::uint32_t number) {
  return protozero::tag_and_type(number, pbf_wire_type::fixed64);
}

// The fields of opentelemetry.proto.metrics.v1, by message. A field with another wire type counts as unknown.
constexpr std::uint32_t kDataResourceMetrics = nested(1);
constexpr std::uint32_t kResource = nested(1), kScopeMetrics = nested(2);
constexpr std::uint32_t kResourceAttribute = nested(1);
constexpr std::uint32_t kScopeMetric = nested(2);
constexpr std::uint32_t kMetricName = nested(1), kGauge = nested(5), kSum = nested(7);
constexpr std::uint32_t kHistogram = nested(9), kExponentialHistogram = nested(10), kSummary = nested(11);
constexpr std::uint32_t kDataPoint = nested(1), kTemporality = varint(2), kIsMonotonic = varint(3);
constexpr std::uint32_t kPointDouble = fixed64(4), kPointInteger = fixed64(6), kPointAttribute = nested(7);
constexpr std::uint32_t kPointFlags = varint(8);
constexpr std::uint32_t kAttributeKey = nested(1), kAttributeValue = nested(2);
constexpr std::uint32_t kAnyString = nested(1), kAnyBool = varint(2), kAnyInteger = varint(3), kAnyDouble = fixed64(4);

constexpr std::uint64_t kDeltaTemporality = 1;
constexpr std::uint64_t kNoRecordedValueFlag = 1;

std::string_view read_text(pbf_reader& in) {
  const protozero::data_view view = in.get_view();
  return {view.data(), view.size()};
}

/// Advances to the next occurrence of a field.
bool seek(pbf_reader& in, std::uint32_t field) {
  while (in.next()) {
    if (in.tag_and_type() == field) return true;
    in.skip();
  }
  return false;
}

std::string read_any_value(pbf_reader in) {
  std::string text;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case kAnyString:
        text = read_text(in);
        break;
      case kAnyBool:
        text = in.get_uint64() != 0 ? "true" : "false";
        break;
      case kAnyInteger:
        text = std::to_string(in.get_int64());
        break;
      case kAnyDouble:
        text = fmt::format("{}", in.get_double());
        break;
      default:
        in.skip();
    }
  }
  return text;
}

OtlpAttribute read_attribute(pbf_reader in) {
  OtlpAttribute attribute;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case kAttributeKey:
        attribute.key = read_text(in);
        break;
      case kAttributeValue:
        attribute.value = read_any_value(in.get_message());
        break;
      default:
        in.skip();
    }
  }
  return attribute;
}

/// Replaces the value and the attributes of `point`.
void read_point(pbf_reader in, OtlpPoint& point) {
  point.value.reset();
  point.attributes.clear();
  std::uint64_t flags = 0;
  while (in.next()) {
    switch (in.tag_and_type()) {
      case kPointDouble:
        point.value = in.get_double();
        break;
      case kPointInteger:
        point.value = static_cast<double>(in.get_sfixed64());
        break;
      case kPointFlags:
        flags = in.get_uint64();
        break;
      case kPointAttribute:
        if (const pbf_reader attribute = in.get_message(); point.attributes.size() <= kTelemetryAttributesMax)
          point.attributes.push_back(read_attribute(attribute));
        break;
      default:
        in.skip();
    }
  }
  if ((flags & kNoRecordedValueFlag) != 0) point.value.reset();
}

/// A Gauge or a Sum. The kind of a sum follows its points on the wire, so it is read first.
void read_points(const pbf_reader& message, bool is_sum, std::string_view name, OtlpVisitor& visitor) {
  OtlpPoint point{.name = name};
  for (pbf_reader in = message; is_sum && seek(in, kTemporality);)
    point.is_delta = in.get_uint64() == kDeltaTemporality;
  for (pbf_reader in = message; is_sum && seek(in, kIsMonotonic);) point.is_monotonic = in.get_uint64() != 0;
  for (pbf_reader in = message; seek(in, kDataPoint);) {
    read_point(in.get_message(), point);
    visitor.point(point);
  }
}

void read_metric(const pbf_reader& message, OtlpVisitor& visitor) {
  std::string_view name;
  for (pbf_reader in = message; seek(in, kMetricName);) name = read_text(in);
  for (pbf_reader in = message; in.next();) {
    const std::uint32_t field = in.tag_and_type();
    if (field == kGauge || field == kSum) {
      read_points(in.get_message(), field == kSum, name, visitor);
      continue;
    }
    if (field == kHistogram || field == kExponentialHistogram || field == kSummary) visitor.unsupported_metric();
    in.skip();
  }
}

void read_resource_metrics(const pbf_reader& message, OtlpVisitor& visitor) {
  for (pbf_reader in = message; seek(in, kResource);) {
    for (pbf_reader resource = in.get_message(); seek(resource, kResourceAttribute);)
      visitor.resource_attribute(read_attribute(resource.get_message()));
  }
  for (pbf_reader in = message; seek(in, kScopeMetrics);) {
    for (pbf_reader scope = in.get_message(); seek(scope, kScopeMetric);) read_metric(scope.get_message(), visitor);
  }
}

}  // namespace otlp
}  // namespace

protocol::Result<void> decode_otlp(protocol::ByteView payload, OtlpVisitor& visitor) {
  const std::string_view bytes = protocol::as_text(payload);
  // protozero reports malformed input only by throwing.
  try {
    for (protozero::pbf_reader in(bytes.data(), bytes.size()); otlp::seek(in, otlp::kDataResourceMetrics);)
      otlp::read_resource_metrics(in.get_message(), visitor);
  } catch (const protozero::exception&) {
    return make_error_code(protocol::Errc::malformed);
  }
  return {};
}

}  // namespace braid::broker
