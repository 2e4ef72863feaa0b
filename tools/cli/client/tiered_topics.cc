#include "tools/cli/client/tiered_topics.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>

#include "broker/config/value.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {
namespace {

boost::json::object tiering_row(const boost::json::object& partition, std::int64_t local_start,
                                std::int64_t last_uploaded) {
  const std::int64_t start = partition.at("start_offset").to_number<std::int64_t>();
  const std::int64_t end = partition.at("end_offset").to_number<std::int64_t>();
  const std::int64_t remote_end = std::max(start, last_uploaded + 1);
  const auto if_uploaded = [&](std::int64_t offset) {
    return remote_end > start ? boost::json::value(offset) : boost::json::value();
  };
  return {{"remote_start_offset", if_uploaded(start)},
          {"remote_end_offset", if_uploaded(remote_end)},
          {"local_start_offset", local_start},
          {"upload_lag", std::max<std::int64_t>(0, end - remote_end)}};
}

}  // namespace

client::ResultsByName<TierOffsets> load_tier_offsets(ClientSession& session, const client::TopicPartitions& topics,
                                                     const client::ResultsByName<client::TopicConfigs>& configs) {
  client::TopicPartitions tiered;
  for (const auto& [name, of_topic] : configs) {
    if (of_topic.has_error()) continue;
    const auto enabled = of_topic->find("remote.storage.enable");
    if (enabled != of_topic->end() && parse_boolean(enabled->second.value.value_or("")).value_or(false))
      tiered.emplace(name, topics.at(name));
  }
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, tiered, {.timestamp = timestamp, .skip_offline = true},
                                session.deadline());
  };
  client::ResultsByName<TierOffsets> results;
  const auto local_starts = list(client::kEarliestLocal);
  for (const auto& [name, starts] : local_starts) {
    if (starts.has_value()) continue;
    results.emplace(name, starts.error());
    tiered.erase(name);
  }
  for (const auto& [name, uploaded] : list(client::kLatestTiered))
    results.emplace(name, uploaded.has_value() ? Outcome<TierOffsets>(TierOffsets{*local_starts.at(name), *uploaded})
                                               : uploaded.error());
  return results;
}

std::string describe_tiering(const Outcome<TierOffsets>& offsets, boost::json::array& partitions) {
  if (offsets.has_error()) return "\nThe tiers are unknown: " + offsets.error().message + "\n";
  const auto& [local_starts, last_uploaded] = *offsets;
  boost::json::array rows;
  for (boost::json::value& each : partitions) {
    boost::json::object& partition = each.as_object();
    const auto index = partition.at("partition").to_number<std::int32_t>();
    partition["tiering"] = nullptr;
    if (!local_starts.contains(index) || !last_uploaded.contains(index) || partition.at("start_offset").is_null() ||
        partition.at("end_offset").is_null())
      continue;  // it has no leader
    boost::json::object row = tiering_row(partition, local_starts.at(index), last_uploaded.at(index));
    partition["tiering"] = row;
    row["partition"] = index;
    rows.emplace_back(std::move(row));
  }
  return "\n" + text_table(rows, {"partition", "remote_start_offset", "remote_end_offset", "local_start_offset",
                                  "upload_lag"});
}

}  // namespace braid::broker
