#include "tools/cli/admin/acl_commands.h"

#include <algorithm>
#include <set>

#include "broker/client/access_changes.h"
#include "broker/mirror/access/access_plan.h"
#include "tools/cli/admin/access_policy.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {
namespace {

AclSet acl_set_of(const std::vector<client::AclBinding>& bindings) {
  AclSet acls;
  for (const client::AclBinding& binding : bindings) acls.add(acl_of(binding));
  return acls;
}

Outcome<AclSet> load_acls(ClientSession& session) {
  const auto bindings = ask_any_broker(session, client::describe_acls_on);
  if (bindings.has_value()) return acl_set_of(*bindings);
  if (bindings.error().code != protocol::ErrorCode::kSecurityDisabled) return bindings.error();
  return Failure{"the cluster has no authorizer, so every client may do everything; set authorizer.class.name"};
}

Outcome<std::vector<Acl>> select_acls(const AclSet& acls, const AclSelection& selection) {
  TRY(const std::vector<AclFilter> filters, selection.to_filters());
  std::set<Acl> selected;
  for (const AclFilter& filter : filters)
    for (const Acl& acl : acls.find(filter)) selected.insert(acl);
  return std::vector<Acl>(selected.begin(), selected.end());
}

boost::json::object acl_row(const Acl& acl) {
  return {{"principal", acl.principal},
          {"host", acl.host},
          {"permission", acl.permission == AclPermission::kAllow ? "Allow" : "Deny"},
          {"operation", acl_name(acl.operation)},
          {"resource_type", acl_name(acl.resource_type)},
          {"pattern", acl.pattern_type == PatternType::kPrefixed ? "prefixed" : "literal"},
          {"name", acl.resource_name}};
}

client::AclBinding acl_binding_of(const Acl& acl) {
  return {static_cast<std::int8_t>(acl.resource_type),
          static_cast<std::int8_t>(acl.pattern_type),
          std::string(acl.resource_name),
          std::string(acl.principal),
          std::string(acl.host),
          static_cast<std::int8_t>(acl.operation),
          static_cast<std::int8_t>(acl.permission)};
}

/// Makes each of `acls` exist, or not exist.
Outcome<> apply_acls(ClientSession& session, ChangePlan& plan, const AclSet& before, const std::vector<Acl>& acls,
                     bool creates) {
  AclSet after = before;
  std::vector<Acl> changed;
  std::vector<client::AclBinding> bindings;
  std::vector<std::size_t> items;
  for (const Acl& acl : acls) {
    if (before.contains(acl) == creates) {
      plan.add_unchanged(acl_row(acl));
      continue;
    }
    if (creates) after.add(acl);
    if (!creates) after.remove(acl);
    changed.push_back(acl);
    bindings.push_back(acl_binding_of(acl));
    items.push_back(plan.add(acl_row(acl)));
  }
  for (const AccessWarning& warning : access_warnings(before, after, changed, load_access_policy(session))) {
    if (warning.locks_out) plan.warn_of_lockout(warning.message);
    if (!warning.locks_out) plan.warn(warning.message);
  }
  if (plan.approve()) {
    const auto change = creates ? client::create_acls : client::delete_acls;
    const std::vector<Outcome<>> results = change(session.cluster, bindings, session.options.timeout_seconds);
    for (std::size_t i = 0; i < items.size(); ++i) plan.record(items[i], results[i]);
    plan.await_visible([&](client::Connection& connection) -> Outcome<bool> {
      TRY(const auto listed, client::describe_acls_on(connection, session.deadline()));
      const AclSet now = acl_set_of(listed);
      return std::ranges::all_of(changed, [&](const Acl& acl) { return now.contains(acl) == creates; });
    });
  }
  return plan.report({"principal", "host", "permission", "operation", "resource_type", "pattern", "name", "status"});
}

}  // namespace

Outcome<> run_acl_list(ClientSession& session, const AclCommandOptions& options) {
  TRY(const AclSet acls, load_acls(session));
  TRY(const std::vector<Acl> selected, select_acls(acls, options.selection));
  boost::json::array rows;
  for (const Acl& acl : selected) rows.push_back(acl_row(acl));
  return session.report(
      text_table(rows, {"principal", "host", "permission", "operation", "resource_type", "pattern", "name"}), rows);
}

Outcome<> run_acl_create(ClientSession& session, const AclCommandOptions& options) {
  TRY(const std::vector<Acl> wanted, options.selection.to_acls());
  TRY(const AclSet before, load_acls(session));
  ChangePlan plan(session, options.mode);
  std::set<std::string> doubts;
  for (const Acl& acl : wanted)
    if (const std::string doubt = acl_doubt(acl); !doubt.empty() && doubts.insert(doubt).second) plan.warn(doubt);
  return apply_acls(session, plan, before, wanted, /*creates=*/true);
}

Outcome<> run_acl_delete(ClientSession& session, const AclCommandOptions& options) {
  TRY(const AclSet before, load_acls(session));
  TRY(const std::vector<Acl> selected, select_acls(before, options.selection));
  if (selected.empty() && !options.if_exists) return Failure{"no ACL matches; `braid acl list` shows them"};
  ChangePlan plan(session, options.mode);
  return apply_acls(session, plan, before, selected, /*creates=*/false);
}

}  // namespace braid::broker
