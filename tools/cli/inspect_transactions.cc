#include "tools/cli/inspect_transactions.h"

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "broker/coordinator/transactions/transaction_metadata.h"
#include "broker/partition/producers/producer_table.h"
#include "protocol/base/printable.h"
#include "protocol/records/record_scanner.h"
#include "storage/env/file_path.h"
#include "storage/inspect/entry_text.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/read_only_files.h"
#include "storage/inspect/stored_topic.h"
#include "tools/cli/partition_scan.h"

namespace braid::broker {
namespace {

using storage::number;
using storage::Offset;

/// Prints the transactions of one partition.
class TransactionReport {
 public:
  TransactionReport(std::string_view topic, const storage::ReadablePartition& partition, storage::InspectOutput& out)
      : topic_(topic), partition_(partition), out_(out) {}

  void print_ids() {
    protocol::RecordScanner records;
    scan([&](const protocol::RecordBatch& batch) {
      const auto replay = [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
        if (record.offset >= partition_.offsets.begin.value) report(replay_id(record).error(), Offset{record.offset});
        return true;
      };
      if (!batch.control()) report(records.for_each(batch, replay).error(), Offset{batch.base_offset()});
    });
    for (const auto& [id, metadata] : ids_) out_.row(is_json() ? id_json(id, metadata) : id_text(id, metadata));
  }

  void print_ranges() {
    ProducerTable producers;
    scan([&](const protocol::RecordBatch& batch) {
      if (batch.transactional() && batch.has_producer_id())
        producers.apply(batch, Offset{batch.base_offset()}, {}, {}, false);
      producers.commit(Offset{batch.next_offset()});
    });
    for (const auto& aborted : producers.find_aborted(partition_.offsets.begin, partition_.offsets.end))
      print_range(aborted.producer_id, aborted.first, aborted.marker);
    for (const ProducerTable::Listed& each : producers.list())
      if (each.transaction_first) print_range(each.producer.value, *each.transaction_first, std::nullopt);
  }

 private:
  bool is_json() const { return out_.format() == storage::InspectFormat::kJson; }
  std::string place(Offset offset) const {
    return std::string(topic_) + "-" + number(partition_.queue.value) + " at offset " + number(offset.value);
  }
  void report(const boost::system::error_code& error, Offset offset) {
    if (error) out_.finding({.what = "cannot read " + place(offset) + ": " + error.message()});
  }

  void scan(const std::function<void(const protocol::RecordBatch&)>& visit) {
    scan_stored_partition(topic_, partition_, out_, [&](const protocol::RecordBatch& batch) {
      visit(batch);
      return protocol::ok();
    });
  }

  protocol::Result<void> replay_id(const protocol::Record& record) {
    TRY(const std::string_view id, decode_transaction_key(record.key.value_or(protocol::ByteView{})));
    if (record.value) {
      TRY(ids_[std::string(id)], decode_transaction_value(*record.value));
    } else {
      ids_.erase(std::string(id));
    }
    return protocol::ok();
  }

  static std::string id_text(const std::string& id, const TransactionMetadata& metadata) {
    std::string line = protocol::printable(id) + " state=" + std::string(metadata.state_name()) +
                       " producer_id=" + number(metadata.producer.id.value) +
                       " epoch=" + number(metadata.producer.epoch) + " timeout_ms=" + number(metadata.timeout_ms) +
                       " started=" + storage::time_text(metadata.started_at_ms);
    for (const TransactionPartition& each : metadata.partitions) {
      line += &each == metadata.partitions.data() ? " partitions=" : ",";
      line += protocol::printable(each.topic) + "-" + number(each.index);
    }
    return line;
  }

  static std::string id_json(const std::string& id, const TransactionMetadata& metadata) {
    storage::JsonRow row;
    row.text("transactional_id", id);
    row.text("state", metadata.state_name());
    row.number("producer_id", metadata.producer.id.value);
    row.number("producer_epoch", metadata.producer.epoch);
    row.number("timeout_ms", metadata.timeout_ms);
    row.number("start_time", metadata.started_at_ms);
    protocol::JsonText partitions = row.member("partitions");
    partitions.begin_array();
    for (const TransactionPartition& each : metadata.partitions) {
      storage::JsonRow item;
      item.text("topic", each.topic);
      item.number("partition", each.index);
      partitions.raw(item.line());
    }
    partitions.end_array();
    return row.line();
  }

  void print_range(std::int64_t producer_id, Offset first, std::optional<Offset> marker) {
    const char* const state = marker ? "aborted" : "open";
    if (!is_json())
      return out_.row(place(first) + ": " + state + " transaction of producer " + number(producer_id) +
                      (marker ? ", marker at offset " + number(marker->value) : std::string()));
    storage::JsonRow row;
    row.text("topic", topic_);
    row.number("partition", partition_.queue.value);
    row.text("state", state);
    row.number("producer_id", producer_id);
    row.number("first_offset", first.value);
    if (marker)
      row.number("marker_offset", marker->value);
    else
      row.null("marker_offset");
    out_.row(row.line());
  }

  const std::string_view topic_;
  const storage::ReadablePartition& partition_;
  storage::InspectOutput& out_;
  std::map<std::string, TransactionMetadata> ids_;
};

}  // namespace

void inspect_transactions(storage::FileSystem& files, const std::string& path, const std::string& topic,
                          storage::InspectOutput& out) {
  const std::string below = storage::path_in(path, "shard-0");
  storage::ReadOnlyFiles shard(files, files.list(below).has_value() ? below : path);
  const std::string_view name = topic.empty() ? kTransactionStateTopic : std::string_view(topic);
  const auto partitions = storage::open_stored_topic(shard, name);
  if (partitions.has_error()) {
    out.finding({.what = "not a readable Braid data directory: " + partitions.error().message(), .path = path});
  } else if (partitions->empty() && !topic.empty()) {
    out.finding({.what = "topic '" + topic + "' has no partition in this directory"});
  } else {
    for (const storage::ReadablePartition& partition : *partitions) {
      TransactionReport report(name, partition, out);
      topic.empty() ? report.print_ids() : report.print_ranges();
    }
    if (out.summary().rows == 0) out.note(topic.empty() ? "no transactional ids" : "no open or aborted transactions");
  }
}

}  // namespace braid::broker
