// Schedulers under crashes, failovers of both leaders, clock steps, lost and delayed calls, overlapping
// transactions and a full disk, with and without a minimum delay and delivered tombstones. The target's final content
// is compared with what was produced.
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/schedule/testing/schedule_world.h"
#include "storage/testing/random_seed.h"

namespace braid::broker::schedule_simulation_test {
namespace {

using protocol::ErrorCode;
using protocol::OwnedRecord;

class Simulation {
 public:
  explicit Simulation(std::uint64_t seed) : world_(seed), steps_far_(seed % 2 == 0) {
    world_.memory_timers_max = 4 + below(60);
    world_.round_bytes_max = 50 + below(1500);
    world_.read_batches_max = 1 + below(10);
    world_.unstable_entries_max = seed % 3 == 0 ? 2 + below(20) : 100'000;
    world_.prefetch_bytes_max = below(8000);
    world_.settings.delay_ms_min = seed % 4 == 1 ? 700 : 0;
    world_.settings.tombstones_cancel = seed % 6 != 5;
    world_.crash();  // a scheduler copies the settings
  }

  void run() {
    for (int turn = 0; turn < 2500; ++turn) {
      if (turn % 500 == 499) verify_listing();
      if (chance(6)) produce();
      if (chance(1)) end_transaction(5 + static_cast<std::int64_t>(below(2)));
      if (chance(4)) inject_fault();
      if (chance(3)) heal();
      if (chance(15)) world_.elapsed_ms += static_cast<std::int64_t>(below(120));
      for (const ScheduleModelBroker& broker : world_.brokers)
        clock_max_ms_ = std::max(clock_max_ms_, kWorldBeginMs + world_.elapsed_ms + broker.clock_offset_ms);
      ScheduleModelBroker& broker = chance(80) ? world_.brokers[world_.leader] : world_.brokers[below(3)];
      world_.step(broker, chance(12) ? static_cast<ScheduleCallFault>(1 + below(3)) : ScheduleCallFault::kNone);
      if (chance(4)) execute_delayed_call();
      note_stable_records();
      if (chance(3) && broker.scheduler != nullptr) world_.delete_records(broker.scheduler->retained_from());
    }
    finish();
    verify();
  }

  std::uint64_t delivered_count() const { return static_cast<std::uint64_t>(world_.target.end); }

 private:
  struct Produced {
    OwnedRecord record;
    std::int64_t due_ms = 0;
    bool is_aborted = false;
    bool is_deleted = false;                     // by DeleteRecords, perhaps while it was waiting
    std::optional<std::int64_t> stable_at_ms{};  // no clock had passed this time when it became stable
    std::optional<std::int64_t>
        committed_at_ms{};  // the same for its commit, which an earlier transaction does not delay
  };

  std::size_t below(std::size_t bound) { return world_.random.below(bound); }
  bool chance(std::uint64_t percent) { return world_.random.chance(percent, 100); }

  /// Its last header is its offset.
  Produced new_record(std::int64_t offset, std::size_t padding_bytes) {
    const std::string key = "key " + std::to_string(below(60));
    const std::int64_t now_ms = kWorldBeginMs + world_.elapsed_ms;
    const std::int64_t delay_ms = static_cast<std::int64_t>(below(chance(50) ? 1500 : 20'000)) - 300;
    const std::int64_t due_ms = (now_ms + delay_ms) / 50 * 50;  // so that many are equal
    const bool is_tombstone = chance(12);
    OwnedRecord record = due_record(due_ms, std::string(padding_bytes, '.'),
                                    is_tombstone || chance(80) ? std::optional(key) : std::nullopt);
    if (is_tombstone) record.value.reset();
    record.timestamp = now_ms;
    record.headers.emplace_back("offset", std::to_string(offset));
    const std::int64_t delay_ms_min = world_.settings.delay_ms_min;
    return {std::move(record), delay_ms_min > 0 ? std::max(due_ms, now_ms + delay_ms_min) : due_ms};
  }

  void produce() {
    const std::int64_t producer_id = 5 + static_cast<std::int64_t>(below(2));
    protocol::BatchProperties properties = chance(15) ? in_transaction(producer_id) : protocol::BatchProperties();
    if (chance(10)) properties.codec = protocol::Codec::kLz4;
    const bool is_prefetched = chance(1);
    std::vector<OwnedRecord> records;
    for (std::size_t left = is_prefetched ? 60 : 1 + below(8); left > 0; --left) {
      const std::int64_t offset = world_.log.end + std::ssize(records);
      const bool is_large = properties.codec == protocol::Codec::kNone && chance(1);
      produced_[offset] = new_record(offset, (is_large ? 700U : 1U) + (is_prefetched ? 300U : 0U));
      records.push_back(produced_[offset].record);
      (properties.transactional ? open_[producer_id] : committed_).push_back(offset);
    }
    world_.produce(records, properties);
    note_stable_records();
  }

  void end_transaction(std::int64_t producer_id) {
    const auto ended = open_.extract(producer_id);
    if (ended.empty()) return;
    const bool aborts = chance(50);
    for (const std::int64_t offset : ended.mapped()) {
      produced_[offset].is_aborted = aborts;
      committed_.push_back(offset);
    }
    world_.end_transaction(producer_id, aborts ? protocol::ControlType::kAbort : protocol::ControlType::kCommit);
    note_stable_records();
  }

  /// Until the coordinator knows of a new leader, the old one can store a round without having seen the newest records.
  void note_stable_records() {
    if (std::max(world_.coordinator_known_epoch, world_.stored.leader_epoch) < world_.log.epoch) return;
    for (const std::int64_t offset : std::exchange(committed_, {})) produced_[offset].committed_at_ms = clock_max_ms_;
    const std::int64_t end = world_.log.stable_end();
    for (auto next = produced_.lower_bound(stable_end_); next != produced_.end() && next->first < end; ++next)
      next->second.stable_at_ms = clock_max_ms_;
    stable_end_ = end;
  }

  void inject_fault() {
    ScheduleModelBroker& broker = world_.brokers[world_.leader];
    switch (below(11)) {
      case 0:
        return world_.crash();
      case 1:
        return world_.crash(storage::kCutVariants[below(storage::kCutVariants.size())]);
      case 2:
        return world_.elect(below(3));
      case 3:
        return fail_target_over();
      case 4:
        world_.target_error = chance(50) ? ErrorCode::kKafkaStorageError : ErrorCode::kNotLeaderOrFollower;
        world_.target_is_writable = chance(50);
        return;
      case 5:
        world_.coordinator_error = ErrorCode::kCoordinatorNotAvailable;
        return;
      case 6:
        return broker.files.set_capacity(0);
      case 7:
        return world_.set_clock(below(3), static_cast<std::int64_t>(below(1000)) - 500);
      case 8:
        if (steps_far_ && chance(25)) world_.set_clock(below(3), chance(50) ? 3'600'000 : -3'600'000);
        return;
      case 9:
        return broker.files.plan({.operation = std::nullopt, .nth = 1 + below(10)});
      default:
        return delete_records();
    }
  }

  void delete_records() {
    if (!chance(10)) return;
    world_.delete_records(std::min(world_.log.start + 5, world_.log.stable_end()));
    for (auto& [offset, each] : produced_)
      each.is_deleted = each.is_deleted || (offset + 5 >= world_.log.start && offset < world_.log.start);
  }

  /// The new leader has the producers from a snapshot, long after they last wrote. It may have a batch whose
  /// acknowledgement the old leader never sent, which lost responses cover.
  void fail_target_over() {
    ProducerTable& producers = world_.target.producers;
    ASSERT_TRUE(producers.decode(producers.encode()));
    producers.expire(storage::AgeClock(protocol::WallTime{INT64_MAX / 2}), 0);
    world_.step(world_.brokers[world_.leader],
                chance(50) ? ScheduleCallFault::kLostResponse : ScheduleCallFault::kLostRequest);
  }

  void heal() {
    world_.target_error = world_.coordinator_error = ErrorCode::kNone;
    world_.target_is_writable = true;
    for (std::size_t number = 0; number < world_.brokers.size(); ++number) {
      world_.brokers[number].files.set_capacity(UINT32_MAX);
      if (std::abs(world_.brokers[number].clock_offset_ms) > 1000) world_.set_clock(number, 0);
    }
    if (chance(30)) world_.stop_deposed_leaders();
    if (world_.log.epoch % 4 == 3) world_.coordinator_known_epoch = world_.log.epoch;
  }

  void execute_delayed_call() {
    if (world_.delayed_calls.empty()) return;
    const auto call = world_.delayed_calls.begin() + static_cast<std::ptrdiff_t>(below(world_.delayed_calls.size()));
    world_.execute(*call);
    world_.delayed_calls.erase(call);
  }

  /// The pages must hold exactly the committed records that are not due for a while and that nothing has removed.
  void verify_listing() {
    heal();
    world_.stop_deposed_leaders();
    world_.wake_all();
    const std::vector<std::int64_t> listed = world_.waiting_offsets(20 + below(100));
    const bool is_exact = world_.answer({.listed_max = 1}).counts.is_exact;
    for (const ScheduleModelBroker& broker : world_.brokers)
      clock_max_ms_ = std::max(clock_max_ms_, kWorldBeginMs + world_.elapsed_ms + broker.clock_offset_ms);
    const auto key_of = [this](std::int64_t offset) { return DueKey{produced_.at(offset).due_ms, offset}; };
    EXPECT_TRUE(std::ranges::is_sorted(listed, {}, key_of));
    std::set<std::string> cancelled;
    for (auto next = produced_.rbegin(); next != produced_.rend() && is_exact; ++next) {
      const std::int64_t offset = next->first;
      const Produced& each = next->second;
      const auto has_it = [offset](const auto& open) { return std::ranges::count(open.second, offset) > 0; };
      const bool counts = !each.is_aborted && std::ranges::none_of(open_, has_it) && offset >= world_.log.start;
      if (counts && cancels(each)) cancelled.insert(*each.record.key);
      const bool may_wait = counts && !cancelled.contains(each.record.key.value_or(""));
      if (each.due_ms > clock_max_ms_) {
        EXPECT_EQ(std::ranges::count(listed, offset), may_wait ? 1 : 0) << "listing of " << offset;
      }
    }
  }

  bool cancels(const Produced& each) const { return !each.record.value && world_.settings.tombstones_cancel; }

  void finish() {
    end_transaction(5);
    end_transaction(6);
    heal();
    world_.stop_deposed_leaders();
    world_.coordinator_known_epoch = world_.log.epoch;
    note_stable_records();
    world_.run_for(100'000);
    while (!world_.delayed_calls.empty()) execute_delayed_call();
    const ScheduleStatus status = world_.scheduler().status();
    EXPECT_EQ(status.waiting, 0);
    EXPECT_FALSE(status.is_loading);
    EXPECT_EQ(status.problem, "");
    EXPECT_EQ(world_.scheduler().retained_from(), world_.log.end);
    EXPECT_EQ(world_.count(ScheduleFate::kLost) + world_.count(ScheduleFate::kUnreadable), 0U) << world_.warnings;
  }

  void verify() {
    std::map<std::int64_t, int> times;
    std::vector<std::int64_t> order;
    for (OwnedRecord& record : world_.delivered()) {
      const std::int64_t offset = std::stoll(record.headers.back().second.value());
      const Produced& original = produced_.at(offset);
      // A stored round goes on after a clock was set back by more than a minute, here by up to two hours.
      EXPECT_GE(steps_far_ ? record.timestamp + 7'201'000 : record.timestamp, original.due_ms) << "early: " << offset;
      record.timestamp = original.record.timestamp;
      EXPECT_EQ(record, original.record) << offset;
      ++times[offset];
      order.push_back(offset);
    }
    std::map<std::string, const Produced*> first_tombstones;  // among the later ones, by the time of their commit
    for (auto next = produced_.rbegin(); next != produced_.rend(); ++next) {
      const Produced& each = next->second;
      const Produced*& first = first_tombstones[each.record.key.value_or("")];
      if (!cancels(each)) {
        verify_fate(next->first, times[next->first], first);
      } else if (!each.is_aborted && (first == nullptr || each.committed_at_ms < first->committed_at_ms)) {
        first = &each;
      }
    }
    verify_order(order);
  }

  void verify_fate(std::int64_t offset, int times, const Produced* canceller) {
    const Produced& each = produced_.at(offset);
    const bool is_large = each.record.value.value_or("").size() > world_.target_bytes_max;
    if (each.is_aborted || (canceller != nullptr && *canceller->committed_at_ms < each.due_ms)) {
      EXPECT_EQ(times, 0) << "aborted or cancelled: " << offset;
    } else if (canceller != nullptr || each.is_deleted) {
      EXPECT_LE(times, 1) << offset;
    } else if (is_large) {
      EXPECT_NE(world_.warnings.find("offset " + std::to_string(offset) + ", which the target refuses"),
                std::string::npos)
          << offset;
    } else {
      EXPECT_EQ(times, 1) << offset;
    }
  }

  /// Two records were waiting at the same time if the one that is due first was written first, or in good time.
  void verify_order(const std::vector<std::int64_t>& order) {
    std::vector<std::pair<DueKey, std::int64_t>> keys;
    keys.reserve(order.size());
    for (const std::int64_t offset : order)
      keys.emplace_back(DueKey{produced_.at(offset).due_ms, offset}, *produced_.at(offset).stable_at_ms);
    DueKey greatest;
    for (auto later = keys.begin(); later != keys.end(); greatest = std::max(greatest, (later++)->first)) {
      for (auto earlier = keys.begin(); later->first < greatest && earlier != later; ++earlier) {
        if (earlier->first < later->first) continue;
        ASSERT_TRUE(later->first.offset > earlier->first.offset && later->second >= earlier->first.due_ms)
            << earlier->first.offset << " overtook " << later->first.offset;
      }
    }
  }

  ScheduleWorld world_;
  const bool steps_far_;
  std::map<std::int64_t, Produced> produced_;               // by offset
  std::map<std::int64_t, std::vector<std::int64_t>> open_;  // the offsets of the open transactions, by producer
  std::vector<std::int64_t> committed_;                     // the offsets that have no committed_at_ms yet
  std::int64_t stable_end_ = 0;
  std::int64_t clock_max_ms_ = kWorldBeginMs;
};

TEST(ScheduleSimulation, RecordsArriveOnceInOrderAndNeverEarlyUnderFaults) {
  const bool is_random = std::getenv("BRAID_SEED") != nullptr || std::getenv("BRAID_FULL") != nullptr;
  const std::uint64_t first = is_random ? storage::test_seed() : 1;
  std::uint64_t delivered = 0;
  for (std::uint64_t seed = first; seed - first < storage::test_scale(12, 3000) && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Simulation simulation(seed);
    simulation.run();
    delivered += simulation.delivered_count();
  }
  EXPECT_GT(delivered, 1000U);
  storage::print_count(delivered, "delivered records");
}

}  // namespace
}  // namespace braid::broker::schedule_simulation_test
