#include "tools/bench/report/benchmark_output.h"

#include <fmt/core.h>

#include <boost/json.hpp>
#include <string_view>
#include <utility>

#include "protocol/base/control_characters.h"
#include "tools/bench/report/site_output.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

constexpr std::pair<std::string_view, double> kPercentiles[] = {
    {"p50", 50}, {"p90", 90}, {"p99", 99}, {"p99.9", 99.9}, {"max", 100}};

std::string transfer_text(std::string_view label, const Transfer& transfer) {
  return fmt::format("{} {} records in {} s: {} records/s, {} MiB/s\n", label,
                     number_text(static_cast<double>(transfer.records)), number_text(transfer.seconds),
                     number_text(transfer.records_per_second()), number_text(transfer.mib_per_second()));
}

std::string latencies_text(std::string_view label, const Latencies& latencies) {
  std::string text = fmt::format("{:<14}", label);
  for (const auto& [name, percent] : kPercentiles) text += fmt::format("{:>10.3f}", latencies.percentile_ms(percent));
  return text + "\n";
}

boost::json::object transfer_json(const Transfer& transfer) {
  return {{"seconds", transfer.seconds},
          {"requests", transfer.requests},
          {"records", transfer.records},
          {"bytes", transfer.bytes},
          {"records_per_second", transfer.records_per_second()},
          {"mib_per_second", transfer.mib_per_second()},
          {"latency_ms", latencies_json(transfer.latencies)}};
}

}  // namespace

std::string benchmark_text(const BenchOptions& options, const WorkloadResult& result) {
  std::string text =
      fmt::format("Workload: --partitions {} {}\n\n", options.topic.partitions, workload_options(options.workload));
  if (result.produced) text += transfer_text("Produced", *result.produced);
  if (result.consumed) text += transfer_text("Consumed", *result.consumed);
  for (const Transfer& reread : result.rereads) text += transfer_text("Consumed again", reread);
  if (result.reconnects > 0) text += fmt::format("Reconnected {} time(s) to follow the leaders\n", result.reconnects);
  if (result.reconnects > 0 && result.produced)
    text += fmt::format("The longest pause in the writes to a partition was {} s\n",
                        number_text(result.produced->longest_pause_seconds));
  text += fmt::format("\n{:<14}", "Latency in ms");
  for (const auto& [name, percent] : kPercentiles) text += fmt::format("{:>10}", name);
  text += '\n';
  if (result.produced)
    text += latencies_text(options.workload.produce.acks == 0 ? "Socket write" : "Produce", result.produced->latencies);
  if (result.consumed) text += latencies_text("Fetch", result.consumed->latencies);
  if (result.end_to_end) text += latencies_text("End to end", *result.end_to_end);
  if (options.workload.consume.verify) text += "\nVerified: the records read equal the records written.\n";
  return text;
}

std::string benchmark_json(const BenchOptions& options, const WorkloadResult& result) {
  boost::json::object document{{"mode", kModeNames[static_cast<std::size_t>(options.workload.mode)]},
                               {"partitions", options.topic.partitions},
                               {"replication_factor", options.topic.replication_factor},
                               {"reconnects", result.reconnects},
                               {"workload", workload_options(options.workload)},
                               {"verified", options.workload.consume.verify}};
  if (result.produced) document["produced"] = transfer_json(*result.produced);
  if (result.produced) document["longest_pause_seconds"] = result.produced->longest_pause_seconds;
  if (result.consumed) document["consumed"] = transfer_json(*result.consumed);
  boost::json::array rereads;
  for (const Transfer& reread : result.rereads) rereads.push_back(transfer_json(reread));
  if (!rereads.empty()) document["consumed_again"] = std::move(rereads);
  if (result.end_to_end) document["end_to_end_ms"] = latencies_json(*result.end_to_end);
  return protocol::printable_json(boost::json::serialize(document)) + "\n";
}

std::string benchmark_text(const BenchOptions& options, const SiteResult& result) {
  return fmt::format("Site with {}\n{}", partitions_text(options.topic.partitions), site_text(result));
}

std::string benchmark_json(const BenchOptions& options, const SiteResult& result) {
  boost::json::object document = site_json(result);
  document["mode"] = "site";
  document["partitions"] = options.topic.partitions;
  document["replication_factor"] = options.topic.replication_factor;
  document["verified"] = options.workload.consume.verify;
  return protocol::printable_json(boost::json::serialize(document)) + "\n";
}

boost::json::object latencies_json(const Latencies& latencies) {
  boost::json::object object;
  object["count"] = latencies.count();
  for (const auto& [name, percent] : kPercentiles) object[name] = latencies.percentile_ms(percent);
  return object;
}

}  // namespace braid::bench
