#include "tools/cli/admin/transaction_commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "broker/client/hidden_resources.h"
#include "broker/client/transactions.h"
#include "broker/config/time_text.h"
#include "broker/mirror/status/finding.h"
#include "tools/cli/client/text_table.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {
namespace {

using client::TransactionDescription;
/// The coordinators' descriptions, by producer id.
using TransactionOwners = std::map<std::int64_t, TransactionDescription>;

constexpr const char* kHiddenTransactionalIds =
    "you may not describe all transactional ids, so a running transaction can seem to hang";

boost::json::value transaction_time_json(std::int64_t time_ms) {
  return time_ms < 0 ? boost::json::value() : boost::json::value(format_time_ms(time_ms));
}

boost::json::object transaction_row(const TransactionDescription& transaction) {
  boost::json::object partitions;
  std::size_t count = 0;
  for (const auto& [topic, indexes] : transaction.partitions) {
    partitions[topic] = boost::json::array(indexes.begin(), indexes.end());
    count += indexes.size();
  }
  return {{"transactional_id", transaction.id},
          {"state", transaction.state},
          {"producer_id", transaction.producer_id},
          {"epoch", transaction.producer_epoch},
          {"timeout_ms", transaction.timeout_ms},
          {"open_since", transaction_time_json(transaction.is_unfinished() ? transaction.started_at_ms : -1)},
          {"partition_count", count},
          {"partitions", partitions}};
}

std::string transaction_table(const boost::json::array& rows) {
  return text_table(
      rows, {"transactional_id", "state", "producer_id", "epoch", "timeout_ms", "open_since", "partition_count"});
}

boost::json::object open_transaction_row(const client::OpenTransaction& open, const TransactionOwners& owners) {
  const auto owner = owners.find(open.producer_id);
  return {{"topic", open.topic},
          {"partition", open.partition},
          {"start_offset", open.start_offset},
          {"producer_id", open.producer_id},
          {"epoch", open.producer_epoch},
          {"last_write", transaction_time_json(open.last_timestamp_ms)},
          {"transactional_id", owner == owners.end() ? boost::json::value() : boost::json::value(owner->second.id)}};
}

Outcome<TransactionDescription> find_transaction(ClientSession& session, const std::string& id) {
  TRY(const auto found, client::describe_transaction(session.cluster, id, session.deadline()));
  if (!found) return Failure{"transactional id " + id + " does not exist"};
  return *found;
}

Outcome<TransactionOwners> load_transaction_owners(ClientSession& session,
                                                   const std::vector<client::OpenTransaction>& open) {
  TransactionOwners owners;
  if (open.empty()) return owners;
  std::set<std::int64_t> distinct;
  for (const client::OpenTransaction& each : open) distinct.insert(each.producer_id);
  const std::vector<std::int64_t> ids(distinct.begin(), distinct.end());
  TRY(const auto listed, client::list_transactions(session.cluster, ids, session.deadline()));
  for (const TransactionDescription& each : listed) owners[each.producer_id] = each;
  return owners;
}

bool coordinator_will_end(const client::OpenTransaction& open, const TransactionOwners& owners) {
  const auto owner = owners.find(open.producer_id);
  if (owner == owners.end() || !owner->second.is_unfinished()) return false;
  const auto topic = owner->second.partitions.find(open.topic);
  return topic != owner->second.partitions.end() && std::ranges::count(topic->second, open.partition) > 0;
}

Outcome<client::TopicPartitions> transaction_scope(ClientSession& session, const TransactionCommandOptions& options) {
  client::TopicPartitions scope;
  const auto named = find_named_topics(session, options.topics);
  for (const auto& wanted : options.topics) {
    TRY(const client::TopicMetadata topic, named.at(wanted.name));
    std::vector<std::int32_t>& partitions = scope[topic.name];
    for (const std::int32_t partition : wanted.partitions.value_or(topic.all_partitions())) {
      TRY_DO(topic.require_partition(partition));
      partitions.push_back(partition);
    }
    std::ranges::sort(partitions);
    partitions.erase(std::ranges::unique(partitions).begin(), partitions.end());
  }
  if (!scope.empty()) return scope;
  const client::Deadline deadline = session.deadline();
  TRY(const auto topics, session.cluster.retry(deadline, [&] { return session.cluster.all_topics(deadline); }));
  for (const client::TopicMetadata& topic : topics) scope[topic.name] = topic.all_partitions();
  return scope;
}

Outcome<> require_scope_of_all_topics(ClientSession& session, const client::TopicPartitions& scope) {
  const client::Deadline deadline = session.deadline();
  const auto is_listed = [&scope](const std::string& name) { return scope.contains(name); };
  return session.cluster.retry(deadline, [&] -> Outcome<> {
    TRY(client::Connection* const live, session.cluster.any_broker(deadline));
    return client::require_no_hidden_topics(*live, is_listed, {}, deadline);
  });
}

Outcome<> abort_through_coordinator(ClientSession& session, const TransactionCommandOptions& options) {
  TRY(const TransactionDescription transaction, find_transaction(session, options.id));
  if (transaction.state != "Ongoing")
    return Failure{fmt::format("{} has no transaction to abort; its state is {}", options.id, transaction.state)};
  ChangePlan plan(session, options.mode);
  std::vector<std::size_t> items;
  for (const auto& [topic, partitions] : transaction.partitions)
    for (const std::int32_t partition : partitions)
      items.push_back(plan.add({{"transactional_id", options.id}, {"topic", topic}, {"partition", partition}}));
  // The description omits the topics that the caller may not describe.
  if (items.empty())
    items.push_back(plan.add({{"transactional_id", options.id}, {"topic", nullptr}, {"partition", nullptr}}));
  plan.warn("the transaction's records are discarded unless it commits first, and its producer is fenced");
  if (plan.approve()) {
    const Outcome<> result = client::fence_producer(session.cluster, transaction, session.deadline());
    for (const std::size_t item : items) plan.record(item, result);
  }
  return plan.report({"transactional_id", "topic", "partition", "status"});
}

/// Why a marker in one partition may break up a transaction that is still running. Empty if it cannot.
std::string abort_risk(ClientSession& session, const client::OpenTransaction& open,
                       const Outcome<TransactionOwners>& owners) {
  if (owners.has_error()) return "cannot tell whether the transaction hangs: " + owners.error().message;
  if (coordinator_will_end(open, *owners))
    return fmt::format("the transaction does not hang, and `braid transaction abort {}` aborts it in all partitions",
                       shell_word(owners->at(open.producer_id).id));
  if (owners->contains(open.producer_id)) return {};
  const Outcome<bool> hides = client::hides_transactional_ids(session.cluster, session.deadline());
  if (hides.has_error()) return "cannot tell whether the transaction hangs: " + hides.error().message;
  return *hides ? kHiddenTransactionalIds : "";
}

Outcome<> abort_hanging_transaction(ClientSession& session, const TransactionCommandOptions& options) {
  TRY(const client::TopicPartitions scope, transaction_scope(session, options));
  TRY(const auto open, client::find_open_transactions(session.cluster, scope, session.deadline()));
  if (!open.unread.empty()) return open.unread.front();
  const auto found = std::ranges::find(open.found, *options.start_offset, &client::OpenTransaction::start_offset);
  if (found == open.found.end())
    return Failure{fmt::format("no open transaction starts at offset {} of {}-{}", *options.start_offset,
                               scope.begin()->first, scope.begin()->second.front())};
  const Outcome<TransactionOwners> owners = load_transaction_owners(session, {*found});
  const std::string risk = abort_risk(session, *found, owners);
  if (!risk.empty() && !options.force) return Failure{risk + "; --force aborts it in this partition anyway"};
  ChangePlan plan(session, options.mode);
  if (!risk.empty()) plan.warn(risk);
  plan.warn("read_committed consumers will skip the transaction's records here, even if it was committed elsewhere");
  const std::size_t item = plan.add(open_transaction_row(*found, owners.has_value() ? *owners : TransactionOwners()));
  if (plan.approve()) {
    const Outcome<bool> sent = client::abort_in_partition(session.cluster, *found, session.deadline());
    Outcome<> result;
    if (sent.has_error()) result = sent.error();
    if (sent.has_value() && !*sent) result = Failure{"the transaction has ended meanwhile"};
    plan.record(item, result);
  }
  return plan.report({"topic", "partition", "start_offset", "producer_id", "transactional_id", "status"});
}

}  // namespace

Outcome<> run_transaction_list(ClientSession& session, const TransactionCommandOptions& options) {
  TRY(const auto transactions, client::list_transactions(session.cluster, {}, session.deadline()));
  boost::json::array rows;
  for (const TransactionDescription& each : transactions)
    if (!options.only_open || each.is_unfinished()) rows.push_back(transaction_row(each));
  return session.report(transaction_table(rows), rows);
}

Outcome<> run_transaction_describe(ClientSession& session, const TransactionCommandOptions& options) {
  TRY(const TransactionDescription transaction, find_transaction(session, options.id));
  const boost::json::object result = transaction_row(transaction);
  boost::json::array topics;
  for (const auto& [topic, indexes] : transaction.partitions)
    topics.push_back(
        boost::json::object{{"topic", topic}, {"partitions", boost::json::array(indexes.begin(), indexes.end())}});
  std::string text = transaction_table(boost::json::array(1, result));
  if (!topics.empty()) text.append("\n").append(text_table(topics, {"topic", "partitions"}));
  return session.report(text, result);
}

Outcome<> run_transaction_find_hanging(ClientSession& session, const TransactionCommandOptions& options) {
  TRY(const client::TopicPartitions scope, transaction_scope(session, options));
  TRY(client::OpenTransactions open, client::find_open_transactions(session.cluster, scope, session.deadline()));
  if (options.topics.empty()) {
    const Outcome<> whole = require_scope_of_all_topics(session, scope);
    if (whole.has_error()) open.unread.push_back(whole.error());
  }
  TRY(const TransactionOwners owners, load_transaction_owners(session, open.found));
  std::erase_if(open.found,
                [&owners](const client::OpenTransaction& each) { return coordinator_will_end(each, owners); });
  boost::json::array rows;
  if (!open.found.empty()) {
    // A transaction that ended between the two requests is unknown to its coordinator too, so look again.
    client::TopicPartitions suspects;
    for (const client::OpenTransaction& each : open.found) {
      std::vector<std::int32_t>& partitions = suspects[each.topic];
      if (partitions.empty() || partitions.back() != each.partition) partitions.push_back(each.partition);
    }
    TRY(const auto again, client::find_open_transactions(session.cluster, suspects, session.deadline()));
    open.unread.insert(open.unread.end(), again.unread.begin(), again.unread.end());
    for (const client::OpenTransaction& each : again.found)
      if (std::ranges::any_of(open.found,
                              [&each](const client::OpenTransaction& first) { return first.is_same_as(each); }))
        rows.push_back(open_transaction_row(each, owners));
    TRY(const bool hides, client::hides_transactional_ids(session.cluster, session.deadline()));
    if (hides && !rows.empty()) session.note(fmt::format("warning: {}", kHiddenTransactionalIds));
  }
  for (const Failure& failure : open.unread) session.note(failure.message);
  if (!open.unread.empty()) session.exit_code = kExitUnknown;
  if (!rows.empty()) session.exit_code = kExitUnhealthy;
  return session.report(text_table(rows, {"topic", "partition", "start_offset", "producer_id", "epoch", "last_write",
                                          "transactional_id"}),
                        rows);
}

Outcome<> run_transaction_abort(ClientSession& session, const TransactionCommandOptions& options) {
  return options.start_offset ? abort_hanging_transaction(session, options)
                              : abort_through_coordinator(session, options);
}

}  // namespace braid::broker
