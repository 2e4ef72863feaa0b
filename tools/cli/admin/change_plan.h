#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "tools/cli/client/session.h"

namespace braid::broker {

/// When a command applies its changes.
enum class ChangeMode {
  kDryRun,
  kUnlessLockingOut,
  kExecute,
};

/// The changes of one command, from their plan to their report. A command adds its items and warnings, applies the
/// changes if approve() lets it, records each result, and calls report().
class ChangePlan {
 public:
  /// The session must outlive this object.
  ChangePlan(ClientSession& session, ChangeMode mode) : session_(session), mode_(mode) {}

  /// Adds a change that is to be made, and returns its index.
  std::size_t add(boost::json::object item);
  void add_unchanged(boost::json::object item);
  void add_failed(boost::json::object item, const Failure& failure);

  /// Both print the warning at once. After the second, the changes need --execute.
  void warn(const std::string& message);
  void warn_of_lockout(const std::string& message);

  /// Whether to apply the changes. Call it once, after all warnings.
  bool approve();
  void record(std::size_t index, const Outcome<>& result);
  /// Waits until the brokers show the changes, unless one has failed. It only warns if they do not.
  void await_visible(const std::function<Outcome<bool>(client::Connection&)>& has_changes,
                     std::optional<std::int32_t> only_broker = std::nullopt);

  /// Prints the items with their `status`, which must be among the columns. Fails if an item has failed, or if a
  /// lockout has stopped the changes. The JSON also has the members of `result`.
  Outcome<> report(std::initializer_list<std::string_view> columns, boost::json::object result = {});

 private:
  std::size_t count(std::string_view status) const;

  ClientSession& session_;
  const ChangeMode mode_;
  boost::json::array items_;
  boost::json::array warnings_;
  bool locks_out_ = false;
  bool is_approved_ = false;
};

/// Asks any broker, and retries until the session's timeout.
template <class Value>
Outcome<Value> ask_any_broker(ClientSession& session,
                              Outcome<Value> (*ask)(client::Connection&, const client::Deadline&)) {
  const client::Deadline deadline = session.deadline();
  return session.cluster.retry(deadline, [&] -> Outcome<Value> {
    TRY(client::Connection* const live, session.cluster.any_broker(deadline));
    return ask(*live, deadline);
  });
}

}  // namespace braid::broker
