#include "broker/audit/audit_file_writer.h"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "broker/audit/limits.h"
#include "broker/logging/log.h"
#include "storage/env/start_thread.h"

namespace braid::broker {

struct AuditFileWriter::Queue {
  Queue(Append to_file, Divert to_log, std::size_t most_bytes)
      : append(std::move(to_file)), divert(std::move(to_log)), bytes_max(most_bytes) {}

  void divert_all(const std::vector<Line>& lines, std::string_view cause) {
    if (!std::exchange(is_failing, true))
      log(LogLevel::kError, "audit", "audit.log.file is unavailable; audit lines go to this log instead",
          {{"cause", std::string(cause)}});
    for (const Line& line : lines) divert(line.for_log, line.is_change);
    diverted_lines += std::ssize(lines);
  }

  void give_up_on_write() {
    constexpr std::string_view kCause = "a write does not complete";
    is_stalled = true;
    divert_all(std::exchange(writing, {}), kCause);
    divert_all(std::exchange(waiting, {}), kCause);
    waiting_bytes = 0;
  }

  void run() {
    std::unique_lock lock(mutex);
    while (true) {
      changed.wait(lock, [this] { return !waiting.empty() || is_closed; });
      if (waiting.empty()) return;
      writing = std::exchange(waiting, {});
      waiting_bytes = 0;
      std::string text;
      for (const Line& line : writing) text += line.for_file;

      lock.unlock();
      const Outcome<> written = append(text);
      lock.lock();

      if (written.has_error()) {
        divert_all(writing, written.error().message);
      } else if (std::exchange(is_failing, false)) {
        log(LogLevel::kWarning, "audit", "audit.log.file is available again");
      }
      writing.clear();
      write_seen_at.reset();
      is_stalled = false;
      changed.notify_all();
    }
  }

  const Append append;
  const Divert divert;
  const std::size_t bytes_max;

  std::mutex mutex;  // guards what follows; never held during a call to the file
  std::condition_variable changed;
  std::vector<Line> waiting;
  std::size_t waiting_bytes = 0;
  std::vector<Line> writing;
  std::optional<protocol::Instant> write_seen_at;  // when check_for_stall() first saw the write in progress
  std::int64_t diverted_lines = 0;
  bool is_stalled = false;
  bool is_failing = false;  // as last logged
  bool is_closed = false;
};

AuditFileWriter::AuditFileWriter(Append append, Divert divert, std::size_t queued_bytes_max)
    : queue_(std::make_shared<Queue>(std::move(append), std::move(divert), queued_bytes_max)) {
  storage::start_thread([queue = queue_] { queue->run(); }).detach();
}

AuditFileWriter::~AuditFileWriter() {
  const std::lock_guard lock(queue_->mutex);
  queue_->is_closed = true;
  queue_->changed.notify_all();
}

void AuditFileWriter::add(Line line) {
  const std::lock_guard lock(queue_->mutex);
  const std::size_t bytes = line.for_file.size() + line.for_log.size();
  if (queue_->is_stalled || queue_->waiting_bytes + bytes > queue_->bytes_max)
    return queue_->divert_all({std::move(line)}, "writes are too slow");
  queue_->waiting.push_back(std::move(line));
  queue_->waiting_bytes += bytes;
  queue_->changed.notify_all();
}

void AuditFileWriter::check_for_stall(protocol::Instant now) {
  const std::lock_guard lock(queue_->mutex);
  if (queue_->writing.empty()) return;
  const protocol::Instant seen_at = queue_->write_seen_at.value_or(now);
  queue_->write_seen_at = seen_at;
  if (now - seen_at >= kAuditFileStallMax) queue_->give_up_on_write();
}

void AuditFileWriter::flush(std::chrono::milliseconds patience) {
  std::unique_lock lock(queue_->mutex);
  const auto is_done = [this] { return queue_->waiting.empty() && queue_->writing.empty(); };
  if (!queue_->changed.wait_for(lock, patience, is_done)) queue_->give_up_on_write();
}

std::int64_t AuditFileWriter::diverted_lines() const {
  const std::lock_guard lock(queue_->mutex);
  return queue_->diverted_lines;
}

}  // namespace braid::broker
