#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/replication/machine/replicator.h"
#include "storage/errors.h"

namespace braid::broker {

/// One replica of [0, 10) whose changes are only counted, and durable at once.
struct ReplicatorFixture final : ReplicaLogs, ReplicaFiles, ReplicatorHost, BrokerStatuses {
  static constexpr std::int32_t kFirstBusyIndex = 100'000;  // partitions from here on are busy
  static constexpr BrokerId kSelf = 1;
  static constexpr BrokerId kPeer = 2;
  static constexpr storage::LeaderEpoch kEpoch{5};

  std::vector<storage::EpochStart> epochs{{kEpoch, storage::Offset{0}}};
  storage::Offset log_start;
  storage::Offset end{10};
  int changes = 0;
  int copies = 0;
  int probes = 0;
  storage::LogPosition sync_position;
  Change append_outcome = storage::LogPosition{};
  protocol::Result<void> copy_outcome = protocol::ok();
  bool has_corrupt_header = false;
  std::size_t unsent = 0;
  std::uint64_t last_read = 0;
  bool closed = false;
  bool is_compacted = false;
  bool has_coordinator = false;
  BrokerId isolated = kNoBroker;
  std::vector<StreamMessage> sent;
  ReplicaDuty duty;
  FeatureLevel level = kSupportedFeatureLevel;
  storage::Offset high_watermark;
  protocol::Instant now{std::chrono::hours(1)};
  Replicator replicator{kSelf, 1, *this, *this, *this, *this};

  void start(BrokerId leader, const BrokerIds& isr = {kSelf, kPeer}) {
    replicator.connected(kPeer, 1);
    replicator.update(
        {},
        {.replicas = {kSelf, kPeer}, .isr = isr, .broker_epoch = 1, .leader = leader, .leader_epoch = kEpoch.value});
    wait({});
  }
  void wait(std::chrono::milliseconds time) { replicator.flush(now += time); }
  void deliver(const StreamMessage& message) {
    EXPECT_TRUE(replicator.receive(kPeer, message));
    wait({});
  }
  void produce() {
    ++end.value;
    replicator.appended({}, {storage::Offset{end.value - 1}, end}, {});
    wait({});
  }
  std::ptrdiff_t count_sent(const StreamMessage& like) const {
    return std::ranges::count(sent, like.index(), &StreamMessage::index);
  }
  Change change() {
    ++changes;
    return storage::LogPosition{};
  }

  ReplicaLogView view(const ReplicaKey&) const override { return {log_start, end, epochs, {}, is_compacted}; }
  Change append(const ReplicaKey&, const ReplicaBatch&, bool) override {
    if (append_outcome.has_value()) ++changes;
    return append_outcome;
  }
  Change advance(const ReplicaKey&, storage::EpochStart) override { return change(); }
  Change truncate(const ReplicaKey&, storage::EpochStart) override {
    return has_corrupt_header ? Change(make_error_code(storage::StorageErrc::corrupt)) : change();
  }
  Change reset(const ReplicaKey&, storage::EpochStart) override { return change(); }
  Change trim(const ReplicaKey&, storage::Offset) override { return change(); }
  protocol::Bytes producer_snapshot(const ReplicaKey&) override { return {}; }
  Change install_producers(const ReplicaKey&, protocol::ByteView) override { return change(); }
  storage::LogPosition sync(const ReplicaKey& /*key*/) override { return sync_position; }
  void start_read(std::uint64_t id, std::vector<CatchUpRange>, std::size_t) override { last_read = id; }
  void begin_copy(const ReplicaSession&, storage::EpochStart, bool) override { ++copies; }
  protocol::Result<void> extend_copy(const ReplicaKey&, const StreamMessage&) override { return copy_outcome; }
  void drop_copy(const ReplicaKey&) override {}
  void install_copy(const ReplicaKey&) override {}
  bool resume_install(const ReplicaKey&) override { return false; }
  void set_aside(const ReplicaKey&, storage::Offset) override {}
  void report_replaced_in_place(const ReplicaKey&, storage::Offset, storage::Offset, const BrokerIds&) override {}
  void report_whole_copy(const ReplicaKey& /*key*/, std::string_view /*reason*/) override {}
  void send(BrokerId, const StreamMessage& message) override { sent.push_back(message); }
  std::size_t unsent_bytes(BrokerId) const override { return unsent; }
  void close(BrokerId, std::string_view) override { closed = true; }
  ThrottledSides throttled(const ReplicaKey&, BrokerId) const override { return {}; }
  bool rewrites_records(const ReplicaKey&) const override { return false; }
  bool hosts_coordinator(const ReplicaKey&) const override { return has_coordinator; }
  std::size_t activity_class(const ReplicaKey& key) const override {
    return key.index >= kFirstBusyIndex ? 0 : kBusyActivityClasses;
  }
  bool leads_partitions(BrokerId) const override { return true; }
  void probe_disk() override { ++probes; }
  void role_changed(const ReplicaKey&, const ReplicaDuty& changed) override { duty = changed; }
  void watermarks_changed(const ReplicaKey&, const ReplicaWatermarks& changed) override {
    high_watermark = changed.high_watermark;
  }
  BrokerStatus status(BrokerId id) const override { return {.epoch = 1, .alive = true, .isolated = id == isolated}; }
  FeatureLevel feature_level() const override { return level; }
};

}  // namespace braid::broker
