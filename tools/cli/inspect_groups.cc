#include "tools/cli/inspect_groups.h"

#include <array>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <string_view>
#include <variant>

#include "broker/coordinator/groups/durable_groups.h"
#include "broker/coordinator/groups/group_state.h"
#include "broker/coordinator/groups/group_value.h"
#include "broker/coordinator/streams/streams_records.h"
#include "broker/group_kinds.h"
#include "broker/share/state/share_state_table.h"
#include "protocol/base/printable.h"
#include "protocol/records/control_batch.h"
#include "protocol/records/record_scanner.h"
#include "storage/env/file_path.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/read_only_files.h"
#include "tools/cli/partition_scan.h"

namespace braid::broker {
namespace {

protocol::Result<void> replay_group_batch(const protocol::RecordBatch& batch, protocol::RecordScanner& scanner,
                                          DurableGroups& groups) {
  if (batch.control()) {
    TRY(const protocol::EndTxnMarker marker, protocol::read_end_txn_batch(batch));
    groups.end_transaction(marker.producer_id, marker.type == protocol::ControlType::kCommit);
    return protocol::ok();
  }
  const std::int64_t producer_id = batch.transactional() ? batch.producer_id() : protocol::kNoProducerId;
  protocol::Result<void> outcome = protocol::ok();
  const auto replay = [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
    const auto replayed =
        groups.replay(record.key.value_or(protocol::ByteView{}), record.value, {record.offset, 0}, producer_id);
    if (replayed.has_error()) outcome = replayed;
    return true;
  };
  TRY_DO(scanner.for_each(batch, replay));
  return outcome;
}

/// Prints the rows of one group.
class GroupReport {
 public:
  GroupReport(std::string_view id, storage::InspectOutput& out) : id_(id), out_(out) {}

  void print(const DurableGroups::DurableGroup& group) {
    if (group.kind() == nullptr) {
      print_classic(group.metadata);
    } else if (group.kind()->type == GroupType::kShare) {
      print_share(read_share_group(id_, group.stored_records()));
    } else if (group.kind()->type == GroupType::kStreams) {
      print_streams(read_streams_group(id_, group.stored_records()));
    } else {
      print_consumer(read_consumer_group(id_, group.stored_records()));
    }
    for (const auto& [topic, partitions] : group.offsets)
      for (const auto& [partition, committed] : partitions)
        row("offset", {{"topic", topic}, {"partition", partition}, {"offset", committed.offset}});
    for (const auto& [key, pending] : group.pending)
      row("pending", {{"topic", key.topic},
                      {"partition", key.partition},
                      {"offset", pending.offset},
                      {"producer_id", key.producer_id}});
  }

  void print(const ShareKey& key, const ShareState& state) {
    constexpr std::array kStateNames = {"available", "acquired", "acknowledged", "archiving", "archived"};
    const std::string topic_id = to_text(key.topic);
    row("share_partition", {{"topic_id", topic_id},
                            {"partition", key.partition},
                            {"start_offset", state.start_offset},
                            {"state_epoch", state.state_epoch},
                            {"leader_epoch", state.leader_epoch}});
    for (const StateBatch& batch : state.batches)
      row("share_records", {{"topic_id", topic_id},
                            {"partition", key.partition},
                            {"first_offset", batch.first},
                            {"last_offset", batch.last},
                            {"state", kStateNames.at(static_cast<std::size_t>(batch.state))},
                            {"delivery_count", batch.delivery_count}});
  }

 private:
  struct Field {
    std::string_view name;
    std::variant<std::string_view, std::int64_t> value;
  };

  void print_classic(const std::optional<protocol::Bytes>& value) {
    protocol::Arena arena;
    protocol::GroupMetadataValue group;
    if (value) protocol::check(parse_group(*value, arena, group).has_value(), "a record that was replayed can be read");
    row("group",
        {{"type", name_of(GroupType::kClassic)}, {"epoch", group.generation}, {"members", std::ssize(group.members)}});
    for (const auto& member : group.members)
      row("member", {{"member_id", member.member_id}, {"client_id", member.client_id}});
  }

  void print_consumer(const StoredConsumerGroup& group) {
    row("group", {{"type", name_of(GroupType::kConsumer)},
                  {"epoch", group.epoch},
                  {"members", std::ssize(group.members)},
                  {"assignment_epoch", group.target_epoch}});
    for (const auto& [id, member] : group.members)
      row("member", {{"member_id", id},
                     {"client_id", member.profile.client_id},
                     {"epoch", member.current.epoch},
                     {"assigned", std::ssize(member.current.assigned)},
                     {"revoking", std::ssize(member.current.revoking)},
                     {"target", std::ssize(member.target)}});
  }

  void print_share(const StoredShareGroup& group) {
    row("group", {{"type", name_of(GroupType::kShare)},
                  {"epoch", group.epoch},
                  {"members", std::ssize(group.members)},
                  {"assignment_epoch", group.target_epoch}});
    for (const auto& [id, member] : group.members)
      row("member", {{"member_id", id},
                     {"client_id", member.profile.client_id},
                     {"epoch", member.epoch},
                     {"assigned", std::ssize(member.assigned)},
                     {"target", std::ssize(member.target)}});
    for (const auto& [id, topic] : group.initialized)
      row("share_topic",
          {{"topic", topic.name}, {"topic_id", to_text(id)}, {"partitions", std::ssize(topic.partitions)}});
  }

  void print_streams(const StoredStreamsGroup& group) {
    row("group", {{"type", name_of(GroupType::kStreams)},
                  {"epoch", group.epoch},
                  {"members", std::ssize(group.members)},
                  {"assignment_epoch", group.target_epoch},
                  {"topology_epoch", group.topology.epoch},
                  {"subtopologies", std::ssize(group.topology.subtopologies)}});
    for (const auto& [id, member] : group.members)
      row("member", {{"member_id", id},
                     {"client_id", member.profile.client_id},
                     {"epoch", member.current.epoch},
                     {"assigned", std::ssize(member.current.assigned.active)},
                     {"revoking", std::ssize(member.current.revoking.active)},
                     {"target", std::ssize(member.target.active)},
                     {"standby", std::ssize(member.current.assigned.standby)},
                     {"process_id", member.profile.process_id}});
  }

  void row(std::string_view kind, std::initializer_list<Field> fields) {
    storage::JsonRow json;
    json.text("kind", kind);
    json.text("group", id_);
    std::string line = std::string(kind).append(" group=").append(protocol::printable(id_));
    for (const auto& [name, value] : fields) {
      line.append(" ").append(name).append("=");
      if (const auto* const text = std::get_if<std::string_view>(&value)) {
        json.text(name, *text);
        line += protocol::printable(*text);
      } else {
        json.number(name, std::get<std::int64_t>(value));
        line += std::to_string(std::get<std::int64_t>(value));
      }
    }
    out_.row(out_.format() == storage::InspectFormat::kJson ? json.line() : line);
  }

  const std::string_view id_;
  storage::InspectOutput& out_;
};

void print_share_state(const storage::ReadablePartition& partition, storage::InspectOutput& out) {
  protocol::RecordScanner scanner;
  ShareStateTable table;
  scan_stored_partition(
      kShareStateTopic, partition, out, [&](const protocol::RecordBatch& batch) -> protocol::Result<void> {
        protocol::Result<void> outcome = protocol::ok();
        TRY_DO(scanner.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
          const auto replayed =
              table.replay(record.key.value_or(protocol::ByteView{}), record.value, {record.offset, 0});
          if (replayed.has_error()) outcome = replayed;
          return true;
        }));
        return outcome;
      });
  for (const auto& [key, entry] : table.entries()) GroupReport(key.group, out).print(key, entry.state);
}

}  // namespace

void inspect_groups(storage::FileSystem& files, const std::string& path, storage::InspectOutput& out) {
  const std::string below = storage::path_in(path, "shard-0");
  storage::ReadOnlyFiles shard(files, files.list(below).has_value() ? below : path);
  const auto partitions = storage::open_stored_topic(shard, kOffsetsTopic);
  if (partitions.has_error()) {
    out.finding({.what = std::string("not a readable Braid data directory: ").append(partitions.error().message()),
                 .path = path});
    return;
  }
  protocol::RecordScanner scanner;
  for (const storage::ReadablePartition& partition : *partitions) {
    DurableGroups groups(kGroupKinds);
    scan_stored_partition(kOffsetsTopic, partition, out, [&](const protocol::RecordBatch& batch) {
      return replay_group_batch(batch, scanner, groups);
    });
    for (const auto& [id, group] : groups.groups()) GroupReport(id, out).print(group);
  }
  const auto state_partitions = storage::open_stored_topic(shard, kShareStateTopic);
  if (state_partitions.has_error()) {
    out.finding(
        {.what = std::string("cannot read the state of share groups: ").append(state_partitions.error().message()),
         .path = path});
    return;
  }
  for (const storage::ReadablePartition& partition : *state_partitions) print_share_state(partition, out);
  if (out.summary().rows == 0) out.note("no groups");
}

}  // namespace braid::broker
