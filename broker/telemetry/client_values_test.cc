#include "broker/telemetry/client_values.h"

#include <gtest/gtest.h>

#include <cmath>
#include <protozero/pbf_writer.hpp>
#include <random>
#include <string>
#include <vector>

#include "broker/telemetry/limits.h"

namespace braid::broker::client_values_test {
namespace {

using Lines = std::vector<std::string>;

std::string nested(std::uint32_t field, const std::string& content) {
  std::string bytes;
  protozero::pbf_writer(bytes).add_string(field, content);
  return bytes;
}

std::string attribute(const std::string& key, const std::string& value) {
  return nested(7, nested(1, key) + nested(2, nested(1, value)));
}

std::string point(double value, const std::string& further_fields = "") {
  std::string bytes;
  protozero::pbf_writer(bytes).add_double(4, value);
  return nested(1, bytes + further_fields);
}

std::string gauge(const std::string& name, const std::string& points) {
  return nested(2, nested(1, name) + nested(5, points));
}

std::string sum(const std::string& name, std::string points, bool is_delta = false, bool is_monotonic = true) {
  protozero::pbf_writer out(points);
  out.add_enum(2, is_delta ? 1 : 2);
  out.add_bool(3, is_monotonic);
  return nested(2, nested(7, points) + nested(1, name));
}

std::string payload(const std::string& metrics) { return nested(1, nested(2, metrics)); }

protocol::Result<ClientValues> decoded(const std::string& bytes, const ClientValues* previous = nullptr,
                                       const char* prefix = "*") {
  const TelemetryClient client;
  const ClientSubscription subscription{.prefixes = {prefix}};
  return read_client_values({client, subscription, protocol::as_bytes(bytes), previous, SIZE_MAX});
}

ClientValues values_of(const std::string& metrics, const ClientValues* previous = nullptr) {
  return decoded(payload(metrics), previous).value();
}

Lines lines(const ClientValues& values) {
  Lines result;
  for (const auto& [key, sample] : values.series) {
    std::string line = key.name;
    for (const auto& [name, value] : key.labels) line.append(" ").append(name).append("=").append(value);
    result.push_back(line + " " + std::to_string(std::llround(sample.value)));
  }
  return result;
}

std::uint64_t dropped(const ClientValues& values, SeriesDrop reason) {
  return values.dropped[static_cast<std::size_t>(reason)];
}

TEST(TelemetryValues, HaveIntegersDoublesAndTypedAttributes) {
  std::string integer;
  protozero::pbf_writer(integer).add_sfixed64(6, -5);
  const std::string node = nested(7, nested(1, "node.id") + nested(2, "\x18\x03"));
  const std::string flag = nested(7, nested(1, "leader") + nested(2, "\x10\x01"));
  const std::string resource = nested(1, nested(1, nested(1, "group_id") + nested(2, nested(1, "billing"))));
  const std::string metrics =
      gauge("org.apache.kafka.x", nested(1, integer + node + flag) + point(2, attribute("topic", "t"))) +
      nested(99, "unknown");

  const ClientValues values = decoded(nested(1, resource + nested(2, metrics))).value();
  EXPECT_EQ(lines(values), (Lines{"org_apache_kafka_x leader=true node_id=3 -5", "org_apache_kafka_x topic=t 2"}));
  EXPECT_EQ(values.attributes, (ClientLabels{{"group_id", "billing"}}));
}

TEST(TelemetryValues, AddUpDeltasAndReplaceOtherValues) {
  const std::string both =
      sum("delta", point(3), true) + sum("cumulative", point(3)) + sum("level", point(-3), true, false);
  const ClientValues first = values_of(both + gauge("gone", point(1)) + sum("idle", point(4), true));
  const ClientValues second = values_of(both, &first);
  EXPECT_EQ(lines(second),
            (Lines{"client_cumulative_total 3", "client_delta_total 6", "client_idle_total 4", "client_level -6"}));

  const ClientValues third = values_of(sum("delta", point(-1), true), &second);
  EXPECT_EQ(third.series.at({.name = "client_delta_total"}).value, 6) << "a counter does not decrease";
  EXPECT_EQ(dropped(third, SeriesDrop::kInvalid), 1U);
}

TEST(TelemetryValues, KeepOmittedCountersUntilTheSubscriptionChanges) {
  ClientValues first = values_of(sum("cumulative", point(3)) + sum("delta", point(4), true) + gauge("gone", point(1)));
  EXPECT_EQ(lines(values_of("", &first)), (Lines{"client_cumulative_total 3", "client_delta_total 4"}));
  ++first.subscription_id;
  EXPECT_EQ(lines(values_of("", &first)), Lines{});
}

TEST(TelemetryValues, HaveValidAndDistinctNames) {
  const std::string labels = attribute("client.id", "x\n\xff") + attribute("1", "a") + attribute("a.b", "first") +
                             attribute("a-b", "second") + attribute("empty", "");
  const ClientValues values = values_of(gauge("a.b", point(1)) + gauge("a-b", point(2, attribute("empty", ""))) +
                                        gauge("a.total", point(3)) + sum("a", point(4)) + gauge("l", point(5, labels)));
  EXPECT_EQ(lines(values), (Lines{"client_a_b 1", "client_a_total 4", "client_a_total_value 3",
                                  "client_l a_b=first attribute_1=a attribute_client_id=x \uFFFD 5"}));
  EXPECT_EQ(dropped(values, SeriesDrop::kDuplicate), 1U);
}

TEST(TelemetryValues, LeaveOutAndCountWhatCannotBeShown) {
  const std::string too_long(kTelemetryTextBytesMax + 1, 'x');
  std::string too_many;
  for (std::size_t i = 0; i <= kTelemetryAttributesMax; ++i) too_many += attribute(std::to_string(i), "v");
  const std::string without_value = point(NAN) + point(INFINITY) + point(1, "\x40\x01") + nested(1, "");
  const std::string invalid = point(1, too_many) + point(1, attribute(too_long, "v")) +
                              point(1, attribute("k", too_long)) + point(1, attribute("", "v"));
  const std::string metrics = gauge("x", without_value + invalid) + gauge(too_long, point(1)) + gauge("", point(1)) +
                              gauge("y", point(1)) + nested(2, nested(1, "x") + nested(9, ""));

  const ClientValues values = decoded(payload(metrics), nullptr, "x").value();
  EXPECT_EQ(lines(values), Lines{});
  EXPECT_EQ(values.dropped, (SeriesDropCounts{1, 1, 6, 0, 0, 0}));
}

TEST(TelemetryValues, AreBoundedAndTheirIndicatorsCoverWhatWasDropped) {
  std::string points;
  for (std::size_t i = 0; i < kSeriesPerInstanceMax; ++i) points += point(1, attribute("n", std::to_string(i)));
  const std::string prefix = "org.apache.kafka.producer.";
  const ClientValues values = values_of(
      gauge("filler", points) +
      gauge(prefix + "node.request.latency.avg", point(9, attribute("n", "1")) + point(4, attribute("n", "2"))) +
      sum(prefix + "record.error.total", point(2)) + sum(prefix + "topic.record.error.total", point(2)) +
      sum(prefix + "failed.authentication.total", point(1)));
  EXPECT_EQ(values.series.size(), kSeriesPerInstanceMax);
  EXPECT_EQ(dropped(values, SeriesDrop::kInstanceLimit), 5U);
  EXPECT_EQ(values.indicators, (decltype(values.indicators){9, std::nullopt, 3}));
}

TEST(TelemetryValues, SurviveTruncatedAndDamagedPayloads) {
  const std::string good = payload(gauge("a", point(1, attribute("k", "v"))) + sum("b", point(2), true));
  for (std::size_t size = 1; size < good.size(); ++size) EXPECT_TRUE(decoded(good.substr(0, size)).has_error()) << size;
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed): the test is deterministic
  for (int round = 0; round < 2000; ++round) {
    std::string damaged = good;
    damaged[random() % damaged.size()] = static_cast<char>(random());
    const auto values = decoded(damaged);
    EXPECT_TRUE(values.has_value() ? values->series.size() <= 2 : values.error() == protocol::Errc::malformed) << round;
  }
}

}  // namespace
}  // namespace braid::broker::client_values_test
