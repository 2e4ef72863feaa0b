#include "tools/cli/command_hints.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <vector>

#include "broker/config/suggestion.h"
#include "broker/config/value.h"
#include "tools/cli/help_text.h"

namespace braid::broker {
namespace {

constexpr std::size_t kHintedCommandsMax = 3;

/// Words from rpk, kcat, Kafka's scripts and the shell, and the ends of the commands that they may mean.
struct CommandSynonyms {
  std::string_view guesses;
  std::string_view meanings;
};

constexpr auto kCommandSynonyms = std::to_array<CommandSynonyms>({
    {"ls", "list"},
    {"rm,remove,del,drop,destroy", "delete"},
    {"add,new,make,mk", "create"},
    {"get,show,info,inspect,status,metadata,offsets,get-offsets,members", "describe,list"},
    {"update,edit,modify,change,set,alter,alter-config", "alter,set"},
    {"add-partitions", "topic alter"},
    {"read,cat,tail,head,subscribe,sub,fetch,consumer,console-consumer", "topic consume"},
    {"write,send,publish,pub,put,producer,console-producer", "topic produce"},
    {"search,grep,find,query", "topic consume"},
    {"trim,trim-prefix,truncate,purge", "topic delete-records"},
    {"seek,reset,rewind", "group reset-offsets"},
    {"offset-delete", "group delete-offsets"},
    {"lag", "group list"},
    {"topics,view,views", "topic"},
    {"groups,consumers,consumer-group,consumer-groups,share-groups,streams-groups", "group"},
    {"configs", "config"},
    {"acls", "acl"},
    {"txn,transactions", "transaction"},
    {"broker,brokers,node,nodes", "cluster describe"},
    {"start,run,up,server,server-start", "serve"},
    {"ping,ready", "health"},
    {"benchmark,perf,perf-test,producer-perf-test,consumer-perf-test", "bench"},
    {"rebalance,reassign,reassign-partitions", "cluster balance"},
    {"decommission", "cluster drain"},
});

/// Options of other tools, and what to use instead with the command that has this name.
struct OptionSynonyms {
  std::string_view command;  // empty: any that connects to a cluster
  std::string_view guesses;
  std::string_view advice;
};

constexpr auto kOptionSynonyms = std::to_array<OptionSynonyms>({
    {"consume", "-c,--num,--count", "--max-messages N"},
    {"consume", "-e,-C,-q,-u", "the default: the command prints only records, and stops at the end without --follow"},
    {"consume", "-G,--group-id", "--group GROUP, with --join and --follow to become a member"},
    {"consume", "-K", "--fields key,value with --separator TEXT"},
    {"consume", "-D,-Z,-O,--meta-only,--property,--formatter-property", "--fields LIST or --format-string TEXT"},
    {"consume", "--partitions", "--partition N"},
    {"consume", "--read-committed", "--isolation-level, whose default is read_committed"},
    {"consume", "--timeout-ms", "--idle-timeout-ms N with --follow"},
    {"produce", "-z,--compression-codec", "--compression CODEC"},
    {"produce", "-Z,--tombstone", "--null-marker TEXT"},
    {"produce", "-f", "--key-separator TEXT or --json to say what a line holds"},
    {"produce", "-l,-P", "the default: the command reads a record from each line of standard input"},
    {"produce", "--property,--reader-property", "--key-separator TEXT, --null-marker TEXT or --header KEY=VALUE"},
    {"create", "--topic-config", "--config KEY=VALUE"},
    {"", "-J,--json,--output,--pretty-print", "--format json"},
    {"",
     "-X,-F,--user,--password,--sasl-mechanism,--tls-enabled,--consumer.config,--producer.config,--consumer-property,"
     "--producer-property,--command-property",
     "--command-config FILE for the properties of a client"},
});

/// Adds the paths below `command` that end with these words.
void find_commands(const CLI::App& command, std::string_view end, std::vector<std::string>& paths) {
  for (const CLI::App* const each : subcommands_of(command)) {
    const std::string path = command_path(each);
    if (path.ends_with(fmt::format(" {}", end))) paths.push_back(path);
    find_commands(*each, end, paths);
  }
}

/// The commands below `scope` with the first of the word's meanings that exists there, or else with the word itself.
std::vector<std::string> commands_meant_by(const CLI::App& scope, std::string_view word) {
  std::vector<std::string_view> ends;
  for (const CommandSynonyms& each : kCommandSynonyms) {
    if (std::ranges::count(split_list(each.guesses), word) == 0) continue;
    for (const std::string_view meaning : split_list(each.meanings)) ends.push_back(meaning);
  }
  ends.push_back(word);
  std::vector<std::string> paths;
  for (std::size_t i = 0; i < ends.size() && paths.empty(); ++i) find_commands(scope, ends[i], paths);
  return paths;
}

}  // namespace

std::string command_path(const CLI::App* command) {
  std::string path;
  for (; command != nullptr; command = command->get_parent())
    path = fmt::format("{}{}{}", command->get_name(), path.empty() ? "" : " ", path);
  return path;
}

std::string subcommand_hint(const CLI::App& command, std::string_view word) {
  for (const std::string_view prefix : {"--", "kafka-"})
    if (word.starts_with(prefix)) word.remove_prefix(prefix.size());
  if (word.ends_with(".sh")) word.remove_suffix(3);
  std::vector<std::string> paths = commands_meant_by(command, word);
  if (paths.empty()) {
    std::vector<std::string_view> names;
    for (const CLI::App* const each : subcommands_of(command)) names.emplace_back(each->get_name());
    if (std::string typo = did_you_mean(word, names); !typo.empty() || command.get_parent() == nullptr) return typo;
    paths = commands_meant_by(*command.get_parent(), word);
  }
  paths.resize(std::min(paths.size(), kHintedCommandsMax));
  std::string hint;
  for (const std::string& path : paths) hint += fmt::format("{}`{}`", hint.empty() ? "; did you mean " : " or ", path);
  return hint.empty() ? hint : hint + "?";
}

std::string option_hint(const CLI::App& command, std::string_view option) {
  if (command.get_option_no_throw("--command-config") == nullptr) return {};
  for (const OptionSynonyms& each : kOptionSynonyms)
    if ((each.command.empty() || each.command == command.get_name()) &&
        std::ranges::count(split_list(each.guesses), option) > 0)
      return fmt::format("; instead of {}, use {}", option, each.advice);
  return {};
}

std::string_view option_for_foreign_offset(std::string_view text) {
  if (text == "beginning" || text == "start" || text == "oldest") return "--offset earliest";
  if (text == "end" || text == "newest") return "--offset latest";
  if (text == "stored") return "--group GROUP";
  if (text == ":end") return "--offset earliest, without --follow";
  if (text.find('@') <= 1) return "--since TIME or --until TIME";
  if (parse_integer(text).value_or(0) < 0) return "--last N";
  return text.find(':') != std::string_view::npos ? "--offset N with --max-messages N" : "";
}

}  // namespace braid::broker
