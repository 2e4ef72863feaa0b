#include "broker/directories/testing/directory_simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <tuple>

#include "broker/directories/testing/cleaning_audit.h"
#include "broker/directories/testing/clients/simulated_producer.h"
#include "broker/directories/testing/directory_faults.h"
#include "broker/directories/testing/flood.h"
#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/file_search.h"
#include "broker/directories/testing/machine/journal.h"
#include "broker/directories/testing/quiet_partitions.h"
#include "broker/directories/testing/site_load.h"
#include "broker/partition/hosted_store.h"
#include "broker/replication/service/side_files.h"
#include "protocol/records/record_batch.h"
#include "storage/limits.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {
namespace {

using namespace std::chrono_literals;

constexpr int kEpisodesPerRun = 6;
/// An episode with a flood costs several ordinary ones.
constexpr int kEpisodesOnSmallVolumes = 4;
constexpr std::size_t kSimulatedPartitionsMin = 5;
constexpr std::chrono::seconds kRunCpuTimeMax{100};
constexpr std::int32_t kQuietPartitionsPerCpuSecond = 20;

bool tree_contains(storage::FileSystem& files, const std::string& path, std::string_view text) {
  bool is_found = false;
  visit_files(files, path, [&](const std::string&, storage::File& file) {
    is_found = is_found || whole_content(file).find(text) != std::string::npos;
  });
  return is_found;
}

/// A read may return fewer batches than its limit allows, so this reads until the end of the log.
bool stores_batch(storage::LogStore& store, storage::PartitionId stored, const NamedPartition& partition,
                  std::uint64_t serial) {
  const storage::PartitionView view = store.view(stored);
  const auto is_wanted = [&](protocol::ByteView batch) { return serial_in(batch, partition) == serial; };
  for (storage::Offset from = view.start; from < view.end;) {
    const auto plan = store.plan_read(stored, {from, view.end, std::size_t{64} << 20});
    if (plan.has_error()) return false;
    const auto read = store.read(*plan);
    if (read.has_error() || read->batches.empty()) return false;
    if (std::ranges::any_of(read->batches, is_wanted)) return true;
    from = storage::Offset{protocol::RecordBatch(read->batches.back()).last_offset() + 1};
  }
  return false;
}

std::set<NamedPartition> partitions_reported_lost(const std::string& journal) {
  constexpr std::string_view kTopicField = " topic=";
  constexpr std::string_view kPartitionField = " partition=";
  std::set<NamedPartition> found;
  std::istringstream lines(journal);
  for (std::string line; std::getline(lines, line);) {
    const std::size_t topic = line.find(kTopicField);
    const std::size_t index = line.find(kPartitionField, topic);
    if (line.find("records are lost") == std::string::npos || index == std::string::npos) continue;
    found.insert({line.substr(0, index).substr(topic + kTopicField.size()),
                  std::stoi(line.substr(index + kPartitionField.size()))});
  }
  return found;
}

/// One run: episodes of load with a fault in the middle, each followed by an audit of the idle broker.
class DirectorySimulation {
 public:
  DirectorySimulation(std::uint64_t seed, const std::string& layout, std::int32_t quiet_partition_count)
      : site_(seed, layout, quiet_partition_count) {}

  /// Ends after the first episode with a violation, because later ones would mostly follow from it.
  void run() {
    const SiteScenario& scenario = site_.scenario;
    count_event(scenario.has_small_volumes ? "runs on small volumes" : "runs on large volumes", scenario.text());
    if (scenario.relocates_scattered && !scenario.has_small_volumes && !scenario.cleans_topics)
      count_event("runs that must relocate");
    site_.start_broker();
    for (int left = scenario.has_small_volumes ? kEpisodesOnSmallVolumes : kEpisodesPerRun;
         left > 0 && !has_violations(); --left) {
      run_episode(left == 1);
      write_tallies();
    }
    if (!has_violations()) audit_idleness(site_);
    if (has_violations()) return list_files();
    faults_.restart();
    recover();
    audit();
  }

 private:
  void run_episode(bool is_last) {
    journal_begin_ = own_journal().size();
    while (site_.admin.partitions().size() < kSimulatedPartitionsMin) site_.add_topic(2);
    apply_topics();
    // They follow the first topics, which would otherwise avoid their directory.
    if (std::ssize(site_.quiet_partitions) < site_.scenario.quiet_partition_count) create_quiet_partitions(site_);
    std::optional<Flood> flood;
    if (site_.scenario.has_small_volumes && site_.random.chance(2, 3)) flood.emplace(site_);
    load_with_fault(flood);
    recover();
    audit();
    if (has_violations()) return;
    if (flood) {
      flood->free_all();
    } else if (site_.random.chance(3, 4)) {
      delete_records();
      if (site_.scenario.layout == "commitlog") reuse_files();
    }
    if (!site_.quiet_partitions.empty() && site_.random.chance(1, 3)) delete_quiet_records(site_);
    if (!has_violations() && (is_last || site_.random.chance(1, 3))) audit_cleaning(site_);
  }

  void load_with_fault(std::optional<Flood>& flood) {
    using enum SimulatedProducer::Kind;
    site_.volumes.stalls().set_enabled(true);
    site_.volumes.stalls().arm(site_.scenario.stalls_per_episode);
    // Without other clients, files die whole. With them, most files need the cleaner.
    if (flood && site_.random.chance(1, 2)) flood->stay_nearly_full();
    SiteLoad load(site_);
    for (const auto kind : {kIdempotent, kIdempotent, kTransactionsV1, kTransactionsV1, kTransactionsV2})
      load.add_producer(kind, site_.admin.partitions());
    if (!site_.quiet_partitions.empty()) load.add_producer(kQuiet, site_.quiet_partitions);
    if (!flood || site_.random.chance(1, 2)) load.add_operator(!flood);
    if (flood && site_.random.chance(1, 6)) flood->stay_nearly_full();
    if (flood) flood->fill(load);
    watch_relocation(1500ms);
    for (const NamedPartition& partition : std::set(site_.admin.partitions())) site_.consumer.stall(partition);
    // A copy that is set aside could keep a flooded volume full, whatever the operator deletes.
    faults_.inject_one(site_.scenario.destroys_directories && !flood);
    watch_relocation(1200ms);
    if (flood) {
      await_directories();
      site_.volumes.stalls().arm(site_.scenario.stalls_per_episode);
      flood->free_in_steps();
    }
    site_.volumes.stalls().set_enabled(false);
  }

  /// For the reader of a failed run's journal.
  void list_files() {
    for (const std::string& directory : site_.paths)
      visit_files(*site_.volumes.disk(directory).files, "", [&](const std::string& path, storage::File& file) {
        fmt::print(stderr, "file {}/{}: {} bytes, {} allocated\n", directory, path, *file.size(),
                   *file.allocated_bytes());
      });
  }

  /// Lets time pass, and counts the moves out of the active log file. Relocation for space empties only sealed files.
  void watch_relocation(std::chrono::milliseconds duration) {
    constexpr std::chrono::milliseconds kSampleInterval{50};
    // By store, partition and file: an offset from which on the partition's records are in that file.
    std::map<std::tuple<std::size_t, std::uint32_t, std::int64_t>, storage::Offset> marks;
    for (; duration > 0ms; duration -= kSampleInterval) {
      pass_time(kSampleInterval);
      if (site_.scenario.layout != "commitlog" || site_.scenario.has_small_volumes) continue;
      for (const Partition* const partition : site_.broker.node()->registry.partitions()) {
        if (partition->topic().name == kQuietTopic && partition->place().index > 0) continue;  // one stands for all
        HostedStore& store = partition->store();
        if (store.failed() || partition->settings().cleaning.compacts) continue;
        const storage::PartitionId stored = partition->place().stored;
        const std::int64_t file = store.appended_end().value / store.log().file_bytes();
        storage::Offset& mark =
            marks.try_emplace(std::make_tuple(store.index(), stored.value, file), partition->view().end).first->second;
        const auto* const tracked = store.parts().relocation->table().find(stored);
        if (tracked == nullptr || tracked->segment_bytes == 0 || tracked->entry->boundary <= mark) continue;
        mark = tracked->entry->boundary;
        count_event("automatic relocations", partition->topic().name);
        if (!site_.scenario.relocates_scattered && !may_erase())
          report_violation("commitlog.relocate=space leaves the active file alone", partition->topic().name);
      }
    }
  }

  /// Erasure also moves records out of the active file, which it rolls at the same time.
  bool may_erase() const {
    const std::int64_t elapsed_ms = virtual_wall_now().milliseconds - began_ms_;
    return site_.history.has_segment_ms_within(elapsed_ms + kSimulatedSegmentMs.back() + site_.scenario.moving_ms);
  }

  void await_directories() {
    const auto is_online = [](const LogDirectory& each) { return each.store != nullptr && !each.store->failed(); };
    if (!poll_until([&] { return std::ranges::all_of(site_.broker.node()->stores.directories(), is_online); },
                    kRecoveryPatience))
      report_violation("a healthy directory returns", "");
  }

  void apply_topics() {
    if (!poll_until([this] { return site_.admin.apply(); }, kRecoveryPatience))
      report_violation("topics can be created and deleted", "");
  }

  /// Waits for all directories and partitions. A restored directory may lack partitions, whose topics are then deleted.
  void recover() {
    await_directories();
    apply_topics();
    for (const NamedPartition& partition : std::set(site_.admin.partitions())) {
      const auto is_available = [&] {
        return !site_.admin.partitions().contains(partition) || site_.consumer.offsets(partition);
      };
      if (poll_until(is_available, site_.has_restored ? 3s : kRecoveryPatience)) continue;
      if (!site_.has_restored) report_violation("a partition returns with its directory", partition.text());
      count_event("partitions missing after a restore", partition.text());
      site_.admin.remove_topic(partition.topic);
    }
    apply_topics();
    site_.has_restored = false;
  }

  void audit() {
    site_.consumer.check_stalled();
    for (const NamedPartition& partition : site_.admin.partitions()) {
      const auto is_stable = [&] {
        const std::optional<PartitionOffsets> offsets = site_.consumer.offsets(partition);
        if (offsets && offsets->stable < offsets->end) pass_time(1s);
        return offsets && offsets->stable == offsets->end;
      };
      if (!poll_until(is_stable, kRecoveryPatience)) report_violation("every transaction ends", partition.text());
    }
    const std::string journal = own_journal(journal_begin_);
    const std::set<NamedPartition> reported = partitions_reported_lost(journal);
    const History::Evidence evidence{
        [&](const NamedPartition& partition) { return reported.contains(partition); },
        [&](const NamedPartition& partition, std::uint64_t serial) { return is_set_aside(partition, serial); }};
    for (const NamedPartition& partition : site_.admin.partitions()) {
      const std::optional<ServedPartition> served = site_.consumer.read_available(partition);
      if (!served) continue;
      site_.history.audit(partition, *served, evidence);
      count_event("batches audited", partition.text(), served->batches.size());
    }
    if (!site_.quiet_partitions.empty()) audit_quiet_partitions(site_, evidence);
    if (!poll_until([this] { return site_.groups.audit(); }, 10s)) report_violation("offsets can be fetched", "");
  }

  /// Whether a file of discarded records holds the batch, or a stored partition that is not served.
  bool is_set_aside(const NamedPartition& partition, std::uint64_t serial) {
    Node& node = *site_.broker.node();
    for (const LogDirectory& directory : node.stores.directories()) {
      if (directory.store == nullptr) continue;
      if (tree_contains(*site_.volumes.disk(directory.path).files, std::string(kDiscardedDirectory),
                        batch_label(partition, serial)))
        return true;
      storage::LogStore& store = directory.store->log();
      for (const storage::PartitionId stored : store.partitions()) {
        const storage::PartitionView view = store.view(stored);
        const Partition* const served = node.registry.find(view.topic, view.queue.value);
        if (view.name != partition.topic || (served != nullptr && &served->store() == directory.store)) continue;
        if (stores_batch(store, stored, partition, serial)) return true;
      }
    }
    return false;
  }

  /// Frees files, which later writes reuse.
  void delete_records() {
    for (const NamedPartition& partition : site_.admin.partitions()) {
      const std::optional<PartitionOffsets> offsets = site_.consumer.offsets(partition);
      if (!offsets) continue;
      const std::int64_t below =
          std::max(offsets->start, offsets->end - static_cast<std::int64_t>(site_.random.below(4)));
      if (!site_.admin.delete_records(partition, below)) report_violation("records can be deleted", partition.text());
    }
  }

  /// Writes past the preallocated blocks of a store that was opened again, and so into a file that was freed.
  void reuse_files() {
    PartitionRegistry& registry = site_.broker.node()->registry;
    const std::vector<Partition*> all = registry.partitions();
    const auto is_reopened = [&](const Partition* each) {
      return each->store().index() >= site_.paths.size() && each->topic().name != kQuietTopic;
    };
    const auto found = std::ranges::find_if(all, is_reopened);
    if (found == all.end()) return;
    const NamedPartition partition{(*found)->topic().name, (*found)->place().index};
    count_event("bursts of writes into reused files", partition.text());
    pass_time(1s);
    constexpr std::int64_t kBatchBytes = 40'000;
    for (std::int64_t left = storage::kPreparedBytesMin * 5 / 4; left > 0; left -= kBatchBytes)
      write_plain_batch(site_.broker, site_.history, partition, kBatchBytes);
    site_.consumer.check_stalled();
    delete_records();
  }

  SimulatedSite site_;
  DirectoryFaults faults_{site_};
  const std::int64_t began_ms_ = virtual_wall_now().milliseconds;
  std::size_t journal_begin_ = 0;  // of the current episode
};

}  // namespace

SimulationOutcome simulate_directories(std::uint64_t seed, const std::string& layout,
                                       std::int32_t quiet_partition_count) {
  const std::chrono::seconds cpu_time_max = kRunCpuTimeMax + quiet_partition_count / kQuietPartitionsPerCpuSecond * 1s;
  return run_forked(seed, cpu_time_max, [&] {
    DirectorySimulation simulation(seed, layout, quiet_partition_count);
    simulation.run();
    end_forked_run();
  });
}

}  // namespace braid::broker
