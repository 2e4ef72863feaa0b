#include "tools/cli/consume_options.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <utility>

#include "broker/client/last_records.h"
#include "tools/cli/command_hints.h"

namespace braid::broker {
namespace {

void add_consume_range_options(CLI::App& command, ConsumeOptions& options) {
  auto* const follow =
      command.add_flag("-f,--follow", options.follow, "wait for new records instead of stopping at the end");
  auto* const offset =
      add_parsed(command, "--offset", "OFFSET", "where to start: earliest (default), latest or a number",
                 [&options](const std::string& text) -> std::string {
                   if (text == "latest") options.timestamp = client::kLatest;
                   if (text == "latest" || text == "earliest") return {};
                   if (const std::string_view meant = option_for_foreign_offset(text); !meant.empty())
                     return fmt::format("expected earliest, latest or an offset; for {}, use {}", excerpt(text), meant);
                   return take_integer<std::int64_t>(options.offset, 0)(text);
                 });
  const auto take_bound = [&options](const TakeText& take) -> TakeText {
    return [&options, take](const std::string& text) -> std::string {
      if (std::string problem = take(text); !problem.empty()) return problem;
      if (!options.until || options.timestamp <= *options.until) return {};
      return fmt::format("--since {} is later than --until {}", format_time_ms(options.timestamp),
                         format_time_ms(*options.until));
    };
  };
  auto* const since =
      add_parsed(command, "--since", "TIME", "start at this time: ISO 8601, an age such as 1h, or milliseconds",
                 take_bound(take_time(options.timestamp)));
  since->excludes(offset);
  add_parsed(command, "--until", "TIME", "stop each partition before its first record after this time",
             take_bound(take_time(options.until)))
      ->excludes(follow);
  auto* const beginning = command.add_flag("--from-beginning")->description("the same as --offset earliest");
  beginning->excludes(offset, since);
  auto* const group =
      add_parsed(command, "-g,--group", "GROUP", "resume from the offsets of an inactive group, and commit new ones",
                 take_string(options.group));
  add_parsed(command, "--last", "N", "start at the newest N records of each topic",
             [&options](const std::string& text) -> std::string {
               options.last = parse_integer(text).value_or(0);
               if (*options.last >= 1 && *options.last <= client::kLastRecordsMax) return {};
               return fmt::format("{} is not a whole number from 1 to {}", excerpt(text), client::kLastRecordsMax);
             })
      ->excludes(offset, beginning, group);
  command.add_flag("--join", options.joins_group, "join the group, and share the partitions with its other members")
      ->needs(group, follow)
      ->excludes("--partition");
  command
      .add_flag("--wait-for-topic", options.waits_for_topic, "wait for a missing topic, which the broker may create")
      ->needs(follow);
  add_parsed(command, "--idle-timeout-ms", "N", "stop after this long without a record",
             take_integer<std::int64_t>(options.idle_timeout_ms, 0))
      ->needs(follow);
}

void add_consume_condition_options(CLI::App& command, RecordConditions& conditions) {
  add_parsed(command, "-k,--key", "TEXT", "only the records with this key", take_string(conditions.key));
  add_parsed(command, "--tag", "LIST", "only the records with one of these tags; the topic needs tag.header",
             [&conditions](const std::string& text) -> std::string {
               std::string valid;
               if (std::string problem = take_string(valid)(text); !problem.empty()) return problem;
               if (text == "*" || text.find("||") != std::string::npos)
                 return "separate tags with commas instead of ||, and omit the option for all records";
               for (const std::string_view tag : split_list(text))
                 if (!tag.empty()) conditions.tags.emplace_back(tag);
               return conditions.tags.empty() ? "the list is empty" : "";
             })
      ->take_all();
}

void add_consume_output_options(CLI::App& command, ConsumeOptions& options) {
  auto* const fields = add_parsed(
      command, "--fields", "LIST", "any of topic,partition,offset,timestamp,key,headers,value; default: value",
      [&options](const std::string& text) -> std::string {
        options.fields = parse_record_fields(text);
        return options.fields.empty() ? "expected some of topic,partition,offset,timestamp,key,headers,value" : "";
      });
  auto* const separator = add_parsed(command, "--separator", "TEXT", "what separates the fields; default: a tab",
                                     take_string(options.separator));
  add_parsed(command, "--format-string", "TEXT",
             "print this for each record, with %t topic, %p partition, %o offset,\n"
             "%T timestamp, %k key, %v value, %h headers and \\n",
             [&options](const std::string& text) -> std::string {
               std::string valid;
               if (std::string problem = take_string(valid)(text); !problem.empty()) return problem;
               Outcome<RecordFormat> format = parse_record_format(text);
               if (format.has_error()) return format.error().message;
               options.format = *std::move(format);
               return {};
             })
      ->excludes(fields, separator);
  add_parsed(command, "--time-format", "{ms,iso}", "timestamps as milliseconds (default), or as dates in UTC",
             [&options](const std::string& text) -> std::string {
               options.has_iso_times = text == "iso";
               return options.has_iso_times || text == "ms" ? "" : "expected ms or iso";
             });
  command.add_flag("--print-count", options.prints_count, "finally write the number of records to standard error");
}

}  // namespace

void describe_topic_consume(CLI::App& command, ConsumeOptions& options) {
  add_words(command, "TOPIC", "the names of the topics", [&options](const std::string& text) {
    return std::ranges::count(options.topics, text) > 0 ? std::string() : take_string(options.topics)(text);
  })->required();
  add_parsed(command, "-n,--max-messages", "N", "stop after N records",
             take_integer<std::int64_t>(options.records_max, 1));
  add_parsed(command, "-p,--partition", "N", "read only this partition",
             take_integer<std::int32_t>(options.partition, 0));
  add_consume_range_options(command, options);
  add_parsed(command, "--isolation-level", "{read_committed,read_uncommitted}", "default: read_committed",
             [&options](const std::string& text) -> std::string {
               options.read_committed = text == "read_committed";
               if (options.read_committed || text == "read_uncommitted") return {};
               return "expected read_committed or read_uncommitted";
             });
  add_consume_condition_options(command, options.conditions);
  add_consume_output_options(command, options);
  command.footer(
      "Examples:\n"
      "  braid topic consume paid --fields offset,key,value\n"
      "  braid topic consume orders refunds --format-string '%T %t %k %v\\n' --time-format iso\n"
      "  braid topic consume orders --key order-1 --tag paid\n"
      "  braid topic consume orders --since 2h --until 1h --last 10\n"
      "  braid topic consume orders --offset latest --follow --format json");
}

}  // namespace braid::broker
