#include "tools/cli/admin_options.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>

#include "broker/config/config_file.h"
#include "broker/config/secret_keys.h"
#include "broker/security/sasl/mechanism.h"
#include "tools/cli/admin/acl_commands.h"
#include "tools/cli/admin/config_commands.h"
#include "tools/cli/admin/config_get.h"
#include "tools/cli/admin/deletion_commands.h"
#include "tools/cli/admin/quota_commands.h"
#include "tools/cli/admin/token_commands.h"
#include "tools/cli/admin/transaction_commands.h"
#include "tools/cli/admin/user_commands.h"
#include "tools/cli/client/units.h"
#include "tools/cli/client_subcommands.h"

namespace braid::broker {
namespace {

/// `mode` must have its default.
void add_change_mode(CLI::App& command, ChangeMode& mode) {
  const bool plans_first = mode == ChangeMode::kDryRun;
  auto* const execute = command.add_flag_callback(
      "--execute", [&mode] { mode = ChangeMode::kExecute; },
      plans_first ? "apply the plan" : "apply the change even if it locks someone out");
  command
      .add_flag_callback(
          "--dry-run", [&mode] { mode = ChangeMode::kDryRun; },
          plans_first ? "only show the plan (default)" : "only show the plan")
      ->excludes(execute);
}

void add_user_mechanisms(CLI::App& command, UserCommandOptions& options, const std::string& help) {
  add_parsed(command, "--mechanism", "{SCRAM-SHA-256,SCRAM-SHA-512}", help,
             [&options](const std::string& text) -> std::string {
               const auto mechanism = as_scram(find_sasl_mechanism(upper_case(text)).value_or(SaslMechanism::kPlain));
               if (!mechanism) return "expected SCRAM-SHA-256 or SCRAM-SHA-512; the broker stores no other users";
               options.mechanisms.insert(*mechanism);
               return {};
             })
      ->take_all();
}

void describe_user_list(CLI::App& command, UserCommandOptions& options) {
  add_words(command, "USER", "the names of the users; default: all", take_string(options.users));
}

void describe_user_set(CLI::App& command, UserCommandOptions& options) {
  add_parsed(command, "USER", "", "the name of the user", take_string(options.users))->required();
  add_parsed(command, "--password-file", "FILE", "a file with one line, or - for standard input; default: a prompt",
             take_string(options.password_file));
  add_parsed(command, "--password", "", "", [](const std::string& /*text*/) -> std::string {
    return "other users of the machine can see arguments; use --password-file or the prompt";
  })->group("");
  add_user_mechanisms(command, options, "default: those that the user has, or both");
  add_parsed(command, "--iterations", "N", "of the hash function; default: as before, or 4096",
             [&options](const std::string& text) -> std::string {
               const std::int64_t count = parse_integer(text).value_or(0);
               if (count < kScramIterationsMin || count > kScramIterationsMax)
                 return fmt::format("expected a number from {} to {}", kScramIterationsMin, kScramIterationsMax);
               options.iterations = static_cast<std::int32_t>(count);
               return {};
             });
  add_change_mode(command, options.mode);
}

void describe_user_create(CLI::App& command, UserCommandOptions& options) {
  describe_user_set(command, options);
  command.add_flag("--if-not-exists", options.if_not_exists,
                   "leave an existing user as it is, but add a missing --mechanism");
  command.footer("Example:\n  braid user create shop --password-file shop.password");
}

void describe_user_delete(CLI::App& command, UserCommandOptions& options) {
  add_words(command, "USER", "the names of the users", take_string(options.users))->required();
  add_user_mechanisms(command, options, "delete only this credential");
  command.add_flag("--if-exists", options.if_exists, "ignore users that do not exist");
  add_change_mode(command, options.mode);
}

TakeText take_token_period(std::int64_t& period_ms) {
  return [&period_ms](const std::string& text) -> std::string {
    const Outcome<std::int64_t> parsed = parse_duration_ms(text);
    if (parsed.has_error()) return parsed.error().message;
    period_ms = *parsed;
    return period_ms > 0 ? "" : "the duration must be positive";
  };
}

void describe_token_create(CLI::App& command, TokenCommandOptions& options) {
  const auto take_user = [](const TakeText& take) -> TakeText {
    return [take](const std::string& text) { return take(text.starts_with("User:") ? text.substr(5) : text); };
  };
  add_parsed(command, "--owner", "USER", "as whom the token logs in; default: you",
             take_user(take_string(options.order.owner)));
  add_parsed(command, "--renewer", "USER", "who else may renew and expire it",
             take_user(take_string(options.order.renewers)))
      ->take_all();
  add_parsed(command, "--max-lifetime", "DURATION", "default: the longest that the brokers allow",
             take_token_period(options.order.lifetime_ms));
}

void describe_token_list(CLI::App& command, TokenCommandOptions& options) {
  command.add_flag("--show-hmac", options.shows_hmacs, "also print the passwords of the tokens");
}

void describe_token_renew(CLI::App& command, TokenCommandOptions& options) {
  add_parsed(command, "ID", "", "the id of the token", take_string(options.id))->required();
  add_parsed(command, "--period", "DURATION", "default: the longest that the brokers allow",
             take_token_period(options.period_ms));
}

void describe_token_expire(CLI::App& command, TokenCommandOptions& options) {
  add_parsed(command, "ID", "", "the id of the token", take_string(options.id))->required();
  add_parsed(command, "--after", "DURATION", "default: remove it now", take_token_period(options.period_ms));
}

void add_acl_resources(CLI::App& command, AclSelection& selection) {
  struct Row {
    std::string_view option;
    ResourceType type;
    std::string_view what;
  };
  constexpr std::array kRows = {Row{"--topic", ResourceType::kTopic, "topic"},
                                Row{"--group", ResourceType::kGroup, "group"},
                                Row{"--transactional-id", ResourceType::kTransactionalId, "transactional id"},
                                Row{"--delegation-token", ResourceType::kDelegationToken, "delegation token"},
                                Row{"--token-owner", ResourceType::kUser, "token owner"}};
  const auto take = [&selection](ResourceType type, PatternType pattern) -> TakeText {
    return [&selection, type, pattern](const std::string& text) {
      selection.resources.push_back({type, pattern});
      return take_string(selection.resources.back().name)(text);
    };
  };
  for (const Row& row : kRows) {
    add_parsed(command, std::string(row.option), "NAME", fmt::format("a {}, or '*' for all", row.what),
               take(row.type, PatternType::kLiteral))
        ->take_all();
    add_parsed(command, fmt::format("{}-prefix", row.option), "TEXT", fmt::format("each {} that begins so", row.what),
               take(row.type, PatternType::kPrefixed))
        ->take_all();
  }
  command.add_flag_callback(
      "--cluster",
      [&selection] {
        selection.resources.push_back(
            {ResourceType::kCluster, PatternType::kLiteral, std::string(kClusterResource.name)});
      },
      "the cluster");
}

void add_acl_selection(CLI::App& command, AclSelection& selection) {
  add_parsed(command, "-u,--user", "NAME", "the principal User:NAME, or '*' for all users",
             [&selection](const std::string& text) {
               return take_string(selection.principals)(text.empty() ? text : "User:" + text);
             })
      ->take_all();
  add_parsed(command, "--principal", "TYPE:NAME", "a principal with its type",
             [&selection](const std::string& text) -> std::string {
               if (text.find(':') == std::string::npos) return "it needs a type, as in User:alice; or use --user";
               return take_string(selection.principals)(text);
             })
      ->take_all();
  add_parsed(command, "--host", "ADDRESS", "a client's IP address or CIDR block", take_string(selection.hosts))
      ->take_all();
  auto* const producer =
      command.add_flag("--producer", selection.producer,
                       "Write, Describe and Create on the topics; Write and Describe on the transactional ids");
  auto* const consumer =
      command.add_flag("--consumer", selection.consumer, "Read and Describe on the topics; Read on the groups");
  add_parsed(command, "--operation", "LIST", "such as Read,Write or All",
             [&selection](const std::string& text) -> std::string {
               for (const std::string_view word : split_list(text)) {
                 const Outcome<AclOperation> operation = parse_acl_operation(word);
                 if (operation.has_error()) return operation.error().message;
                 selection.operations.push_back(*operation);
               }
               return split_list(text).empty() ? "the list is empty; is a shell variable unset?" : "";
             })
      ->take_all();
  auto* const allow = command.add_flag_callback(
      "--allow", [&selection] { selection.permission = AclPermission::kAllow; }, "Allow ACLs");
  command.add_flag_callback(
             "--deny", [&selection] { selection.permission = AclPermission::kDeny; }, "Deny ACLs")
      ->excludes(allow, producer, consumer);
  add_acl_resources(command, selection);
}

void describe_acl_list(CLI::App& command, AclCommandOptions& options) {
  add_acl_selection(command, options.selection);
  command.add_flag("--covering", options.selection.covering, "also the prefixes and wildcards that cover the names");
  command.footer("Options may be repeated. One that is left out matches everything.");
}

void describe_acl_create(CLI::App& command, AclCommandOptions& options) {
  add_acl_selection(command, options.selection);
  add_change_mode(command, options.mode);
  command.footer(
      "Options may be repeated. By default the ACLs allow access from every host.\n\n"
      "Examples:\n"
      "  braid acl create --user shop --producer --topic orders --transactional-id-prefix shop-\n"
      "  braid acl create --user billing --consumer --topic orders --group billing");
}

void describe_acl_delete(CLI::App& command, AclCommandOptions& options) {
  CLI::App& filter = *add_choice_group(command, "Filter").require_option();
  add_acl_selection(filter, options.selection);
  filter.add_flag("--all")->description("no filter");
  command.add_flag("--if-exists", options.if_exists, "succeed if no ACL matches");
  options.mode = ChangeMode::kDryRun;
  add_change_mode(command, options.mode);
  command.footer(
      "Options may be repeated. One that is left out matches everything.\n\n"
      "Example:\n  braid acl delete --user shop --topic orders --execute");
}

Outcome<> check_acl_creation(const AclCommandOptions& options) {
  TRY_DO(options.selection.to_acls());
  return {};
}

Outcome<> check_acl_filter(const AclCommandOptions& options) {
  TRY_DO(options.selection.to_filters());
  return {};
}

void add_quota_owner(CLI::App& command, client::QuotaOwner& owner) {
  std::vector<CLI::Option*> of_clients;
  for (const std::string type : {"user", "client-id", "ip"}) {
    auto* const named = add_parsed(command, "--" + type, type == "ip" ? "ADDRESS" : "NAME", "this " + type,
                                   [&owner, type](const std::string& text) { return take_string(owner[type])(text); });
    auto* const fallback = command.add_flag_callback(
        "--default-" + type, [&owner, type] { owner[type].reset(); }, "each " + type + " without a quota of its own");
    fallback->excludes(named);
    if (type != "ip") of_clients.insert(of_clients.end(), {named, fallback});
    if (type != "ip") continue;
    for (CLI::Option* const other : of_clients) other->excludes(named, fallback);
  }
}

void describe_quota_list(CLI::App& command, QuotaCommandOptions& options) { add_quota_owner(command, options.owner); }

void describe_quota_set(CLI::App& command, QuotaCommandOptions& options) {
  add_words(command, "LIMIT", "KEY=NUMBER", [&options](const std::string& text) -> std::string {
    for (const std::string_view pair : split_list(text)) {
      const std::size_t equals = pair.find('=');
      std::optional<double> limit =
          equals == std::string_view::npos ? std::nullopt : parse_number(pair.substr(equals + 1));
      if (const auto rate = parse_byte_rate(pair.substr(equals + 1));
          rate && !limit && pair.substr(0, equals).ends_with("byte_rate"))
        limit = static_cast<double>(*rate);
      if (equals == 0 || !limit || pair.size() > client::kStringBytesMax)
        return excerpt(text) + " is not KEY=NUMBER; use no separators, and a unit only for a byte rate, as in 10MB";
      if (!options.edits.emplace(pair.substr(0, equals), limit).second) return excerpt(pair) + " repeats a key";
    }
    return options.edits.empty() ? "expected KEY=NUMBER" : "";
  })->required();
  add_quota_owner(*add_choice_group(command, "Owner").require_option(), options.owner);
  add_change_mode(command, options.mode);
  command.footer(
      "Keys: producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate;\n"
      "for addresses, connection_creation_rate.\n\n"
      "Example:\n  braid quota set --user shop producer_byte_rate=1048576");
}

void describe_quota_delete(CLI::App& command, QuotaCommandOptions& options) {
  add_words(command, "KEY", "default: all of the owner", [&options](const std::string& text) {
    std::string key;
    options.edits[text] = std::nullopt;
    return take_string(key)(text);
  });
  add_quota_owner(*add_choice_group(command, "Owner").require_option(), options.owner);
  command.add_flag("--if-exists", options.if_exists, "ignore quotas that are not set");
  add_change_mode(command, options.mode);
}

void add_config_scopes(CLI::App& command, ConfigCommandOptions& options, std::size_t count_min) {
  CLI::App& group = *add_choice_group(command, "Resource").require_option(count_min, 1);
  for (const ConfigScope& scope : kConfigScopes) {
    const std::string name = fmt::format("--{}", scope.option);
    if (scope.name == ConfigScope::Name::kNone) {
      group.add_flag_callback(name, [&options, &scope] { options.scope = &scope; }, std::string(scope.help));
      continue;
    }
    const bool is_id = scope.name == ConfigScope::Name::kBrokerId;
    add_parsed(group, name, is_id ? "ID" : "NAME", std::string(scope.help),
               [&options, &scope, is_id](const std::string& text) {
                 options.scope = &scope;
                 if (!is_id) return take_string(options.name)(text);
                 std::int32_t id = 0;
                 std::string problem = take_integer<std::int32_t>(id, 0)(text);
                 options.name = std::to_string(id);
                 return problem;
               });
  }
}

std::string take_config_edit(client::ConfigEdits& edits, const std::string& key, std::optional<std::string> value) {
  if (key.empty()) return "the key is empty; is a shell variable unset?";
  if (std::max(key.size(), value.value_or("").size()) > client::kStringBytesMax)
    return fmt::format("longer than {} bytes", client::kStringBytesMax);
  if (value) {
    const Outcome<std::string> plain = plain_config_value(key, *value);
    if (plain.has_error()) return plain.error().message;
    value = *plain;
  }
  return edits.emplace(key, std::move(value)).second ? "" : "the key " + excerpt(key) + " is repeated";
}

void describe_config_list(CLI::App& command, ConfigCommandOptions& options) {
  add_words(command, "KEY", "default: the keys that are set on the resource", take_string(options.keys));
  command.add_flag("--all", options.all_keys, "include inherited, static and default values");
  add_config_scopes(command, options, 0);
  command.footer("Without a resource, it lists all resources except the loggers.");
}

void describe_config_get(CLI::App& command, ConfigCommandOptions& options) {
  add_words(command, "KEY", "default: all keys", take_string(options.keys));
  add_config_scopes(command, options, 0);
  command.footer(
      "Without a resource, it asks every broker.\n\nExample:\n  braid config get --topic orders retention.ms");
}

void describe_config_set(CLI::App& command, ConfigCommandOptions& options) {
  add_words(command, "SETTING", "KEY=VALUE; commas belong to the value",
            [&options](const std::string& text) -> std::string {
              const std::size_t equals = text.find('=');
              if (equals == std::string::npos) return "expected KEY=VALUE";
              const std::string key = text.substr(0, equals);
              if (is_secret_config_key(key))
                return "other users of the machine can see arguments; put " + excerpt(key) + " into a --file";
              return take_config_edit(options.edits, key, text.substr(equals + 1));
            });
  add_parsed(command, "--file", "FILE", "settings in a properties file", [&options](const std::string& path) {
    const TextFile file = load_typed_file(path);
    const ConfigFile parsed = file.problem.empty() ? parse_config_file(path, file.text) : ConfigFile{{}, file.problem};
    std::string problem = parsed.problem;
    for (const ConfigEntry& entry : parsed.entries)
      if (problem.empty()) problem = take_config_edit(options.edits, entry.key, entry.value);
    return problem;
  });
  add_config_scopes(command, options, 1);
  add_change_mode(command, options.mode);
  command.footer(
      "Examples:\n"
      "  braid config set --cluster min.insync.replicas=2\n"
      "  braid config set --group workers share.auto.offset.reset=earliest\n"
      "  braid config set --broker-logger 1 root=DEBUG");
}

Outcome<> check_config_settings(const ConfigCommandOptions& options) {
  if (options.edits.empty()) return Failure{"there is nothing to set; give KEY=VALUE, or a --file with some"};
  return {};
}

void describe_config_delete(CLI::App& command, ConfigCommandOptions& options) {
  add_words(command, "KEY", "the keys to return to their defaults", [&options](const std::string& text) {
    return take_config_edit(options.edits, text, std::nullopt);
  })->required();
  add_config_scopes(command, options, 1);
  command.add_flag("--if-exists", options.if_exists, "ignore keys that are not set");
  add_change_mode(command, options.mode);
}

void describe_delete_records(CLI::App& command, DeleteRecordsOptions& options) {
  add_name(command, "topic", options.topic);
  add_parsed(command, "-p,--partition", "LIST", "such as 0,1; default: all",
             [&options](const std::string& text) -> std::string {
               const auto partitions = parse_id_list(text, ',');
               if (!partitions) return "expected partition numbers, as in 0,1,2";
               options.partitions.insert(partitions->begin(), partitions->end());
               return {};
             })
      ->take_all();
  CLI::App& records = *add_choice_group(command, "Records").require_option(1);
  add_parsed(records, "--before-offset", "N", "those below this offset", take_integer<std::int64_t>(options.offset, 0));
  add_parsed(records, "--before", "TIME",
             "those before the first record at or after this time: ISO 8601, an age such as 7d, or milliseconds",
             take_time(options.timestamp));
  records.add_flag("--all")->description("all that the partitions have now");
  add_change_mode(command, options.mode);
  command.footer("Example:\n  braid topic delete-records orders --before 7d --execute");
}

void describe_delete_offsets(CLI::App& command, DeleteOffsetsOptions& options) {
  add_name(command, "group", options.group);
  CLI::App& scope = *add_choice_group(command, "Partitions").require_option(1);
  add_topic_partitions(scope, options.topics);
  scope.add_flag("--all-topics")->description("every partition for which the group has an offset");
  add_change_mode(command, options.mode);
  command.footer("Example:\n  braid group delete-offsets billing --topic orders --execute");
}

void describe_transaction_list(CLI::App& command, TransactionCommandOptions& options) {
  command.add_flag("--open", options.only_open, "only the ids with an unfinished transaction");
}

void describe_one_transaction(CLI::App& command, TransactionCommandOptions& options) {
  add_parsed(command, "ID", "", "the transactional id", take_string(options.id))->required();
}

void describe_find_hanging(CLI::App& command, TransactionCommandOptions& options) {
  add_topic_partitions(command, options.topics);
  command.footer("Exit codes: 0 none hangs, 10 some do, 11 a partition could not be read, 1 failure, 2 invalid usage.");
}

void describe_transaction_abort(CLI::App& command, TransactionCommandOptions& options) {
  add_parsed(command, "ID", "", "the transactional id; its producer is fenced", take_string(options.id));
  add_topic_partitions(command, options.topics)->type_name("TOPIC:N")->description("a hanging transaction's partition");
  auto* const offset = add_parsed(command, "--start-offset", "N", "its first offset, as find-hanging shows it",
                                  take_integer<std::int64_t>(options.start_offset, 0));
  command.add_flag("--force", options.force, "abort it there even if a coordinator may still commit it")->needs(offset);
  add_change_mode(command, options.mode);
  command.footer(
      "Examples:\n"
      "  braid transaction abort checkout-1 --execute\n"
      "  braid transaction abort --topic payments:0 --start-offset 1234 --execute");
}

Outcome<> check_transaction_abort(const TransactionCommandOptions& options) {
  const auto& topics = options.topics;
  if (!options.id.empty() && topics.empty() && !options.start_offset) return {};
  if (options.id.empty() && options.start_offset && topics.size() == 1 && topics.front().partitions &&
      topics.front().partitions->size() == 1)
    return {};
  return Failure{"name either a transactional id, or --topic TOPIC:PARTITION and --start-offset N"};
}

}  // namespace

void add_admin_commands(CLI::App& app, ClientCommand& chosen) {
  constexpr auto kErrors = ClientSubcommands::Errors::kAlsoInJson;
  const auto add = [&](const std::string& name, const std::string& help) {
    return ClientSubcommands(*app.add_subcommand(name, help)->footer(kClientFooter), chosen, kErrors);
  };
  ClientSubcommands(*app.get_subcommand("topic"), chosen, kErrors)
      .add("delete-records", "delete a topic's oldest records", describe_delete_records, run_topic_delete_records);
  ClientSubcommands(*app.get_subcommand("group"), chosen, kErrors)
      .add("delete-offsets", "delete a group's offsets in some topics", describe_delete_offsets,
           run_group_delete_offsets);

  ClientSubcommands user = add("user", "manage SCRAM users and their passwords");
  user.add("list", "list the users and their mechanisms", describe_user_list, run_user_list);
  user.add("create", "create a user", describe_user_create, run_user_create);
  user.add("set", "set a user's password, and create the user if necessary", describe_user_set, run_user_set);
  user.add("delete", "delete users", describe_user_delete, run_user_delete);

  ClientSubcommands token = add("token", "manage delegation tokens");
  token.add("list", "list the tokens that you may see", describe_token_list, run_token_list);
  token.add("create", "create a token, and print its id and HMAC", describe_token_create, run_token_create);
  token.add("renew", "postpone a token's expiry", describe_token_renew, run_token_renew);
  token.add("expire", "revoke a token", describe_token_expire, run_token_expire);

  ClientSubcommands acl = add("acl", "manage access rights");
  acl.add("list", "list the ACLs that match", describe_acl_list, run_acl_list, check_acl_filter);
  acl.add("create", "allow or deny access", describe_acl_create, run_acl_create, check_acl_creation);
  acl.add("delete", "delete the ACLs that match", describe_acl_delete, run_acl_delete, check_acl_filter);

  ClientSubcommands quota = add("quota", "manage the quotas of users, clients and addresses");
  quota.add("list", "list the quotas", describe_quota_list, run_quota_list);
  quota.add("set", "set quotas", describe_quota_set, run_quota_change);
  quota.add("delete", "delete quotas", describe_quota_delete, run_quota_change);

  ClientSubcommands config = add("config", "manage the dynamic configuration of brokers, topics and groups");
  config.add("list", "show keys with their values and sources", describe_config_list, run_config_list);
  config.add("get", "show the value in force of a key", describe_config_get, run_config_get);
  config.add("set", "set keys", describe_config_set, run_config_change, check_config_settings);
  config.add("delete", "return keys to their defaults", describe_config_delete, run_config_change);

  ClientSubcommands transaction = add("transaction", "list and abort transactions");
  transaction.add("list", "list the transactional ids", describe_transaction_list, run_transaction_list);
  transaction.add("describe", "show an id's transaction and partitions", describe_one_transaction,
                  run_transaction_describe);
  transaction.add("find-hanging", "find open transactions that no coordinator will end", describe_find_hanging,
                  run_transaction_find_hanging);
  transaction.add("abort", "abort a transaction", describe_transaction_abort, run_transaction_abort,
                  check_transaction_abort);
}

}  // namespace braid::broker
