#include "tools/cli/client_options.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "broker/mirror/status/finding.h"
#include "tools/cli/client/group_commands.h"
#include "tools/cli/client/mirror_check.h"
#include "tools/cli/client/mirror_commands.h"
#include "tools/cli/client/produce.h"
#include "tools/cli/client/remote_commands.h"
#include "tools/cli/client/reset_offsets.h"
#include "tools/cli/client/topic_commands.h"
#include "tools/cli/client/units.h"
#include "tools/cli/client_subcommands.h"
#include "tools/cli/consume_options.h"
#include "tools/cli/waiting_options.h"

namespace braid::broker {
namespace {

void add_pairs(CLI::App& command, const std::string& name, const std::string& help,
               const std::function<std::string(std::string, std::string)>& take) {
  add_parsed(command, name, "KEY=VALUE", help + "; may be repeated", [take](const std::string& text) -> std::string {
    const std::size_t equals = text.find('=');
    if (equals == 0 || equals == std::string::npos) return "expected KEY=VALUE";
    if (text.size() > client::kStringBytesMax) return fmt::format("longer than {} bytes", client::kStringBytesMax);
    return take(text.substr(0, equals), text.substr(equals + 1));
  })->take_all();
}

template <class Configs>
void add_topic_configs(CLI::App& command, Configs& configs,
                       const std::string& help = "set a key of the topic, such as retention.ms=7d") {
  add_pairs(command, "-c,--config", help, [&configs](const std::string& key, const std::string& value) -> std::string {
    const Outcome<std::string> plain = plain_config_value(key, value);
    if (plain.has_error()) return plain.error().message;
    configs[key] = *plain;
    return {};
  });
}

void describe_topic_create(CLI::App& command, CreateTopicOptions& options) {
  client::NewTopic& topic = options.topic;
  auto* const partitions = add_parsed(command, "-p,--partitions", "N", "default: the broker's num.partitions",
                                      take_integer<std::int32_t>(topic.partitions, 1));
  auto* const factor =
      add_parsed(command, "-r,--replication-factor,--replicas", "N", "default: default.replication.factor",
                 take_integer<std::int16_t>(topic.replication_factor, 1));
  add_parsed(command, "--replica-assignment", "IDS", "the brokers of each partition, as in 1:2:3,2:3:1",
             [&topic](const std::string& text) -> std::string {
               for (const std::string_view replicas : split_list(text)) {
                 auto ids = parse_id_list(replicas, ':');
                 if (!ids) return "expected broker ids, as in 1:2:3,2:3:1";
                 topic.assignment.push_back(*std::move(ids));
               }
               return topic.assignment.empty() ? "the list is empty" : "";
             })
      ->excludes(partitions, factor);
  add_topic_configs(command, topic.configs);
  command.add_flag("--if-not-exists", options.if_not_exists, "succeed without a change if the topic exists");
  command.footer(
      "Examples:\n"
      "  braid topic create orders --partitions 6 --config tag.header=status\n"
      "  braid topic create clicks visits -p 3 -r 1 -c retention.ms=7d\n"
      "  braid topic create paid --config view.source=orders --config view.tags=paid");
}

void describe_topic_list(CLI::App& command, ListTopicsOptions& options) {
  add_words(command, "PATTERN", "list only the topics that match one, such as 'order*'", take_string(options.patterns));
  command.add_flag("-r,--regex", options.is_regex, "the patterns are regular expressions, such as 'order.*'");
  command.add_flag("--internal", options.internal, "include internal topics such as __consumer_offsets");
}

void describe_topic_describe(CLI::App& command, DescribeTopicOptions& options) {
  command.add_flag("--all", options.all_configs, "include the keys that are not set on the topic");
}

void describe_topic_alter(CLI::App& command, AlterTopicOptions& options) {
  client::TopicChange& change = options.change;
  CLI::App& changes = *add_choice_group(command, "Changes").require_option();
  add_parsed(changes, "-p,--partitions", "N", "raise the number of partitions to N",
             take_integer<std::int32_t>(change.partitions, 1));
  add_topic_configs(changes, change.set);
  add_parsed(changes, "--delete-config", "KEY", "return a key to its default; may be repeated",
             take_string(change.remove))
      ->take_all();
  command.footer("Example:\n  braid topic alter orders --partitions 12 --config retention.ms=1d");
}

void describe_topic_delete(CLI::App& command, DeleteTopicsOptions& options) {
  command.add_option("TOPIC", options.topics, "the names of the topics")
      ->type_name("")
      ->required()
      ->check([](const std::string& text) {
        std::string valid;
        return take_string(valid)(text);
      });
  command.add_flag("--if-exists", options.if_exists, "ignore topics that do not exist");
}

void add_produce_input_options(CLI::App& command, ProduceOptions& options) {
  auto* const key = add_parsed(command, "-k,--key", "TEXT", "the key of every record", take_string(options.key));
  auto* const separator =
      add_parsed(command, "-K,--key-separator", "TEXT", "each line is a key, this text and a value; \\t is a tab",
                 [&options](const std::string& text) -> std::string {
                   const std::string plain = unescape_separator(text);
                   if (plain.find('\n') != std::string::npos) return "a line cannot contain a line break";
                   return take_string(options.key_separator)(plain);
                 });
  separator->excludes(key);
  auto* const null_marker =
      add_parsed(command, "--null-marker", "TEXT", "a key or value equal to this is null; a null value is a tombstone",
                 take_string(options.null_marker));
  auto* const raw = command.add_flag("--raw", options.raw, "keep every byte except the line feed that ends a line");
  auto* const json =
      command.add_flag("--json", options.json_input, "each line is a record as consume --format json prints it");
  json->excludes(key, separator, null_marker, raw);
  add_parsed(command, "--ignore-fields", "{partition,timestamp}", "with --json, treat one or both as absent",
             [&options](const std::string& text) -> std::string {
               for (const std::string_view field : split_list(text)) {
                 if (field != "partition" && field != "timestamp") return "expected partition, timestamp or both";
                 (field == "partition" ? options.keeps_partitions : options.keeps_timestamps) = false;
               }
               return {};
             })
      ->take_all()
      ->needs(json);
}

void describe_topic_produce(CLI::App& command, ProduceOptions& options) {
  client::ProducerOptions& producer = options.producer;
  add_name(command, "topic", producer.topic);
  add_produce_input_options(command, options);
  add_pairs(command, "-H,--header", "a header of every record", [&producer](std::string name, std::string value) {
    producer.headers.emplace_back(std::move(name), std::move(value));
    return std::string();
  });
  add_parsed(command, "-p,--partition", "N", "default: by key, as in Kafka's Java producer",
             take_integer<std::int32_t>(producer.partition, 0));
  auto* const delay = add_parsed(command, "--delay", "DURATION",
                                 "for a schedule topic: deliver each record this much later, such as 10m",
                                 [&options](const std::string& text) -> std::string {
                                   const auto delay_ms = parse_duration_ms(text);
                                   if (delay_ms.has_error()) return delay_ms.error().message;
                                   options.due.delay_ms = *delay_ms;
                                   return {};
                                 });
  add_parsed(command, "--at", "TIME", "for a schedule topic: deliver the records at this time; the default zone is UTC",
             take_time(options.due.at_ms, TimeDirection::kFuture))
      ->excludes(delay);
  add_parsed(command, "--compression", "{none,gzip,snappy,lz4,zstd}", "default: none",
             [&producer](const std::string& text) -> std::string {
               for (std::uint8_t codec = 0; codec <= protocol::kCodecLast; ++codec) {
                 producer.codec = static_cast<protocol::Codec>(codec);
                 if (protocol::codec_name(producer.codec) == text) return {};
               }
               return "expected none, gzip, snappy, lz4 or zstd";
             });
  command.footer(
      "Examples:\n"
      "  echo 'order-1:book' | braid topic produce orders --key-separator : --header status=paid\n"
      "  braid topic consume orders --format json | braid topic produce copy --json");
}

void describe_group_list(CLI::App& command, ListGroupsOptions& options) {
  command.add_flag("--no-lag", options.omits_lag, "leave out the lag, which takes a request for each topic");
}

void add_reset_scope(CLI::App& command, ResetOffsetsOptions& options) {
  CLI::App& scope = *add_choice_group(command, "Partitions").require_option(1);
  add_topic_partitions(scope, options.topics);
  scope.add_flag("--all-topics")->description("every partition for which the group has an offset");
}

void describe_group_reset(CLI::App& command, ResetOffsetsOptions& options) {
  add_name(command, "group", options.group);
  auto* const execute = command.add_flag("--execute", options.execute, "commit the new offsets");
  command.add_flag("--dry-run")->description("only show the new offsets (default)")->excludes(execute);
  add_reset_scope(command, options);
  CLI::App& target = *add_choice_group(command, "New offsets").require_option(1);
  target.add_flag_callback(
      "--to-earliest", [&options] { options.timestamp = client::kEarliest; }, "the start of each partition");
  target.add_flag("--to-latest")->description("the end of each partition");
  add_parsed(target, "--to-offset", "N", "this offset", take_integer<std::int64_t>(options.offset, 0));
  add_parsed(target, "--to-datetime", "TIME",
             "the first record at or after this time: ISO 8601, an age such as 1h, or milliseconds",
             take_time(options.timestamp));
  add_parsed(target, "--shift-by", "N", "the committed offset plus N, which may be negative",
             take_integer<std::int64_t>(options.shift, -INT64_MAX));
  command.footer("Example:\n  braid group reset-offsets billing --topic orders --to-earliest --execute");
}

CLI::Option* add_topic_names(CLI::App& command, std::vector<std::string>& topics) {
  return command.add_option("TOPIC", topics, "the names of the topics; default: all")
      ->type_name("")
      ->check([](const std::string& text) {
        std::string valid;
        return take_string(valid)(text);
      });
}

void describe_mirror_status(CLI::App& command, MirrorOptions& options) { add_topic_names(command, options.topics); }

void describe_mirror_check(CLI::App& command, MirrorCheckOptions& options) {
  command.add_flag("--all", options.all, "list every item, instead of the first few of each sort");
  add_parsed(command, "--ignore", "KIND", "findings of this kind need no action; may be repeated",
             [&options](const std::string& text) -> std::string {
               options.ignored_kinds.push_back(text);
               if (std::ranges::count(FindingKind::kAll, text) > 0) return {};
               return "expected one of " + join_list({FindingKind::kAll.begin(), FindingKind::kAll.end()});
             })
      ->take_all();
  command.footer(
      "It changes nothing. Exit codes: 0 nothing needs action, 10 something does, 11 something could not be read,\n"
      "1 failure, 2 invalid usage.");
}

void describe_mirror_promote(CLI::App& command, MirrorOptions& options) {
  command.add_flag("--force", options.force,
                   "do not wait for the source: lose what was not copied, and abort open transactions");
  CLI::App& topics = *add_choice_group(command, "Topics").require_option(1);
  describe_mirror_status(topics, options);
  topics.get_option("TOPIC")->description("the names of the topics");
  topics.add_flag("--all")->description("all mirrored topics");
  command.footer("Example:\n  braid mirror promote --bootstrap-server braid:9092 orders payments");
}

CLI::Option* add_source_cluster(CLI::App& command, const std::string& help, RemoteRequest& request) {
  return add_parsed(command, "--from", "CLUSTER_ID", help, take_string(request.source));
}

void describe_remote_list(CLI::App& command, RemoteRequest& request) {
  CLI::Option* const source = add_source_cluster(command, "show only this cluster, with its partitions", request);
  add_topic_names(command, request.topics)->needs(source);
}

void describe_remote_verify(CLI::App& command, RemoteRequest& request) {
  request.action = RemoteRequest::Action::kVerify;
  add_source_cluster(command, "check what a restore of this cluster would read; default: the own topics", request);
  add_topic_names(command, request.topics);
  command.footer(
      "It reads every object, and changes nothing. It exits with 1 if one is missing or damaged,\n"
      "if the catalog lacks a topic, or if a restore is unfinished.");
}

void describe_remote_adopt(CLI::App& command, RemoteRequest& request) {
  request.action = RemoteRequest::Action::kAdopt;
  command.add_flag("--dry-run", request.is_dry_run, "only show what would be done");
  add_parsed(command, "--discard", "WHICH", "delete uploads instead of continuing them: conflicting, or all",
             [&request](const std::string& text) -> std::string {
               if (text != "conflicting" && text != "all") return "it must be conflicting or all";
               request.discard = text == "all" ? RemoteRequest::Discard::kAll : RemoteRequest::Discard::kConflicting;
               return {};
             });
  command.footer(
      "A single broker that runs on a backup continues its later uploads. Without --discard, a conflict changes "
      "nothing.\n"
      "--discard also accepts a shorter retention than the bucket's, and a store that lacks the remote records.\n"
      "First stop any copy of the cluster, or give it another remote.storage.url.");
}

void describe_remote_restore(CLI::App& command, RemoteRequest& request) {
  request.action = RemoteRequest::Action::kRestore;
  add_source_cluster(command, "the cluster that wrote the topics; see `braid remote list`", request)->required();
  CLI::App& topics = *add_choice_group(command, "Topics").require_option(1);
  add_topic_names(topics, request.topics)->description("the names of the topics");
  topics.add_flag("--all")->description("all tiered topics of that cluster");
  add_parsed(command, "-r,--replication-factor,--replicas", "N",
             "default: that of the source or this cluster's, if it is higher",
             take_integer<std::int16_t>(request.replication_factor, 1));
  add_topic_configs(command, request.configs, "override a key of the topics");
  command.add_flag("--skip-lost", request.skips_lost,
                   "go on without objects that cannot be read, and name their offsets");
  add_parsed(command, "--offsets", "WHICH", "of groups: consistent with the restored records (default), or newest",
             [&request](const std::string& text) -> std::string {
               if (text != "consistent" && text != "newest") return "it must be consistent or newest";
               request.takes_newest_offsets = text == "newest";
               return {};
             });
  command.add_flag("--dry-run", request.is_dry_run, "only show what would be done");
  command.add_flag_callback(
      "--abandon", [&request] { request.action = RemoteRequest::Action::kAbandon; },
      "delete what an unfinished restore has copied");
  command.footer(
      "Repeat the command to continue after an interruption. Start the consumers once it has succeeded.\n"
      "Example:\n  braid remote restore --bootstrap-server braid:9092 --from 4L6g3nShT-eMCtK--X86sw --all");
}

}  // namespace

void add_topic_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& topic = *app.add_subcommand("topic", "manage topics and views, produce and consume");
  ClientSubcommands commands(topic, chosen);
  commands.add_for_each("create", "create topics or views", describe_topic_create, run_topic_create);
  commands.add("list", "list the topics", describe_topic_list, run_topic_list, validate_topic_list);
  commands.add_for_each("describe", "show a topic's configuration, replicas and offsets", describe_topic_describe,
                        run_topic_describe);
  commands.add_for_each("alter", "change a topic's configuration, or add partitions", describe_topic_alter,
                        run_topic_alter);
  commands.add("delete", "delete topics and their records", describe_topic_delete, run_topic_delete);
  commands.add("produce", "write each line of standard input as a record", describe_topic_produce, run_topic_produce);
  commands.add("consume", "print the records of topics or views", describe_topic_consume, run_topic_consume);
  add_waiting_commands(commands);
  topic.footer(kClientFooter);
}

void add_group_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& group = *app.add_subcommand("group", "manage consumer groups and their offsets");
  ClientSubcommands commands(group, chosen);
  commands.add("list", "list the groups", describe_group_list, run_group_list);
  commands.add_for_each("describe", "show a group's members, offsets and lag", run_group_describe);
  commands.add("reset-offsets", "move the offsets of an inactive group", describe_group_reset, run_group_reset_offsets);
  commands.add_for_each("delete", "delete inactive groups and their offsets", run_group_delete);
  group.footer(kClientFooter);
}

void add_mirror_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& mirror =
      *app.add_subcommand("mirror", "show, check and promote topics that are mirrored from another cluster");
  ClientSubcommands commands(mirror, chosen);
  commands.add("status", "show the state, lag and error of each topic", describe_mirror_status, run_mirror_status);
  commands.add("check", "compare both clusters, and list what a move would leave behind", describe_mirror_check,
               run_mirror_check);
  commands.add("promote", "wait until topics have caught up, and make them writable", describe_mirror_promote,
               run_mirror_promote);
  mirror.footer(
      "Connect to the Braid that mirrors, not to its source.\n"
      "Exit codes: 0 success, 1 failure or refusal, 2 invalid usage, 130 interrupted.");
}

void add_remote_command(CLI::App& app, ClientCommand& chosen) {
  CLI::App& remote = *app.add_subcommand("remote", "list, verify and restore tiered topics in the object store");
  ClientSubcommands commands(remote, chosen, ClientSubcommands::Errors::kAlsoInJson);
  commands.add("list", "list the clusters and topics in the object store", describe_remote_list, run_remote_command);
  commands.add("verify", "check objects against their manifests", describe_remote_verify, run_remote_command);
  commands.add("adopt", "resume uploads on a backup, after a conflict with a copy, or on another store",
               describe_remote_adopt, run_remote_command);
  commands.add("restore", "create topics and group offsets from another cluster's objects", describe_remote_restore,
               run_remote_command);
  remote.footer(
      "A broker does the work, with its remote.storage.url.\n"
      "Exit codes: 0 success, 1 failure, 2 invalid usage, 130 interrupted.");
}

}  // namespace braid::broker
