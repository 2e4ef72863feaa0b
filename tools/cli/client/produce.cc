#include "tools/cli/client/produce.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <boost/json/object.hpp>
#include <cerrno>
#include <string_view>

namespace braid::broker {

namespace {

constexpr std::size_t kInputLineBytesMax = 64 << 20;  // keeps a request below socket.request.max.bytes
constexpr std::size_t kInputChunkBytes = 64 << 10;
constexpr double kInputLingerSeconds = 0.005;  // lets a pipe refill, so that batches stay large
constexpr double kFlushIntervalSeconds = 0.1;  // for input that trickles in without such a pause
constexpr double kProduceProgressSeconds = 5;

class LineProducer {
 public:
  LineProducer(ClientSession& session, const ProduceOptions& options)
      : session_(session), options_(options), producer_(session.cluster, options.producer) {}

  Outcome<> run() {
    TRY_DO(producer_.start(session_.deadline()));
    if (::isatty(STDIN_FILENO) == 1) session_.note("type one record per line, and end with Ctrl-D");
    const Outcome<> produced = produce_input();
    if (produced.has_error())
      return Failure{fmt::format("{}; {} record(s) were acknowledged", produced.error().message, acknowledged())};
    return {};
  }

  std::uint64_t acknowledged() const { return producer_.acknowledged(); }

 private:
  Outcome<> produce_input() {
    std::string line;
    std::string chunk(kInputChunkBytes, '\0');
    while (true) {
      if (client::seconds_now() > flushed_at_ + kFlushIntervalSeconds ||
          !client::wait_for_events(STDIN_FILENO, POLLIN, kInputLingerSeconds)) {
        TRY_DO(flush());
        if (!client::wait_for_events(STDIN_FILENO, POLLIN, kProduceProgressSeconds)) continue;
      }
      const ssize_t count = ::read(STDIN_FILENO, chunk.data(), chunk.size());
      if (count < 0) return reject_input(client::system_failure("cannot read standard input").message);
      if (count == 0) break;
      TRY_DO(take_chunk({chunk.data(), static_cast<std::size_t>(count)}, line));
    }
    if (!line.empty()) {
      TRY_DO(take_line(line));
    }
    return flush();
  }

  /// `line` holds the unfinished line before and after.
  Outcome<> take_chunk(std::string_view chunk, std::string& line) {
    while (true) {
      const std::size_t end = chunk.find('\n');
      line.append(chunk.substr(0, end));
      if (line.size() > kInputLineBytesMax)
        return reject_input(fmt::format("line {} is longer than {} bytes", lines_ + 1, kInputLineBytesMax));
      if (end == std::string_view::npos) return {};
      TRY_DO(take_line(line));
      line.clear();
      chunk.remove_prefix(end + 1);
    }
  }

  Outcome<> take_line(std::string_view line) {
    ++lines_;
    std::optional<std::string> key = options_.key;
    if (options_.key_separator) {
      const std::size_t at = line.find(*options_.key_separator);
      if (at == std::string_view::npos)
        return reject_input(fmt::format("line {} has no key separator '{}'", lines_, *options_.key_separator));
      key = unless_null(line.substr(0, at));
      line.remove_prefix(at + options_.key_separator->size());
    }
    producer_.add(std::move(key), unless_null(line));
    return producer_.full() ? flush() : Outcome<>();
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
  std::uint64_t lines_ = 0;
  double flushed_at_ = client::seconds_now();
  double noted_at_ = flushed_at_;
};

}  // namespace

Outcome<> run_topic_produce(ClientSession& session, const ProduceOptions& options) {
  LineProducer producer(session, options);
  TRY_DO(producer.run());
  const std::uint64_t count = producer.acknowledged();
  const std::string& topic = options.producer.topic;
  return session.report(fmt::format("Produced {} record{} to {}.\n", count, count == 1 ? "" : "s", topic),
                        boost::json::object{{"topic", topic}, {"records", count}});
}

}  // namespace braid::broker
