#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Numbers and booleans are converted to text. The value is empty for an array, a map or bytes.
struct OtlpAttribute {
  std::string_view key = {};
  std::string value = {};
};

/// One data point of a gauge or a sum. Its texts are unchecked bytes.
struct OtlpPoint {
  std::string_view name = {};
  bool is_monotonic = false;                   // a sum that only grows
  bool is_delta = false;                       // a sum's change since the previous push
  std::optional<double> value = {};            // none if the client has recorded no value
  std::vector<OtlpAttribute> attributes = {};  // at most one more than kTelemetryAttributesMax
};

/// Receives the contents of a payload. The arguments are valid during the call.
class OtlpVisitor {
 public:
  virtual ~OtlpVisitor() = default;
  virtual void resource_attribute(const OtlpAttribute& attribute) = 0;
  virtual void point(const OtlpPoint& point) = 0;
  /// A histogram or a summary.
  virtual void unsupported_metric() = 0;
};

/// Decodes OpenTelemetry's MetricsData message, and skips unknown fields. Fails with Errc::malformed, possibly after
/// some calls of the visitor. Any thread.
protocol::Result<void> decode_otlp(protocol::ByteView payload, OtlpVisitor& visitor);

}  // namespace braid::broker
