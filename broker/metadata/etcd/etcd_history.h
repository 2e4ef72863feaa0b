#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/config/cluster_settings.h"
#include "broker/metadata/etcd/etcd_store.h"
#include "broker/metadata/etcd/history_format.h"
#include "broker/metadata/etcd/limits.h"
#include "broker/metadata/stored_metadata.h"

namespace braid::broker {

/// Records that take a broker to `position`.
struct HistoryUpdate {
  HistoryPosition position = {};
  MetadataExtent extent = MetadataExtent::kUpdate;
  std::vector<MetadataRecord> records = {};
  bool reaches_head = false;
};

/// An entry that is ready to be appended.
struct PreparedEntry {
  HistoryPosition position = {};
  EtcdTransaction transaction = {};
  std::vector<EtcdPut> parts = {};
};

/// A snapshot that is ready to be written.
struct PreparedSnapshot {
  HistoryPosition position = {};
  std::string value = {};
  std::vector<EtcdPut> parts = {};
};

struct HistoryAppend {
  bool committed = false;
  std::int64_t revision = 0;          // of the append, if it is known
  std::chrono::milliseconds pause{};  // what a broker that keeps losing the race for the head asks for
};

/// A cluster's metadata history in etcd: a hash-chained log, its head and a snapshot (docs/internals/formats/etcd.md).
/// It keeps no state. Operations fail with a MetadataErrc and may be repeated. Their arguments must outlive the call.
class EtcdHistory {
 public:
  template <class T>
  using Task = boost::asio::awaitable<protocol::Result<T>>;
  using Records = std::span<const MetadataRecord>;

  /// The store must outlive this object.
  EtcdHistory(EtcdStore& etcd, const ClusterSettings& settings, const HistoryLimits& limits = {});

  /// Empty if etcd has no history.
  Task<std::optional<HistoryHead>> load_head();
  /// Fails with diverged unless the history has, or had, an entry with this index and hash.
  Task<void> verify(HistoryPosition position);
  /// The next entries, or the snapshot if they have been deleted. Fails with diverged unless `applied` is in the
  /// history.
  Task<HistoryUpdate> read_after(const HistoryHead& applied);
  /// The snapshot and all entries after it.
  Task<HistoryUpdate> read_all(const HistoryHead& head);
  void watch_head(EtcdStore::Changed changed);

  /// If the append finds another head, it asks the other brokers to pause for `pause` after their next append.
  PreparedEntry prepare(const HistoryHead& head, Records records, std::chrono::milliseconds pause) const;
  /// Appends the entry if the head is unchanged. A repeated call finds out whether an earlier one was committed.
  Task<HistoryAppend> append(const PreparedEntry& entry);

  /// Any thread.
  PreparedSnapshot prepare_snapshot(HistoryPosition position, Records records) const;
  /// Stores a snapshot and deletes the entries that the previous one covers. Does nothing if there is a newer one.
  Task<void> write_snapshot(const PreparedSnapshot& snapshot);
  /// Starts a new history at a higher index, unless the head differs from `expected`.
  Task<void> replace(const std::optional<HistoryHead>& expected, const HistoryHead& head, Records records);

  const HistoryLimits& sizes() const { return limits_; }
  /// Describes an error of these operations for the operator.
  std::string explain(const boost::system::error_code& error) const;

 private:
  Task<EtcdResponse> execute(const EtcdTransaction& transaction);
  Task<EtcdResponse> execute_with_parts(const EtcdTransaction& transaction, std::span<const EtcdPut> parts);
  Task<std::vector<EtcdEntry>> get(const EtcdGet& request);
  Task<HistoryUpdate> read_entries(HistoryPosition after, std::span<const EtcdEntry> entries);
  Task<HistoryUpdate> read_snapshot(std::int64_t generation);
  Task<std::size_t> read_records(const HistoryValue& value, std::vector<MetadataRecord>& records);
  std::string pack(std::int64_t index, std::uint64_t base_hash, Records records, std::vector<EtcdPut>& parts) const;
  protocol::Result<void> add_deletion(std::span<const EtcdEntry> entries, EtcdTransaction& transaction) const;
  std::vector<EtcdOperation> lookup(HistoryPosition position) const;

  std::string key(std::string_view name) const;
  std::string key(std::string_view folder, std::int64_t index) const;
  std::string entry_key(HistoryPosition position) const;
  std::string part_key(const HistoryValue& value, std::int32_t part) const;
  EtcdRange keys_below(std::string_view folder, std::int64_t index) const;
  EtcdRange keys_from(std::string_view folder, std::int64_t index) const;

  EtcdStore& etcd_;
  const std::string prefix_;
  const bool compact_etcd_;
  const HistoryLimits limits_;
  const std::string writer_id_;  // tells this process's requests for a pause from those of others
};

}  // namespace braid::broker
