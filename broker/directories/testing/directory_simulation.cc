#include "broker/directories/testing/directory_simulation.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <set>
#include <sstream>
#include <thread>
#include <tuple>

#include "broker/directories/testing/deterministic_threads.h"
#include "broker/directories/testing/directory_faults.h"
#include "broker/directories/testing/journal.h"
#include "broker/directories/testing/simulated_producer.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/replication/service/side_files.h"
#include "broker/testing/test_requests.h"
#include "protocol/records/record_batch.h"
#include "storage/env/descriptor.h"
#include "storage/limits.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {
namespace {

using namespace std::chrono_literals;

constexpr int kEpisodesPerRun = 6;
constexpr std::size_t kSimulatedPartitionsMax = 7;
/// Longer than a transaction's timeout, and than the pauses between attempts to open a directory.
constexpr std::chrono::seconds kRecoveryPatience{90};
/// Ends a run that spins. A limit on real time would depend on the machine's load.
constexpr rlim_t kRunCpuSecondsMax = 100;

bool tree_contains(storage::FileSystem& files, const std::string& path, std::string_view text) {
  if (const auto entries = files.list(path); entries.has_value())
    return std::ranges::any_of(*entries,
                               [&](const auto& each) { return tree_contains(files, path + "/" + each.name, text); });
  const auto file = files.open(path, {});
  if (file.has_error()) return false;
  std::string content(*(*file)->size(), '\0');
  return (*file)->read(0, std::as_writable_bytes(std::span(content))).has_value() &&
         content.find(text) != std::string::npos;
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

/// One run: episodes of load with a fault in the middle, each followed by an audit of the idle broker.
class DirectorySimulation {
 public:
  DirectorySimulation(std::uint64_t seed, const std::string& layout) : site_(seed, layout) {}

  void run() {
    if (site_.relocates_scattered) count_event("runs with automatic relocation");
    site_.start_broker();
    site_.admin.add_topic(2);
    site_.admin.add_topic(2);
    site_.admin.apply();
    for (int episode = 0; episode < kEpisodesPerRun; ++episode) {
      journal_begin_ = own_journal().size();
      load_with_fault();
      recover();
      audit();
      if (site_.random.chance(3, 4)) {
        delete_records();
        if (site_.layout == "commitlog") reuse_files();
      }
    }
  }

 private:
  void load_with_fault() {
    using enum SimulatedProducer::Kind;
    is_loaded_ = true;
    std::vector<std::thread> clients;
    for (const auto kind : {kIdempotent, kIdempotent, kTransactionsV1, kTransactionsV1, kTransactionsV2}) {
      SimulatedProducer producer({site_.broker, site_.history, site_.admin.partitions(), is_loaded_}, kind,
                                 fmt::format("producer-{}", clients.size()), site_.random.next());
      clients.emplace_back([own = std::move(producer)]() mutable { own.run(); });
    }
    clients.emplace_back([this] { administer(); });
    watch_relocation(1500ms);
    for (const NamedPartition& partition : std::set(site_.admin.partitions())) site_.consumer.stall(partition);
    faults_.inject_one();
    watch_relocation(1200ms);
    is_loaded_ = false;
    for (std::thread& client : clients) client.join();
  }

  /// Lets time pass, and counts the moves out of the active log file. Relocation for space empties only sealed files.
  void watch_relocation(std::chrono::milliseconds duration) {
    constexpr std::chrono::milliseconds kSampleInterval{50};
    // By store, partition and file: an offset from which on the partition's records are in that file.
    std::map<std::tuple<std::size_t, std::uint32_t, std::int64_t>, storage::Offset> marks;
    for (; duration > 0ms; duration -= kSampleInterval) {
      pass_time(kSampleInterval);
      if (site_.layout != "commitlog") continue;
      for (const Partition* const partition : site_.broker.node()->registry.partitions()) {
        HostedStore& store = partition->store();
        if (store.failed()) continue;
        const storage::PartitionId stored = partition->place().stored;
        const std::int64_t file = store.appended_end().value / store.log().file_bytes();
        storage::Offset& mark =
            marks.try_emplace(std::make_tuple(store.index(), stored.value, file), partition->view().end).first->second;
        const auto* const tracked = store.parts().relocation->table().find(stored);
        if (tracked == nullptr || tracked->segment_bytes == 0 || tracked->entry->boundary <= mark) continue;
        mark = tracked->entry->boundary;
        count_event("automatic relocations", partition->topic().name);
        if (!site_.relocates_scattered)
          report_violation("commitlog.relocate=space leaves the active file alone", partition->topic().name);
      }
    }
  }

  void administer() {
    for (; is_loaded_; site_.pause(1000ms)) {
      const NamedPartition partition = site_.choose(site_.admin.partitions());
      const std::uint64_t choice = site_.random.below(20);
      if (choice == 0 && site_.admin.partitions().size() < kSimulatedPartitionsMax) {
        site_.admin.add_topic(1);
      } else if (choice == 1 && site_.admin.partitions().size() >= kSimulatedPartitionsMax) {
        site_.admin.remove_topic(partition.topic);
      } else if (choice < 6) {
        site_.consumer.read_all(partition);
      } else if (site_.admin.move(partition, site_.choose(site_.paths))) {
        count_event("moves", partition.text());
      }
      site_.admin.apply();
    }
  }

  /// Waits for all directories and partitions. A restored directory may lack partitions, whose topics are then deleted.
  void recover() {
    const auto is_online = [](const LogDirectory& each) { return each.store != nullptr && !each.store->failed(); };
    if (!poll_until([&] { return std::ranges::all_of(site_.broker.node()->stores.directories(), is_online); },
                    kRecoveryPatience))
      report_violation("a healthy directory returns", "");
    const auto apply = [this] {
      if (!poll_until([this] { return site_.admin.apply(); }, kRecoveryPatience))
        report_violation("topics can be created and deleted", "");
    };
    apply();
    for (const NamedPartition& partition : std::set(site_.admin.partitions())) {
      const auto is_available = [&] {
        return !site_.admin.partitions().contains(partition) || site_.consumer.offsets(partition);
      };
      if (poll_until(is_available, site_.has_restored ? 3s : kRecoveryPatience)) continue;
      if (!site_.has_restored) report_violation("a partition returns with its directory", partition.text());
      count_event("partitions missing after a restore", partition.text());
      site_.admin.remove_topic(partition.topic);
    }
    apply();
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
    const History::Evidence evidence{
        [&](const NamedPartition& partition) { return mentions(journal, "records are lost", partition); },
        [&](const NamedPartition& partition, std::uint64_t serial) { return is_set_aside(partition, serial); }};
    for (const NamedPartition& partition : site_.admin.partitions()) {
      std::optional<ServedBatches> served;
      if (!poll_until([&] { return (served = site_.consumer.read_all(partition)).has_value(); }, 10s)) {
        report_violation("an available partition can be read", partition.text());
        continue;
      }
      site_.history.audit(partition, *served, evidence);
      count_event("batches audited", partition.text(), served->size());
    }
  }

  static bool mentions(const std::string& journal, std::string_view words, const NamedPartition& partition) {
    const std::string fields = fmt::format(" topic={} partition={} ", partition.topic, partition.index);
    std::istringstream lines(journal);
    for (std::string line; std::getline(lines, line);)
      if (line.find(words) != std::string::npos && line.find(fields) != std::string::npos) return true;
    return false;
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
    const auto is_reopened = [&](const Partition* each) { return each->store().index() >= site_.paths.size(); };
    const auto found = std::ranges::find_if(all, is_reopened);
    if (found == all.end()) return;
    const NamedPartition partition{(*found)->topic().name, (*found)->place().index};
    count_event("bursts of writes into reused files", partition.text());
    pass_time(1s);
    const std::string filling(40'000, '.');
    for (std::int64_t left = storage::kPreparedBytesMin * 5 / 4; left > 0; left -= std::ssize(filling)) {
      const protocol::Bytes batch = batch_of_values({batch_label(partition, site_.history.next_serial()) + filling});
      site_.broker.exchange(produce_frame(batch, {.topic = partition.topic, .partition = partition.index}));
    }
    site_.consumer.check_stalled();
    delete_records();
  }

  SimulatedSite site_;
  DirectoryFaults faults_{site_};
  bool is_loaded_ = false;
  std::size_t journal_begin_ = 0;  // of the current episode
};

[[noreturn]] void run_in_child(std::uint64_t seed, const std::string& layout, int journal) {
  const rlimit cpu{kRunCpuSecondsMax, kRunCpuSecondsMax};
  protocol::check(::dup2(journal, STDERR_FILENO) >= 0 && ::setrlimit(RLIMIT_CPU, &cpu) == 0, "a run is set up");
  start_deterministic_threads(seed);
  DirectorySimulation simulation(seed, layout);
  simulation.run();
  finish_logging();
  ::_exit(0);
}

}  // namespace

SimulationOutcome simulate_directories(std::uint64_t seed, const std::string& layout) {
  const storage::Descriptor journal(::memfd_create("journal", 0));
  static_cast<void>(std::fflush(nullptr));  // so that the child has nothing to write again
  const pid_t child = ::fork();
  if (child == 0) run_in_child(seed, layout, journal.number());
  int status = 0;
  protocol::check(child > 0 && ::waitpid(child, &status, 0) == child, "a run has a process");

  SimulationOutcome outcome{read_journal(journal.number()), {}, {}};
  std::set<std::string> invariants;
  std::string last_line;
  std::istringstream lines(outcome.journal);
  for (std::string line; std::getline(lines, line); last_line = line) {
    if (line.starts_with(kViolationPrefix)) {
      const std::string violation = line.substr(kViolationPrefix.size());
      if (invariants.insert(violation.substr(0, violation.find(':'))).second) outcome.violations.push_back(violation);
    } else if (line.starts_with(kCountedPrefix)) {
      const std::size_t name = line.find(' ', kCountedPrefix.size()) + 1;
      outcome.counts[line.substr(name, line.find(':', name) - name)] += std::stoull(line.substr(kCountedPrefix.size()));
    }
  }
  if (status != 0)
    outcome.violations.push_back(fmt::format("the run ended with wait status {} after: {}", status, last_line));
  return outcome;
}

}  // namespace braid::broker
