#include "tools/cli/client/tiered_topics.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>

#include "broker/client/offsets.h"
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

std::string describe_tiering(ClientSession& session, const client::TopicMetadata& topic,
                             const client::TopicConfigs& configs, boost::json::array& partitions) {
  const auto enabled = configs.find("remote.storage.enable");
  if (enabled == configs.end() || !parse_boolean(enabled->second.value.value_or("")).value_or(false)) return {};
  const auto list = [&](std::int64_t timestamp) {
    return client::list_offsets(session.cluster, topic.name, topic.all_partitions(),
                                {.timestamp = timestamp, .skip_offline = true}, session.deadline());
  };
  const auto local_starts = list(client::kEarliestLocal);
  const auto last_uploaded = local_starts.has_value() ? list(client::kLatestTiered) : local_starts;
  if (last_uploaded.has_error()) return "\nThe tiers are unknown: " + last_uploaded.error().message + "\n";

  boost::json::array rows;
  for (boost::json::value& each : partitions) {
    boost::json::object& partition = each.as_object();
    const auto index = partition.at("partition").to_number<std::int32_t>();
    partition["tiering"] = nullptr;
    if (!local_starts->contains(index) || !last_uploaded->contains(index) || partition.at("start_offset").is_null() ||
        partition.at("end_offset").is_null())
      continue;  // it has no leader
    boost::json::object row = tiering_row(partition, local_starts->at(index), last_uploaded->at(index));
    partition["tiering"] = row;
    row["partition"] = index;
    rows.emplace_back(std::move(row));
  }
  return "\n" + text_table(rows, {"partition", "remote_start_offset", "remote_end_offset", "local_start_offset",
                                  "upload_lag"});
}

}  // namespace braid::broker
