#include "tools/cli/restore_metadata.h"

#include <fmt/format.h>
#include <boost/asio/co_spawn.hpp>
#include <chrono>
#include <exception>
#include <string>

#include "broker/cluster/service/metadata_restore.h"
#include "broker/directories/disks/directory_survey.h"
#include "broker/logging/log.h"
#include "broker/partition/data_directory.h"
#include "broker/runtime/system_clock.h"
#include "broker/transport/tls_context.h"
#include "storage/env/posix_file_system.h"
#include "storage/files/store_lock.h"
#include "storage/inspect/json_row.h"
#include "storage/layout/overlay_file_system.h"
#include "tools/cli/directory_list.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/offline_metadata.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

int restore_failed(std::string_view problem, int exit_code = kExitFailure) {
  log(LogLevel::kError, "restore", fmt::format("cannot restore the metadata: {}", problem));
  return exit_code;
}

std::string restore_summary(const HistoryHead& head, const MetadataImage& image, bool json) {
  if (!json)
    return fmt::format(
        "Restored {} topics with {} partitions of cluster {}. Start all brokers: a partition is served once all its "
        "replicas are back.\n",
        image.by_name.size(), image.partition_count, head.cluster_id);
  storage::JsonRow row;
  row.text("cluster_id", head.cluster_id);
  row.number("generation", head.position.generation);
  row.number("topics", static_cast<std::int64_t>(image.by_name.size()));
  row.number("partitions", static_cast<std::int64_t>(image.partition_count));
  return row.line() + "\n";
}

int publish_restored(const MetadataState& copy, HistoryPosition position, const Config& config, bool json) {
  const ClusterSettings settings = cluster_settings(config);
  std::shared_ptr<const TlsContext> tls;
  if (settings.etcd_uses_tls()) {
    const auto loaded = load_client_tls(config, "cluster.etcd.");
    if (loaded.has_error()) return restore_failed(loaded.error().message, kExitUsage);
    tls = *loaded;
  }
  boost::asio::io_context loop;
  EtcdClient etcd(loop, settings.etcd_endpoints, tls);
  Outcome<HistoryHead> outcome;
  boost::asio::co_spawn(loop, restore_history(etcd, settings, copy, position),
                        [&](const std::exception_ptr& /*none is thrown*/, const auto& result) { outcome = result; });
  loop.run();
  if (outcome.has_error()) return restore_failed(outcome.error().message);
  return print(restore_summary(*outcome, *copy.image(), json));
}

}  // namespace

int restore_metadata(const BrokerSettings& settings, const Config& config, bool json) {
  if (cluster_settings(config).etcd_endpoints.empty())
    return restore_failed("cluster.etcd.endpoints is not set", kExitUsage);
  const auto survey = survey_directories(settings.storage.log_dirs, kOfflineSurveyTimeout);
  if (survey.has_error()) return restore_failed(survey.error().message);
  const std::string& directory = survey->metadata().path;
  const auto files = storage::open_posix_file_system(directory + "/shard-0");
  if (files.has_error() && !storage::is_missing(files.error()))
    return restore_failed(fmt::format("cannot open {}: {}", directory, files.error().message()));
  if (files.has_error() || !storage::detect_layout(**files))
    return restore_failed(directory + " is not a Braid data directory");
  const auto lock = storage::lock_store(**files);
  if (lock.has_error())
    return restore_failed(
        fmt::format("cannot lock {}: {}; the broker must be stopped", directory, lock.error().message()));

  const SystemClock clock;
  storage::OverlayFileSystem overlay(**files);  // recovery must not change the directory
  storage::OpenReport report;
  const auto opened = storage::open_store(overlay, store_options(settings.storage, clock), report);
  if (opened.has_error()) return restore_failed(fmt::format("cannot open {}: {}", directory, report.error));
  const auto stored = load_offline_metadata(opened->store());
  if (stored.has_error())
    return restore_failed(fmt::format("cannot read the metadata in {}: {}", directory, stored.error().message()));
  if (!stored->membership()) return restore_failed(directory + " has never been part of a cluster");
  return publish_restored(stored->state(), stored->membership()->position, config, json);
}

}  // namespace braid::broker
