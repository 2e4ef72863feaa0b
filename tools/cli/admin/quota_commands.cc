#include "tools/cli/admin/quota_commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>

#include "broker/config/suggestion.h"
#include "broker/config/value.h"
#include "broker/mirror/access/access_plan.h"
#include "broker/security/acl/host_pattern.h"
#include "broker/security/quota/quota_set.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {
namespace {

using QuotaLimits = std::map<std::string, double>;

/// An address has several spellings.
client::QuotaOwner canonical_owner(client::QuotaOwner owner) {
  if (const auto ip = owner.find("ip"); ip != owner.end() && ip->second)
    ip->second = canonical_address(*ip->second).value_or(*ip->second);
  return owner;
}

boost::json::value quota_limit_json(std::optional<double> limit) {
  constexpr double kExactIntegerMax = 9e15;
  if (!limit) return nullptr;
  if (*limit == std::floor(*limit) && std::abs(*limit) < kExactIntegerMax) return static_cast<std::int64_t>(*limit);
  return *limit;
}

/// `entity` is exact and for programs: null is the default of a type. `owner` is for people.
boost::json::object quota_row(const client::QuotaOwner& owner, const std::string& key) {
  boost::json::object entity;
  for (const auto& [type, name] : owner) entity[type] = name ? boost::json::value(*name) : boost::json::value();
  return {{"owner", quota_entity_text({owner})}, {"entity", entity}, {"key", key}};
}

/// Also replaces `owner` with the spelling under which the broker has stored it.
QuotaLimits limits_of(const std::vector<client::ClientQuota>& quotas, client::QuotaOwner& owner) {
  const client::QuotaOwner wanted = canonical_owner(owner);
  QuotaLimits limits;
  for (const client::ClientQuota& each : quotas) {
    if (canonical_owner(each.entity) != wanted) continue;
    limits[each.key] = each.value;
    owner = each.entity;
  }
  return limits;
}

std::optional<double> find_limit(const QuotaLimits& limits, const std::string& key) {
  const auto found = limits.find(key);
  return found == limits.end() ? std::nullopt : std::optional(found->second);
}

/// The cluster accepts any name, and a quota for one that no client has limits nothing.
void warn_of_unlikely_names(const client::QuotaOwner& owner, ChangePlan& plan) {
  for (const auto& [type, name] : owner) {
    if (!name) continue;
    if (name->find('*') != std::string::npos || *name == "<default>" || *name == "(default)") {
      plan.warn(fmt::format("{0} is an ordinary name here; --default-{1} covers each {1}", *name, type));
    } else if (type == "user" && name->starts_with("User:")) {
      plan.warn(*name + " is an ordinary name here; --user takes the name without its type");
    } else if (trimmed(*name) != *name) {
      plan.warn(fmt::format("'{}' begins or ends with white space, which is part of the name", *name));
    }
  }
}

}  // namespace

Outcome<> run_quota_list(ClientSession& session, const QuotaCommandOptions& options) {
  TRY(auto quotas, ask_any_broker(session, client::describe_quotas_on));
  std::ranges::sort(quotas, {}, [](const client::ClientQuota& each) { return std::tie(each.entity, each.key); });
  const client::QuotaOwner wanted = canonical_owner(options.owner);
  boost::json::array rows;
  for (const client::ClientQuota& each : quotas) {
    if (!std::ranges::includes(canonical_owner(each.entity), wanted)) continue;
    boost::json::object row = quota_row(each.entity, each.key);
    row["value"] = quota_limit_json(each.value);
    rows.push_back(std::move(row));
  }
  return session.report(text_table(rows, {"owner", "key", "value"}), rows);
}

Outcome<> run_quota_change(ClientSession& session, const QuotaCommandOptions& options) {
  TRY(const auto quotas, ask_any_broker(session, client::describe_quotas_on));
  client::QuotaOwner owner = options.owner;
  const QuotaLimits before = limits_of(quotas, owner);
  client::QuotaEdits wanted = options.edits;
  if (wanted.empty())
    for (const auto& [key, limit] : before) wanted[key] = std::nullopt;
  if (wanted.empty() && !options.if_exists) return Failure{quota_entity_text({owner}) + " has no quotas"};

  ChangePlan plan(session, options.mode);
  if (before.empty()) warn_of_unlikely_names(owner, plan);
  client::QuotaEdits edits;
  std::vector<std::size_t> items;
  for (const auto& [key, limit] : wanted) {
    boost::json::object row = quota_row(owner, key);
    row["old_value"] = quota_limit_json(find_limit(before, key));
    row["new_value"] = quota_limit_json(limit);
    if (find_limit(before, key) != limit) {
      edits[key] = limit;
      items.push_back(plan.add(row));
    } else if (limit || options.if_exists) {
      plan.add_unchanged(row);
    } else {
      plan.add_failed(row, {quota_entity_text({owner}) + " has no quota " + key + did_you_mean(key, kQuotaKeys)});
    }
  }
  const bool applies = plan.approve();
  Outcome<> result;
  if (!edits.empty()) result = client::alter_quotas(session.cluster, owner, edits, !applies, session.deadline());
  for (const auto& [key, limit] : edits)
    if (result.has_error() && !find_quota_kind(key))
      result = Failure{result.error().message + did_you_mean(key, kQuotaKeys)};
  for (const std::size_t item : items)
    if (applies || result.has_error()) plan.record(item, result);
  if (applies)
    plan.await_visible([&](client::Connection& connection) -> Outcome<bool> {
      TRY(const auto listed, client::describe_quotas_on(connection, session.deadline()));
      const QuotaLimits now = limits_of(listed, owner);
      return std::ranges::all_of(edits, [&](const auto& edit) { return find_limit(now, edit.first) == edit.second; });
    });
  return plan.report({"owner", "key", "old_value", "new_value", "status"});
}

}  // namespace braid::broker
