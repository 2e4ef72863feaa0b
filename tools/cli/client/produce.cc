#include "tools/cli/client/produce.h"

#include <fmt/core.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <boost/json/object.hpp>
#include <cerrno>
#include <charconv>
#include <string_view>
#include <utility>

#include "broker/client/partitioner.h"
#include "broker/client/topics.h"
#include "broker/config/text_encoding.h"
#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "protocol/base/utf8.h"
#include "tools/cli/client/record_text.h"

namespace braid::broker {

namespace {

constexpr std::size_t kInputLineBytesMax = 64 << 20;  // keeps a request below socket.request.max.bytes
constexpr std::size_t kInputChunkBytes = 64 << 10;
constexpr double kInputLingerSeconds = 0.005;  // lets a pipe refill, so that batches stay large
constexpr double kFlushIntervalSeconds = 0.1;  // for input that trickles in without such a pause
constexpr double kProduceProgressSeconds = 5;

/// A carriage return in the separator or the null marker could never be found if it ended the line.
bool keeps_all_bytes(const ProduceOptions& options) {
  return options.raw ||
         (options.key_separator.value_or("") + options.null_marker.value_or("")).find('\r') != std::string::npos;
}

class LineProducer {
 public:
  LineProducer(ClientSession& session, const ProduceOptions& options)
      : session_(session),
        options_(options),
        producer_(session.cluster, options.producer),
        due_(options.due),
        lines_(keeps_all_bytes(options), kInputLineBytesMax) {}

  Outcome<> run() {
    TRY_DO(due_.start(session_, options_.producer));
    TRY_DO(start_producer());
    if (::isatty(STDIN_FILENO) == 1) session_.note("type one record per line, and end with Ctrl-D");
    const Outcome<> produced = produce_input();
    if (produced.has_error())
      return Failure{fmt::format("{}; {} record(s) were acknowledged", produced.error().message, acknowledged())};
    return {};
  }

  std::uint64_t acknowledged() const { return producer_.acknowledged(); }
  bool created_topic() const { return created_topic_; }
  const DueStamp& due() const { return due_; }

 private:
  Outcome<> start_producer() {
    const std::string& topic = options_.producer.topic;
    const auto before = session_.cluster.topic(topic, client::IfMissing::kFail, session_.deadline());
    TRY_DO(producer_.start(session_.deadline()));
    created_topic_ = before.has_error() && before.error().code == protocol::ErrorCode::kUnknownTopicOrPartition;
    const std::int32_t count = producer_.partition_count();
    if (created_topic_)
      session_.note(fmt::format("created topic {} with {} partition{}, because it did not exist", topic, count,
                                count == 1 ? "" : "s"));
    return {};
  }

  Outcome<> produce_input() {
    std::string chunk(kInputChunkBytes, '\0');
    while (true) {
      if (client::seconds_now() > flushed_at_ + kFlushIntervalSeconds ||
          !client::wait_for_events(STDIN_FILENO, POLLIN, kInputLingerSeconds)) {
        TRY_DO(flush());
        if (!client::wait_for_events(STDIN_FILENO, POLLIN, kProduceProgressSeconds)) continue;
      }
      const ssize_t count = ::read(STDIN_FILENO, chunk.data(), chunk.size());
      if (count < 0) return reject_input(client::system_failure("cannot read standard input").message);
      lines_.append({chunk.data(), static_cast<std::size_t>(count)});
      TRY_DO(take_lines());
      if (count == 0) return flush();
    }
  }

  Outcome<> take_lines() {
    while (true) {
      const auto line = lines_.next();
      if (line.has_error()) return reject_input(line.error().message);
      if (!*line) return {};
      if (is_blank_filler(**line)) continue;
      auto record = options_.json_input ? json_record(**line) : text_record(**line);
      if (record.has_error()) return reject_input(fmt::format("line {} {}", lines_.count(), record.error().message));
      due_.apply(session_, *record);
      producer_.add(*std::move(record));
      if (producer_.full()) {
        TRY_DO(flush());
      }
    }
  }

  /// A blank line is a record only where every line is one.
  bool is_blank_filler(std::string_view line) const {
    if (!trimmed(line).empty() || options_.raw) return false;
    return options_.json_input ||
           (options_.key_separator && line.find(*options_.key_separator) == std::string_view::npos);
  }

  Outcome<client::OutgoingRecord> text_record(std::string_view line) const {
    client::OutgoingRecord record{.key = options_.key};
    if (options_.key_separator) {
      const std::size_t at = line.find(*options_.key_separator);
      if (at == std::string_view::npos)
        return Failure{fmt::format("has no key separator '{}'", *options_.key_separator)};
      record.key = unless_null(line.substr(0, at));
      line.remove_prefix(at + options_.key_separator->size());
    }
    record.value = unless_null(line);
    return record;
  }

  Outcome<client::OutgoingRecord> json_record(std::string_view line) {
    TRY(client::OutgoingRecord record, parse_record_json(line));
    if (!options_.keeps_timestamps) record.timestamp.reset();
    if (record.timestamp) warn_of_timestamp(*record.timestamp);
    if (!options_.keeps_partitions || options_.producer.partition) record.partition.reset();
    if (!record.partition) return record;
    const std::int32_t count = producer_.partition_count();
    if (*record.partition >= count)
      return Failure{
          fmt::format("is for partition {}, but the topic has {} partition(s); add --ignore-fields partition",
                      *record.partition, count)};
    if (record.key && !warned_of_partitions_ &&
        client::partition_for_key(protocol::as_bytes(*record.key), count) != *record.partition) {
      warned_of_partitions_ = true;
      session_.note(fmt::format(
          "warning: line {} keeps partition {}, but Kafka's Java producer would send its key to another one; "
          "--ignore-fields partition places records by key",
          lines_.count(), *record.partition));
    }
    return record;
  }

  /// Warns once if the topic would replace a timestamp, or delete a record for its age. A user who may not describe the
  /// topic's configuration gets no warning.
  void warn_of_timestamp(std::int64_t timestamp) {
    if (!expired_before_) {
      expired_before_ = 0;
      auto configs = client::describe_topic_configs(session_.cluster, options_.producer.topic, session_.deadline());
      if (configs.has_error()) return;
      const auto setting = [&configs](const std::string& key) { return (*configs)[key].value.value_or(""); };
      const std::int64_t retention_ms = parse_integer(setting("retention.ms")).value_or(-1);
      if (setting("message.timestamp.type") == "LogAppendTime") {
        session_.note("warning: the topic replaces timestamps, because its message.timestamp.type is LogAppendTime");
      } else if (retention_ms >= 0 && setting("cleanup.policy").find("delete") != std::string::npos) {
        expired_before_ = client::wall_time_ms() - retention_ms;
      }
    }
    if (timestamp < 0 || timestamp >= *expired_before_) return;
    expired_before_ = 0;
    session_.note(
        fmt::format("warning: line {} is from {}, which is beyond the topic's retention.ms, so it may be deleted at "
                    "once; raise that "
                    "key, or add --ignore-fields timestamp",
                    lines_.count(), format_time_ms(timestamp)));
  }

  std::optional<std::string> unless_null(std::string_view text) const {
    if (options_.null_marker && text == *options_.null_marker) return std::nullopt;
    return std::string(text);
  }

  /// Sends the lines before the bad one, so that the user knows where to resume.
  Outcome<> reject_input(const std::string& reason) {
    TRY_DO(flush());
    return Failure{reason};
  }

  Outcome<> flush() {
    const std::uint64_t before = acknowledged();
    TRY_DO(producer_.flush(session_.deadline()));
    flushed_at_ = client::seconds_now();
    if (shows_progress_ && acknowledged() > before && flushed_at_ > noted_at_ + kProduceProgressSeconds) {
      noted_at_ = flushed_at_;
      session_.note(fmt::format("{} records so far", acknowledged()));
    }
    return {};
  }

  ClientSession& session_;
  const ProduceOptions& options_;
  const bool shows_progress_ = ::isatty(STDERR_FILENO) == 1 && ::isatty(STDIN_FILENO) == 0;
  client::Producer producer_;
  DueStamp due_;
  LineSplitter lines_;
  bool created_topic_ = false;
  bool warned_of_partitions_ = false;
  std::optional<std::int64_t> expired_before_;  // none until the configuration is read; 0 if no warning is left to give
  double flushed_at_ = client::seconds_now();
  double noted_at_ = flushed_at_;
};

bool is_standard_input(const std::string& path) {
  if (path == "-") return true;
  struct stat file{};
  struct stat input{};
  return ::stat(path.c_str(), &file) == 0 && ::fstat(STDIN_FILENO, &input) == 0 && !S_ISCHR(file.st_mode) &&
         file.st_dev == input.st_dev && file.st_ino == input.st_ino;
}

/// The value of exactly `count` digits at the start of `text`.
std::optional<std::uint32_t> leading_digits(std::string_view text, std::size_t count, int base) {
  const std::string_view digits = text.substr(0, count);
  std::uint32_t value = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), value, base);
  if (digits.size() < count || parsed.ptr != digits.data() + digits.size()) return std::nullopt;
  return value;
}

}  // namespace

std::string unescape_separator(std::string_view text) {
  constexpr std::string_view kLetters = "trn0\\";
  constexpr std::string_view kMeanings{"\t\r\n\0\\", kLetters.size()};
  constexpr std::uint32_t kSurrogateFirst = 0xD800;
  constexpr std::uint32_t kSurrogateLast = 0xDFFF;
  std::string plain;
  while (!text.empty()) {
    const char letter = text.size() > 1 && text.front() == '\\' ? text[1] : ' ';
    const std::size_t digits = letter == 'x' ? 2 : 4;
    const auto code = letter == 'x' || letter == 'u' ? leading_digits(text.substr(2), digits, 16) : std::nullopt;
    std::size_t used = 1;
    if (code && letter == 'x') {
      plain += static_cast<char>(*code);
      used = 2 + digits;
    } else if (code && (*code < kSurrogateFirst || *code > kSurrogateLast)) {
      protocol::append_utf8(*code, plain);
      used = 2 + digits;
    } else if (const auto octal = letter == '0' ? leading_digits(text.substr(1), 3, 8) : std::nullopt) {
      plain += static_cast<char>(*octal);
      used = 4;
    } else if (const std::size_t known = kLetters.find(letter); known != std::string_view::npos) {
      plain += kMeanings[known];
      used = 2;
    } else {
      plain += text.front();
    }
    text.remove_prefix(used);
  }
  return plain;
}

Outcome<> run_topic_produce(ClientSession& session, const ProduceOptions& options) {
  // The records would be missing, or would be the lines of the configuration with its passwords.
  if (is_standard_input(session.options.command_config))
    return Failure{"standard input cannot hold both the records and --command-config; use --command-config <(COMMAND)"};
  LineProducer producer(session, options);
  TRY_DO(producer.run());
  const std::uint64_t count = producer.acknowledged();
  const std::string& topic = options.producer.topic;
  std::string text = fmt::format("Produced {} record{} to {}", count, count == 1 ? "" : "s", topic);
  boost::json::object result{{"topic", topic}, {"records", count}};
  if (producer.created_topic()) result["created"] = true;
  text += producer.due().summary(result);
  return session.report(text + ".\n", result);
}

}  // namespace braid::broker
