#include "broker/replication/testing/simulated_bucket.h"

#include <algorithm>
#include <array>
#include <cstring>

namespace braid::broker {

SimulatedBucket::SimulatedBucket(SimulatedWorld& world) : world_(world) {
  contents().set_page_entries_max(world.random.between<std::size_t>(5, 200));
  const int fault_percent = world.random.between(0, 12);
  contents().set_fault_plan([this, fault_percent](ObjectCall call, const std::string& /*key*/) {
    constexpr std::array kFaults{ObjectFault::kUnavailable, ObjectFault::kLostResponse, ObjectFault::kLate,
                                 ObjectFault::kDamage};
    if (world_.now < outage_until_ && (!is_full_ || call == ObjectCall::kPut)) return ObjectFault::kUnavailable;
    return world_.has_faults && world_.random.percent(fault_percent) ? world_.random.pick(kFaults) : ObjectFault::kNone;
  });
}

void SimulatedBucket::step() {
  if (world_.has_faults && world_.random.between(0, 300) == 0) {
    outage_until_ = world_.now + std::chrono::milliseconds(world_.random.between(0, 2500));
    is_full_ = world_.random.percent(50);
  }
  if (world_.random.percent(2)) contents().deliver_late_calls();
}

ObjectResult<ManifestPointer> SimulatedBucket::load(const std::string& key) {
  const std::optional<Manifest> manifest = decode_manifest(contents().find(key).value_or(protocol::Bytes{}));
  if (!manifest) return ObjectError{ObjectErrorCause::kNotFound, key};
  return std::make_shared<const Manifest>(*manifest);
}

void SimulatedBucket::check_remote_log(std::size_t partition) {
  const RemotePartition& state = world_.metadata.back().remote[partition];
  SafetyChecker& checker = world_.checkers[partition];
  if (state.manifest.empty()) return;
  std::vector<SimulatedBatch>& uploaded = uploaded_[partition];
  storage::Offset next = state.start;
  RemoteTotals totals;
  const auto read_object = [&](const ManifestEntry& entry) {
    const auto bytes = contents().find(key_in_folder(folder_of(partition), entry.name()));
    checker.insist(bytes.has_value(), "an object that a committed manifest needs was deleted");
    checker.insist(entry.begin <= next, "the remote log has a gap");
    ++totals.objects;
    totals.bytes += entry.bytes;
    next = entry.end;
    for (std::size_t at = 0; bytes && at < bytes->size(); at += sizeof(SimulatedBatch)) {
      SimulatedBatch batch;
      std::memcpy(&batch, bytes->data() + at, sizeof batch);
      const auto known = std::ranges::lower_bound(uploaded, batch.end, {}, &SimulatedBatch::end);
      checker.insist(known == uploaded.end() || *known == batch, "a remote offset has changed its record");
      checker.require(checker.is_committed(batch), "a record was uploaded that is not committed");
      if (known == uploaded.end()) uploaded.push_back(batch);
    }
    return bytes.has_value();
  };
  const ManifestLoader loader = [this](const std::string& key) { return load(key); };
  const auto tree = open_manifest_tree(folder_of(partition), state.manifest, loader);
  checker.insist(tree.has_value() && tree->for_each_object(next, std::nullopt, read_object).has_value(),
                 "a committed manifest or one of its pages was deleted");
  checker.insist(next == state.end || !state.has_records(), "the remote log ends before the committed end");
  checker.insist(state.manifest_start < state.start ||
                     (totals.objects == state.totals.objects && totals.bytes == state.totals.bytes),
                 "the committed totals differ from the objects");
}

void SimulatedBucket::check_replica(std::size_t partition, const SimulatedLog& log, const RemotePartition& state,
                                    storage::Offset end) {
  SafetyChecker& checker = world_.checkers[partition];
  checker.insist(log.end >= state.end, "a replica serves a log that ends below the remote end");
  checker.insist(log.start <= world_.metadata.back().remote[partition].end, "records are in neither tier");
  const std::vector<SimulatedBatch>& uploaded = uploaded_[partition];
  const storage::Offset start = std::max(log.start, state.start);
  for (auto remote = std::ranges::upper_bound(uploaded, start, {}, &SimulatedBatch::end);
       remote != uploaded.end() && remote->end <= std::min(end, state.end); ++remote) {
    const std::span<const SimulatedBatch> local = log.from(remote->base);
    checker.insist(!local.empty() && local.front() == *remote, "a replica and the bucket disagree on an offset");
  }
}

}  // namespace braid::broker
