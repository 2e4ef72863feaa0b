#include "broker/cli/inspect_options.h"

#include <CLI/CLI.hpp>

#include "broker/cli/time_argument.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

using Subject = InspectOptions::Subject;

constexpr const char* kExitCodes = "Exit codes: 0 no damage, 1 damage or a failure, 2 bad usage.";

/// What all of them take.
CLI::App* add_subject(CLI::App& inspect, InspectOptions& options, Subject subject, const std::string& name,
                      const std::string& what, const std::string& path_name, const std::string& path_help) {
  CLI::App* const command = inspect.add_subcommand(name, what);
  command->add_option(path_name, options.path, path_help)->required();
  command
      ->add_option_function<std::string>(
          "-o,--format", [&options](const std::string& format) { options.json = format == "json"; },
          "json: one object a line, for programs")
      ->check(CLI::IsMember({"text", "json"}))
      ->default_str("text");
  command->callback([&options, subject] { options.subject = subject; });
  return command;
}

void add_commit_log(CLI::App& inspect, InspectOptions& options) {
  CLI::App* const command =
      add_subject(inspect, options, Subject::kCommitLog, "commitlog", "list the entries of a commit log", "PATH",
                  "data directory, shard's directory, folder of log files, or log file");
  command->add_option("--from", options.from, "first entry: the one at this position, or the next")
      ->type_name("POSITION")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command->add_option("--to", options.to, "end before this position")
      ->type_name("POSITION")
      ->check(CLI::NonNegativeNumber);
  command->add_option("--limit", options.limit, "list so many entries")->type_name("N")->check(CLI::NonNegativeNumber);
  command->footer(
      "Entries come in the order of the log. It may be in use, damaged, or without its\n"
      "identity: where no entry can be read, a line with '!' says file and byte, and\n"
      "the list goes on at the next valid entry. A torn end is no damage.\n"
      "\nExamples:\n"
      "  braid inspect commitlog /var/lib/braid --limit 20\n"
      "  braid inspect commitlog /var/lib/braid --from 1073741824 --to 1073750000\n"
      "  braid inspect commitlog broken/00000000001073741824 --format json | jq 'select(.finding)'\n\n" +
      std::string(kExitCodes));
}

void add_consume_queue(CLI::App& inspect, InspectOptions& options) {
  CLI::App* const command =
      add_subject(inspect, options, Subject::kConsumeQueue, "consumequeue",
                  "list the units of a consume queue, Braid's or RocketMQ's", "PATH",
                  "a data directory (with TOPIC and PARTITION), or one queue's directory or file");
  CLI::Option* const topic = command->add_option("TOPIC", options.topic, "the topic's name");
  topic->needs(
      command->add_option("PARTITION", options.partition, "the partition's number")->check(CLI::NonNegativeNumber));
  command->add_option("--from", options.from, "first unit")
      ->type_name("INDEX")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command->add_option("--limit", options.limit, "list so many units")->type_name("N")->check(CLI::NonNegativeNumber);
  command->footer(
      "Unit i says where the entry lies that holds the record with offset i. A file may\n"
      "hold units beyond the queue's end, left from before a cut, and lacks those that\n"
      "are still in memory or in the checkpoint; TOPIC PARTITION lists the whole queue.\n"
      "\nExamples:\n"
      "  braid inspect consumequeue /var/lib/braid orders 0\n"
      "  braid inspect consumequeue ~/store/consumequeue/TopicTest/0/00000000000000000000 --format json\n\n" +
      std::string(kExitCodes));
}

void add_checkpoint(CLI::App& inspect, InspectOptions& options) {
  add_subject(inspect, options, Subject::kCheckpoint, "checkpoint",
              "show both checkpoints, which one counts, and what it says", "DIR",
              "a data directory, or a shard's directory")
      ->footer(
          "Partitions with their offsets and leader epochs, and what of each log file\n"
          "belongs to which of them.\n"
          "\nExample:\n"
          "  braid inspect checkpoint /var/lib/braid\n\n" +
          std::string(kExitCodes));
}

void add_where(CLI::App& inspect, InspectOptions& options) {
  CLI::App* const command =
      add_subject(inspect, options, Subject::kWhere, "where", "follow an offset to its bytes, field by field", "DIR",
                  "a data directory, or a shard's directory");
  command->add_option("TOPIC", options.topic, "the topic's name")->required();
  command->add_option("PARTITION", options.partition, "the partition's number")
      ->required()
      ->check(CLI::NonNegativeNumber);
  command->add_option("OFFSET", options.offset, "of the record")->required()->check(CLI::NonNegativeNumber);
  command->footer(
      "Partition, unit of the queue, entry of the log, batch, record: each with file and byte.\n"
      "\nExample:\n"
      "  braid inspect where /var/lib/braid orders 0 1234\n\n" +
      std::string(kExitCodes));
}

void add_time(CLI::App& command, const std::string& name, std::int64_t& milliseconds, const std::string& help) {
  const auto parse = [&milliseconds](const std::string& text) {
    const auto time = parse_time_argument(text);
    if (!time) return "malformed time '" + text + "'; use 2025-03-01T12:30:00Z or milliseconds since 1970";
    milliseconds = *time;
    return std::string();
  };
  command.add_option(name)->description(help)->type_name("TIME")->check(parse);
}

void add_find(CLI::App& inspect, InspectOptions& options) {
  storage::FindOptions& find = options.find;
  CLI::App* const command = add_subject(inspect, options, Subject::kFind, "find", "print the records that have a key",
                                        "DIR", "a data or shard directory");
  command->add_option("--topic", find.topic, "the topic to search")->required();
  command->add_option("--key", find.key, "the record key")->required();
  add_time(*command, "--since", find.since, "the earliest record timestamp");
  add_time(*command, "--until", find.until, "the latest record timestamp");
  command->add_option("--limit", find.rows_max, "print at most this many records")
      ->type_name("N")
      ->check(CLI::PositiveNumber)
      ->default_val(100'000);
  const auto parse_from = [&find](const std::string& text) {
    const std::size_t colon = text.find(':');
    const std::int64_t partition = parse_integer(text.substr(0, colon)).value_or(-1);
    const std::int64_t offset = colon == std::string::npos ? -1 : parse_integer(text.substr(colon + 1)).value_or(-1);
    if (partition < 0 || partition > INT32_MAX || offset < 0) return std::string("expected PARTITION:OFFSET");
    find.from_partition.value = static_cast<std::int32_t>(partition);
    find.from_offset.value = offset;
    return std::string();
  };
  command->add_option("--from", "continue where --limit stopped")->type_name("PARTITION:OFFSET")->check(parse_from);
  command->add_flag("--scan", find.scan, "read all records instead of using the index");
  command->parse_complete_callback([&options] {
    options.find.format = options.json ? storage::InspectFormat::kJson : storage::InspectFormat::kText;
  });
  command->footer(
      "Uses the key index of a topic with index.enable=true, and scans otherwise.\n"
      "TIME is ISO 8601 (UTC unless it has a zone) or milliseconds since 1970.\n"
      "\nExample:\n"
      "  braid inspect find /var/lib/braid --topic orders --key k1 --since 2025-03-01\n\n" +
      std::string(kExitCodes));
}

void add_index(CLI::App& inspect, InspectOptions& options) {
  CLI::App* const command =
      add_subject(inspect, options, Subject::kIndex, "index", "list the entries of an IndexFile, Braid's or RocketMQ's",
                  "PATH", "an IndexFile, a directory of them, or a data directory");
  command->add_option("--limit", options.limit, "list at most this many entries")
      ->type_name("N")
      ->check(CLI::NonNegativeNumber);
  command->footer("Example:\n  braid inspect index /var/lib/braid/shard-0/index --limit 20\n\n" +
                  std::string(kExitCodes));
}

void add_verify(CLI::App& inspect, InspectOptions& options) {
  add_subject(inspect, options, Subject::kVerify, "verify", "check every byte that has a check, and every unit", "DIR",
              "data directory, shard's directory, folder of log files, or log file")
      ->footer(
          "Identity, superblocks, entries with their CRCs, both checkpoints, and each unit\n"
          "of each queue against its entry. Works beside a running broker.\n"
          "\nExample:\n"
          "  braid inspect verify /var/lib/braid --format json\n\n" +
          std::string(kExitCodes));
}

void add_rebuild(CLI::App& inspect, InspectOptions& options) {
  add_subject(inspect, options, Subject::kRebuild, "rebuild",
              "build what is derived from the log anew; the broker must be stopped", "DIR",
              "a data directory, or a shard's directory")
      ->footer(
          "The only one of these commands that writes. It opens the store, which cuts a\n"
          "torn end as every start does, removes what is derived from the log, and builds\n"
          "it again. If it is killed, the next start or rebuild does the rest.\n"
          "\nExample:\n"
          "  braid inspect rebuild /var/lib/braid\n\n" +
          std::string(kExitCodes));
}

}  // namespace

CLI::App* add_inspect_command(CLI::App& app, InspectOptions& options) {
  CLI::App* const inspect = app.add_subcommand("inspect", "look into the files of a data directory");
  inspect->require_subcommand(1);
  add_commit_log(*inspect, options);
  add_consume_queue(*inspect, options);
  add_checkpoint(*inspect, options);
  add_where(*inspect, options);
  add_find(*inspect, options);
  add_index(*inspect, options);
  add_verify(*inspect, options);
  add_rebuild(*inspect, options);
  inspect->footer(
      "All but rebuild only read, take no lock, and work on a directory that is in use or\n"
      "damaged. What was found goes to standard output, remarks and progress to standard\n"
      "error. `braid inspect COMMAND --help` has examples.\n\n" +
      std::string(kExitCodes));
  return inspect;
}

}  // namespace braid::broker
