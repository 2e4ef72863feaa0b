#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/client/connection.h"
#include "broker/client/results_by_name.h"
#include "broker/client/topic_metadata.h"

namespace braid::client {

struct ClusterOptions {
  std::string client_id = "braid";
  /// Whether it is a retriable failure that no broker responds.
  bool waits_for_restart = true;
  std::string security_option = "--command-config";  // how the user sets up TLS and SASL, for messages
};

enum class KeyType : std::int8_t { kGroup = 0, kTransaction = 1 };

/// What a missing topic means to the caller.
enum class IfMissing {
  kFail,
  kRetry,   // it was just created, and this broker may not know yet
  kCreate,  // as kRetry, and the broker may auto-create it
};

/// Routes requests to the brokers of any Kafka-compatible cluster, and keeps one connection to each. All calls block,
/// and each makes one attempt: use them inside retry(). The connections that they return are open, never null, and live
/// as long as this object. One thread.
class Cluster {
 public:
  explicit Cluster(ClusterOptions options = {}) : options_(std::move(options)) {}

  /// Discovers the brokers through the first server that responds, without retries. Must succeed before any other call.
  /// All brokers are reached with the security settings of that server.
  Outcome<> connect(std::span<const Address> bootstrap, const Deadline& deadline);

  /// Repeats `attempt`, with growing pauses, while it fails with a retriable error and the deadline has not passed.
  template <class Attempt>
  std::invoke_result_t<Attempt> retry(const Deadline& deadline, const Attempt& attempt) {
    std::optional<std::invoke_result_t<Attempt>> last;
    TRY_DO(repeat(deadline, [&] -> Outcome<> {
      if (last.emplace(attempt()).has_error()) return last->error();
      return {};
    }));
    return *std::move(last);
  }

  /// Like retry(), for many topics or groups at once. `attempt(names, results)` gets the distinct names that have no
  /// final result yet, and adds theirs. If it fails, that is the result of those that it has not added.
  template <class T, class Attempt>
  ResultsByName<T> retry_each(Names names, const Deadline& deadline, const Attempt& attempt) {
    ResultsByName<T> results;
    const std::set<std::string> distinct(names.begin(), names.end());
    std::vector<std::string> left(distinct.begin(), distinct.end());
    if (left.empty()) return results;
    const Outcome<> ended = repeat(deadline, [&] -> Outcome<> {
      ResultsByName<T> round;
      const Outcome<> attempted = attempt(Names(left), round);
      complete_results(left, attempted, round);
      Outcome<> retriable;
      std::erase_if(left, [&](const std::string& name) {
        const Outcome<T>& result = round.at(name);
        if (result.has_value() || !result.error().retriable) return results.insert(round.extract(name)).inserted;
        if (retriable.has_value()) retriable = result.error();
        return false;
      });
      return retriable;
    });
    complete_results(left, ended, results);
    return results;
  }

  /// A broker that has just responded. It also updates the list of brokers.
  Outcome<Connection*> any_broker(const Deadline& deadline);
  /// The controller, or another broker if the controller does not respond.
  Outcome<Connection*> controller(const Deadline& deadline);
  Outcome<Connection*> coordinator(KeyType type, std::string_view key, const Deadline& deadline);
  Outcome<Connection*> broker(std::int32_t id, const Deadline& deadline);
  Outcome<Connection*> connection_to(const Address& address, const Deadline& deadline);

  Outcome<TopicMetadata> topic(const std::string& name, IfMissing if_missing, const Deadline& deadline);
  /// The same for many topics, with one request.
  Outcome<ResultsByName<TopicMetadata>> topics(Names names, IfMissing if_missing, const Deadline& deadline);
  /// The topics that the client may describe, sorted by name.
  Outcome<std::vector<TopicMetadata>> all_topics(const Deadline& deadline);

  /// The brokers of the latest Metadata response.
  const std::vector<std::int32_t>& live_brokers() const { return live_brokers_; }
  /// The address that most recently returned metadata.
  const Address& current_address() const { return current_; }
  Outcome<Address> address_of(std::int32_t id) const;
  bool has_several_brokers() const { return brokers_.size() > 1; }
  /// Another broker, with the security settings of the current one.
  Address address_like_current(std::string_view host, std::int32_t port) const;

 private:
  static Outcome<> repeat(const Deadline& deadline, const std::function<Outcome<>()>& attempt);
  /// Gets the brokers and the controller from `address`.
  Outcome<Connection*> find_brokers(const Address& address, const Deadline& deadline);
  template <class MetadataResponse>  // which this header does not include
  Outcome<> note_brokers(const MetadataResponse& response);
  Outcome<> require_reachable_broker(const Deadline& deadline);

  const ClusterOptions options_;
  std::vector<Address> bootstrap_;
  Address current_;                          // the last one that returned metadata
  std::map<std::int32_t, Address> brokers_;  // all that were ever listed
  std::vector<std::int32_t> live_brokers_;
  std::int32_t controller_id_ = -1;
  std::map<std::string, Connection> connections_;  // by HOST:PORT
};

}  // namespace braid::client
