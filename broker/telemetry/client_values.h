#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/telemetry/subscriptions.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Sorted by name. The names are distinct, valid in Prometheus and none of the broker's own labels. The values are
/// non-empty UTF-8 without control characters.
using ClientLabels = std::vector<std::pair<std::string, std::string>>;

/// The name is valid in Prometheus, and collides with none of the broker's metrics. It ends in `_total` exactly if the
/// series is a counter, so clients cannot disagree about the type of a family.
struct ClientSeriesKey {
  std::string name = {};
  ClientLabels labels = {};

  bool is_counter() const { return name.ends_with("_total"); }
  auto operator<=>(const ClientSeriesKey&) const = default;
};

struct ClientSample {
  double value = 0;             // finite
  bool is_accumulated = false;  // the sum of the deltas that the client has pushed
};

/// The columns of the explorer's list, in the order of kClientIndicatorNames.
enum class ClientIndicator : std::uint8_t {
  kLatencyAverage,
  kLatencyMax,
  kErrors,
  kRetries,
  kRebalances,
  kRebalanceTime
};
inline constexpr std::array<std::string_view, 6> kClientIndicatorNames = {
    "latency_avg_ms", "latency_max_ms", "errors", "retries", "rebalances", "rebalance_time_ms"};

/// Why a data point was not kept, in the order of kSeriesDropNames.
enum class SeriesDrop : std::uint8_t {
  kUnsubscribed,
  kUnsupported,
  kInvalid,
  kDuplicate,
  kInstanceLimit,
  kMemoryLimit
};
inline constexpr std::array<std::string_view, 6> kSeriesDropNames = {"unsubscribed", "unsupported",    "invalid",
                                                                     "duplicate",    "instance_limit", "memory_limit"};
using SeriesDropCounts = std::array<std::uint64_t, kSeriesDropNames.size()>;

/// What one client instance pushed last. It is immutable once shared, and any thread may then read it.
struct ClientValues {
  std::int32_t subscription_id = 0;
  TelemetryClient client = {};   // its texts are bounded, and valid as label values
  ClientLabels attributes = {};  // of the OTLP resource, such as group_id
  std::map<ClientSeriesKey, ClientSample> series = {};
  /// Also covers the series that exceeded a limit. None if the client does not report the metrics.
  std::array<std::optional<double>, kClientIndicatorNames.size()> indicators = {};
  SeriesDropCounts dropped = {};  // of this push
  std::size_t size_bytes = 0;     // an estimate of the memory of the series and attributes, and of their exposition
};

/// An accepted push. What it refers to must outlive read_client_values().
struct ClientPush {
  const TelemetryClient& client;
  const ClientSubscription& subscription;
  protocol::ByteView payload;              // decompressed
  const ClientValues* previous = nullptr;  // deltas are added to these values
  std::size_t available_bytes = 0;         // of telemetry.memory.bytes
};

/// The values after a push. Counters and sums of deltas that the payload omits are kept while the subscription is the
/// same, because franz-go sends only those that have changed. A point without a finite value is left out, because Java
/// clients send NaN for a metric without samples. Fails with Errc::malformed.
protocol::Result<ClientValues> read_client_values(const ClientPush& push);

}  // namespace braid::broker
