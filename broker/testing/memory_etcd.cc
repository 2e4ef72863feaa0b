#include "broker/testing/memory_etcd.h"

#include <algorithm>
#include <boost/system/errc.hpp>
#include <vector>

#include "broker/runtime/timer.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

constexpr std::size_t kEtcdRequestBytesMax = 1536 * 1024;
constexpr std::size_t kEtcdOperationsMax = 128;

bool range_has(const EtcdRange& range, const std::string& key) {
  return range.end.empty() ? key == range.begin : range.begin <= key && key < range.end;
}

bool condition_holds(const std::map<std::string, EtcdEntry>& entries, const EtcdCondition& condition) {
  const auto found = entries.find(condition.key);
  if (const auto* value = std::get_if<std::string>(&condition.expected))
    return found != entries.end() && found->second.value == *value;
  return std::get<std::int64_t>(condition.expected) == (found == entries.end() ? 0 : found->second.create_revision);
}

}  // namespace

EtcdResponse MemoryEtcdServer::execute(const EtcdTransaction& transaction) {
  const auto holds = [this](const EtcdCondition& condition) { return condition_holds(entries, condition); };
  EtcdResponse response{.succeeded = std::ranges::all_of(transaction.conditions, holds), .revision = ++revision};
  const auto report_change = [this](const std::string& key) {
    for (const auto& [client, watch] : watches) {
      if (range_has(watch.first, key)) watch.second(revision);
    }
  };
  std::size_t bytes = 0;
  for (const EtcdOperation& operation : response.succeeded ? transaction.then : transaction.otherwise) {
    std::vector<EtcdEntry>& found = response.found.emplace_back();
    if (const auto* get = std::get_if<EtcdGet>(&operation)) {
      for (const auto& [key, entry] : entries) {
        if (range_has(get->range, key) && (get->limit == 0 || std::ssize(found) < get->limit)) found.push_back(entry);
      }
    } else if (const auto* put = std::get_if<EtcdPut>(&operation)) {
      EtcdEntry& entry = entries[put->key];
      entry = {put->key, put->value, entry.key.empty() ? revision : entry.create_revision, revision, put->lease};
      bytes += put->value.size();
      report_change(put->key);
    } else {
      std::erase_if(entries, [&](const auto& each) {
        const bool is_deleted = range_has(std::get<EtcdDelete>(operation).range, each.first);
        if (is_deleted) report_change(each.first);
        return is_deleted;
      });
    }
  }
  protocol::check(bytes <= kEtcdRequestBytesMax && response.found.size() <= kEtcdOperationsMax,
                  "etcd accepts the request");
  return response;
}

boost::asio::awaitable<protocol::Result<EtcdResponse>> MemoryEtcd::transact(const EtcdTransaction& transaction) {
  const auto timed_out = make_error_code(boost::system::errc::timed_out);
  co_await delay(std::chrono::nanoseconds(0));
  if (!reachable) co_return timed_out;
  if (const auto fault = faults.find(requests++); fault != faults.end()) {
    if (fault->second == Fault::kLostResponse) server_.execute(transaction);
    if (fault->second == Fault::kDelayedRequest) delayed_ = transaction;
    co_return timed_out;
  }
  EtcdResponse response = server_.execute(transaction);
  if (delayed_) server_.execute(*delayed_);
  delayed_.reset();
  co_return response;
}

void MemoryEtcd::watch(EtcdRange range, Changed changed) {
  server_.watches.emplace(this, std::pair(std::move(range), std::move(changed)));
}

boost::asio::awaitable<protocol::Result<void>> MemoryEtcd::compact(std::int64_t revision) {
  server_.compacted_revision = revision;
  co_return protocol::ok();
}

}  // namespace braid::broker
