#include "tools/cli/admin/change_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/client/changes.h"
#include "tools/cli/admin/limits.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

std::size_t ChangePlan::add(boost::json::object item) {
  item["status"] = "planned";
  item["error"] = nullptr;
  items_.push_back(std::move(item));
  return items_.size() - 1;
}

void ChangePlan::add_unchanged(boost::json::object item) {
  const std::size_t index = add(std::move(item));
  items_[index].as_object()["status"] = "unchanged";
}

void ChangePlan::add_failed(boost::json::object item, const Failure& failure) { record(add(std::move(item)), failure); }

void ChangePlan::warn(const std::string& message) {
  session_.note("warning: " + message);
  warnings_.emplace_back(message);
}

void ChangePlan::warn_of_lockout(const std::string& message) {
  warn(message);
  locks_out_ = true;
}

bool ChangePlan::approve() {
  is_approved_ = mode_ == ChangeMode::kExecute || (mode_ == ChangeMode::kUnlessLockingOut && !locks_out_);
  return is_approved_ && count("planned") > 0;
}

void ChangePlan::record(std::size_t index, const Outcome<>& result) {
  boost::json::object& item = items_[index].as_object();
  item["status"] = result.has_value() ? "done" : "failed";
  if (result.has_error()) item["error"] = result.error().message;
}

void ChangePlan::await_visible(const std::function<Outcome<bool>(client::Connection&)>& has_changes,
                               std::optional<std::int32_t> only_broker) {
  if (count("failed") > 0) return;
  const Outcome<> visible = client::await_on_brokers(session_.cluster, has_changes,
                                                     session_.deadline().within(kChangeVisibleSecondsMax), only_broker);
  if (visible.has_error()) warn("the cluster has accepted the change, but this command " + visible.error().message);
}

std::size_t ChangePlan::count(std::string_view status) const {
  const auto has_status = [status](const boost::json::value& item) { return item.at("status").as_string() == status; };
  return static_cast<std::size_t>(std::ranges::count_if(items_, has_status));
}

Outcome<> ChangePlan::report(std::initializer_list<std::string_view> columns, boost::json::object result) {
  result["executed"] = is_approved_;
  result["changes"] = items_;
  result["warnings"] = warnings_;
  TRY_DO(session_.report(text_table(items_, columns), result));
  std::set<std::string_view> errors;
  for (const boost::json::value& item : items_)
    if (const auto* const error = item.at("error").if_string(); error != nullptr && errors.emplace(*error).second)
      session_.note(*error);
  if (!is_approved_ && count("planned") > 0) {
    if (mode_ != ChangeMode::kDryRun) return Failure{"nothing was changed; add --execute to accept the warning"};
    session_.note("dry run: nothing was changed; --execute applies the planned changes");
  }
  if (errors.empty()) return {};
  return Failure{fmt::format("{} of {} item(s) failed", count("failed"), items_.size())};
}

}  // namespace braid::broker
