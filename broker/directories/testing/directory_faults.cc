#include "broker/directories/testing/directory_faults.h"

#include <array>
#include <cerrno>
#include <utility>
#include <vector>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "storage/layout/directory_record.h"

namespace braid::broker {
namespace {

using std::chrono::milliseconds;

storage::DirectoryRecord record_on(const FaultyDisk& disk) {
  const auto record = storage::load_directory_record(*disk.files);
  protocol::check(record.has_value() && record->has_value(), "a directory has its record");
  return **record;
}

constexpr std::int64_t kSimulatedHourMs = 3'600'000;
/// These are gaps only while the broker runs.
constexpr std::array<std::int64_t, 2> kShortSkipsMs = {120'000, 5 * kSimulatedHourMs};
constexpr std::array<std::int64_t, 2> kLongSkipsMs = {60 * kSimulatedHourMs, 9000 * kSimulatedHourMs};

}  // namespace

void DirectoryFaults::inject_one(bool may_destroy) {
  using Self = DirectoryFaults;
  std::vector faults = {&Self::restart,        &Self::fill,       &Self::hang,      &Self::fail_writes,
                        &Self::unmount,        &Self::mount_late, &Self::stay_down, &Self::suspend_machine,
                        &Self::set_wrong_clock};
  if (may_destroy && site_.random.chance(2, 5))
    faults = {&Self::lose, &Self::restore_secondary, &Self::restore_metadata};
  (this->*site_.choose(faults))();
}

void DirectoryFaults::stop_broker() {
  places();  // learns the names of the topics
  const bool is_clean = site_.random.chance(1, 3);
  const storage::CutVariant variant = is_clean ? storage::CutVariant::kKeepAll : site_.choose(storage::kCutVariants);
  count_event(is_clean                                   ? "clean stops"
              : variant == storage::CutVariant::kKeepAll ? "kills"
                                                         : "power losses",
              storage::name_of(variant));
  site_.consumer.release_stalled();
  if (!is_clean) site_.volumes.cut_power();
  if (is_clean) site_.calendar.shutdown_begins();
  site_.broker.stop(is_clean);
  site_.calendar.broker_stopped();
  site_.volumes.restart(variant);
}

DirectoryFaults::Places DirectoryFaults::places() {
  if (const Node* const node = site_.broker.node()) {
    const auto image = node->metadata.image();
    for (const auto& topic : image->by_id) topic_names_[topic->id] = topic->name;
  }
  const storage::DirectoryRecord record = record_on(site_.volumes.disk(site_.paths.front()));
  Places found;
  for (const auto& [key, id] : record.partitions)
    if (const auto name = topic_names_.find(key.first); name != topic_names_.end())
      found[{name->second, key.second}] = record.paths.at(id);
  return found;
}

void DirectoryFaults::begin_move_from(const std::string& path) {
  std::vector<NamedPartition> candidates;
  for (const auto& [partition, place] : places())
    if (place == path && site_.admin.partitions().contains(partition)) candidates.push_back(partition);
  if (candidates.empty()) return;
  begin_move(site_.choose(candidates), path);
  site_.pause(milliseconds(400));
}

void DirectoryFaults::begin_move(const NamedPartition& partition, const std::string& source) {
  std::vector<std::string> targets = site_.paths;
  std::erase(targets, source);
  if (site_.admin.move(partition, site_.choose(targets))) count_event("moves", partition.text());
}

void DirectoryFaults::restart() {
  begin_move_from(site_.choose(site_.paths));
  stop_broker();
  site_.start_broker();
}

void DirectoryFaults::fill() {
  const std::string path = site_.choose(site_.paths);
  storage::MemoryFileSystem& files = *site_.volumes.disk(path).files;
  const storage::DiskSpace space = *files.space();
  count_event("full disks", path);
  files.set_capacity(space.total_bytes - space.available_bytes + site_.random.below(100'000));
  site_.pause(milliseconds(6000));
  files.set_capacity(space.total_bytes);
}

void DirectoryFaults::hang() {
  const std::string path = site_.choose(site_.paths);
  begin_move_from(path);
  count_event("hung disks", path);
  site_.volumes.disk(path).set_hung(true);
  site_.pause(milliseconds(4000));
  site_.volumes.disk(path).set_hung(false);
}

void DirectoryFaults::fail_writes() {
  const std::string path = choose_secondary();
  begin_move_from(path);
  count_event("disks with write errors", path);
  const auto operation = site_.random.chance(1, 2) ? storage::Operation::kWrite : storage::Operation::kSync;
  site_.volumes.disk(path).files->plan({.operation = operation, .for_ever = true});
  site_.pause(milliseconds(2000));
  site_.volumes.disk(path).files->clear_faults();
}

void DirectoryFaults::unmount() {
  const std::string path = choose_secondary();
  count_event("unmounted disks", path);
  site_.volumes.disk(path).mounted = false;
  pass_time(milliseconds(600));
  site_.pause(milliseconds(1000));
  site_.volumes.disk(path).mounted = true;
}

void DirectoryFaults::mount_late() {
  const std::string path = choose_secondary();
  begin_move_from(site_.choose(site_.paths));
  stop_broker();
  count_event("disks mounted late", path);
  FaultyDisk& disk = site_.volumes.disk(path);
  disk.mounted = site_.random.chance(1, 2);
  disk.set_hung(disk.mounted);
  site_.start_broker();
  site_.pause(milliseconds(3000));
  disk.mounted = true;
  disk.set_hung(false);
}

void DirectoryFaults::stay_down() {
  stop_broker();
  const std::int64_t duration_ms = site_.choose(site_.random.chance(1, 4) ? kShortSkipsMs : kLongSkipsMs);
  count_event("downtimes", std::to_string(duration_ms));
  site_.calendar.skip(duration_ms);
  site_.start_broker();
}

void DirectoryFaults::suspend_machine() {
  const std::int64_t duration_ms = site_.choose(site_.random.chance(1, 2) ? kShortSkipsMs : kLongSkipsMs);
  count_event("jumps of the clock", std::to_string(duration_ms));
  site_.calendar.skip(duration_ms);
}

/// The clock goes wrong, and is corrected, each either while the broker runs or while it is down.
void DirectoryFaults::set_wrong_clock() {
  const auto change = [this](const char* what, const auto& set_clock) {
    const bool is_down = site_.random.chance(1, 3);
    if (is_down) stop_broker();
    count_event(what);
    set_clock();
    if (is_down) site_.start_broker();
  };
  change("wrong clocks", [this] { site_.calendar.set_ahead(site_.choose(kLongSkipsMs)); });
  site_.pause(milliseconds(5000));
  change("corrected clocks", [this] { site_.calendar.correct(); });
}

/// Returns the source of a move that stays unfinished, with a copy that ends inside a transaction.
std::optional<std::string> DirectoryFaults::begin_stuck_move() {
  std::optional<std::pair<NamedPartition, std::string>> chosen;
  const auto find_candidate = [&] {
    if (!record_on(site_.volumes.disk(site_.paths.front())).moves.empty()) return false;
    for (const auto& [partition, place] : places()) {
      if (place == site_.paths.front() || partition.topic == kQuietTopic) continue;
      const auto offsets = site_.consumer.offsets(partition);
      if (offsets && offsets->stable < offsets->end) chosen.emplace(partition, place);
    }
    return chosen.has_value();
  };
  if (!poll_until(find_candidate, milliseconds(2000))) return std::nullopt;
  protocol::check(site_.admin.throttle_moves(true), "moves can be throttled");
  begin_move(chosen->first, chosen->second);
  pass_time(milliseconds(700));  // the copy becomes durable, and the transaction ends in the original
  return chosen->second;
}

void DirectoryFaults::lose() {
  const std::optional<std::string> source = site_.random.chance(3, 4) ? begin_stuck_move() : std::nullopt;
  const std::string path = source.value_or(choose_secondary());
  if (!source) begin_move_from(path);
  stop_broker();
  count_event("lost disks", path);
  for (const auto& [partition, place] : places())
    if (place == path) site_.history.lost(partition, {{}, virtual_now(), true});
  const std::string id = protocol::to_text(record_on(site_.volumes.disk(path)).self);
  site_.volumes.replace(path);
  site_.start_broker(id);
  protocol::check(site_.admin.throttle_moves(false), "moves can be resumed");
}

DirectoryFaults::Backup DirectoryFaults::back_up(const std::string& path) {
  const bool is_snapshot = site_.random.chance(1, 3);
  if (!is_snapshot) stop_broker();
  Backup backup{site_.volumes.disk(path).files->after_cut({storage::CutVariant::kKeepAll}), virtual_now(), places()};
  count_event("backups", path);
  if (!is_snapshot) site_.start_broker();
  return backup;
}

/// The broker cannot know what the directory got after the backup, so it need not report that.
void DirectoryFaults::put_back(const std::string& path, Backup backup) {
  for (const auto& [partition, place] : places())
    if (place == path)
      site_.history.lost(partition,
                         {backup.places[partition] == path ? backup.taken_at : protocol::Instant(), virtual_now()});
  site_.volumes.replace(path, std::move(backup.files));
  site_.has_restored = true;
}

void DirectoryFaults::restore_secondary() {
  const std::string path = choose_secondary();
  Backup backup = back_up(path);
  site_.pause(milliseconds(1500));
  // A directory that is being opened could miss the unmount, and would go online with the volume that was replaced.
  const auto is_online = [&](const LogDirectory& each) { return each.path == path && each.store != nullptr; };
  const Node* const node = site_.broker.node();
  const bool keeps_running =
      site_.random.chance(1, 3) && node != nullptr && std::ranges::any_of(node->stores.directories(), is_online);
  if (keeps_running) {
    site_.volumes.disk(path).mounted = false;
    pass_time(milliseconds(1500));
  } else {
    stop_broker();
  }
  count_event("restored secondary directories", path);
  put_back(path, std::move(backup));
  if (!keeps_running) site_.start_broker();
}

void DirectoryFaults::restore_metadata() {
  Backup backup = back_up(site_.paths.front());
  if (site_.random.chance(2, 3)) {
    site_.admin.add_partition(site_.choose(site_.admin.partitions()).topic);
    site_.admin.apply();
  }
  pass_time(milliseconds(500));
  site_.pause(milliseconds(1500));
  stop_broker();
  count_event("restored metadata directories");
  put_back(site_.paths.front(), std::move(backup));
  site_.history.metadata_restored(virtual_now());
  site_.start_broker();
}

}  // namespace braid::broker
