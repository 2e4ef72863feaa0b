#include "broker/telemetry/telemetry.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "broker/config/excerpt.h"
#include "broker/logging/warn_once.h"
#include "broker/telemetry/limits.h"
#include "protocol/base/errc.h"
#include "protocol/records/decompression.h"

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kClientExpiryCheckInterval{5};

ClientTable::Limits client_table_limits(const Config& config) {
  return {static_cast<std::size_t>(config.integer("telemetry.max.bytes")),
          static_cast<std::size_t>(config.integer("telemetry.memory.bytes")), kClientInstancesMax};
}

protocol::Result<ClientValues> read_compressed_values(ClientPush push, protocol::Codec codec, std::size_t bytes_max) {
  protocol::Decompressor decompressor;
  protocol::Bytes buffer;
  if (!push.payload.empty()) {
    TRY(push.payload, protocol::decompress(codec, push.payload, bytes_max, decompressor, buffer));
  }
  return read_client_values(push);
}

void warn_of_lost_values(const TelemetryClient& client, std::string_view message) {
  warn_once("telemetry", message, {{"client_id", excerpt(client.client_id)}, {"address", client.address}});
}

/// Returns the error, after logging the first of each kind that needs an operator.
protocol::ErrorCode logged_push_error(const TelemetryClient& client, protocol::ErrorCode error) {
  if (error == protocol::ErrorCode::kTelemetryTooLarge)
    warn_of_lost_values(client,
                        "a client's metrics exceed telemetry.max.bytes; raise it or subscribe to fewer metrics");
  if (error == protocol::ErrorCode::kInvalidRecord)
    warn_of_lost_values(client, "a client's metrics cannot be decompressed or are not valid OTLP");
  return error;
}

void warn_of_series_limits(const ClientValues& values) {
  if (values.dropped[static_cast<std::size_t>(SeriesDrop::kInstanceLimit)] > 0)
    warn_of_lost_values(values.client, "a client has more series than are kept; subscribe to fewer metrics");
  if (values.dropped[static_cast<std::size_t>(SeriesDrop::kMemoryLimit)] > 0)
    warn_of_lost_values(values.client,
                        "client metrics exceed telemetry.memory.bytes; raise it or subscribe to fewer metrics");
}

}  // namespace

Telemetry::Telemetry(boost::asio::io_context& loop, const protocol::Clock& clock, const MetadataLog& metadata,
                     Workers& workers, const Config& config)
    : loop_(loop),
      clock_(clock),
      metadata_(metadata),
      workers_(workers),
      table_(client_table_limits(config)),
      expiry_timer_(loop) {}

std::pair<protocol::ErrorCode, ClientSubscription> Telemetry::subscribe(const TelemetryClient& client) {
  ClientSubscription subscription = select(client);
  const protocol::ErrorCode error = table_.admit_get(client, subscription, clock_.now());
  after_change();
  return {error, std::move(subscription)};
}

boost::asio::awaitable<protocol::ErrorCode> Telemetry::push(const TelemetryClient& client, PushHeader header,
                                                            protocol::ByteView payload) {
  const ClientSubscription subscription = select(client);
  const protocol::ErrorCode error = table_.admit_push(client, subscription, header, clock_.now());
  after_change();
  if (error != protocol::ErrorCode::kNone) co_return logged_push_error(client, error);

  std::optional<ReportedClient> previous = table_.find(client.instance_id);
  const ClientPush accepted{client, subscription, payload, previous ? previous->values.get() : nullptr,
                            table_.available_bytes(client.instance_id)};
  const std::size_t bytes_max = table_.limits().payload_bytes_max;
  protocol::Result<ClientValues> values;
  const auto decode = [&] {
    values = read_compressed_values(accepted, static_cast<protocol::Codec>(header.compression_type), bytes_max);
  };
  co_await workers_.finish(loop_, decode);
  previous.reset();

  if (values.has_error()) {
    const bool is_too_large = values.error() == make_error_code(protocol::Errc::too_large);
    co_return logged_push_error(
        client, is_too_large ? protocol::ErrorCode::kTelemetryTooLarge : protocol::ErrorCode::kInvalidRecord);
  }
  warn_of_series_limits(*values);
  if (!subscription.prefixes.empty())
    table_.store(std::make_shared<const ClientValues>(std::move(*values)), clock_.now());
  after_change();
  co_return protocol::ErrorCode::kNone;
}

ClientSubscription Telemetry::select(const TelemetryClient& client) {
  subscriptions_.update(*metadata_.image());
  return subscriptions_.select(client);
}

void Telemetry::after_change() {
  if (auto retired = table_.take_retired(); !retired.empty())
    workers_.run([values = std::move(retired)] mutable { values.clear(); });
  if (is_timer_set_ || table_.statistics().instances == 0) return;
  is_timer_set_ = true;
  expiry_timer_.expires_after(kClientExpiryCheckInterval);
  expiry_timer_.on_expiry([this] {
    is_timer_set_ = false;
    table_.expire(clock_.now());
    after_change();
  });
}

}  // namespace braid::broker
