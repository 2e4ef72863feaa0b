#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/base/result.h"

namespace braid::broker {

/// The keys [begin, end), or only `begin` if `end` is empty.
struct EtcdRange {
  std::string begin;
  std::string end = {};
};

/// All keys that start with `folder`, which ends in a slash.
inline EtcdRange etcd_folder(const std::string& folder) {
  EtcdRange range{folder, folder};
  ++range.end.back();
  return range;
}

struct EtcdEntry {
  std::string key = {};
  std::string value = {};
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t lease = 0;
};

/// Holds if the key has this value, or was created at this revision.
struct EtcdCondition {
  static constexpr std::int64_t kMissing = 0;

  std::string key;
  std::variant<std::int64_t, std::string> expected;
};

struct EtcdGet {
  EtcdRange range;
  std::int64_t limit = 0;  // 0: no limit
  bool keys_only = false;
};
struct EtcdPut {
  std::string key;
  std::string value;
  std::int64_t lease = 0;
};
struct EtcdDelete {
  EtcdRange range;
};
using EtcdOperation = std::variant<EtcdGet, EtcdPut, EtcdDelete>;

struct EtcdTransaction {
  std::vector<EtcdCondition> conditions = {};
  std::vector<EtcdOperation> then = {};
  std::vector<EtcdOperation> otherwise = {};
};

struct EtcdResponse {
  bool succeeded = false;  // all conditions held
  std::int64_t revision = 0;
  std::vector<std::vector<EtcdEntry>> found = {};  // one list for each executed operation, sorted by key
};

/// The part of etcd that the metadata log needs. EtcdClient is the real one, and tests use MemoryEtcd. One thread.
class EtcdStore {
 public:
  /// Receives the revision of a change, or 0 when changes may have been missed.
  using Changed = std::function<void(std::int64_t revision)>;

  virtual ~EtcdStore() = default;

  /// Linearizable. A transaction may be executed more than once, and after an error it may still be executed later.
  /// The argument must outlive the call.
  virtual boost::asio::awaitable<protocol::Result<EtcdResponse>> transact(const EtcdTransaction& transaction) = 0;
  /// Reports changes to these keys for as long as the loop runs. The caller reads the keys itself, so neither a
  /// reconnection nor a compaction can make it miss anything.
  virtual void watch(EtcdRange range, Changed changed) = 0;
  /// Discards the overwritten and deleted values of all keys before this revision.
  virtual boost::asio::awaitable<protocol::Result<void>> compact(std::int64_t revision) = 0;
  /// The endpoint and cause of the latest error, for the operator.
  virtual std::string last_error() const = 0;
};

}  // namespace braid::broker
